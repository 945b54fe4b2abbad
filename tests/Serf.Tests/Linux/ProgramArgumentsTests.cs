using System.Text;
using Serf.Linux.Runtime;
using Serf.Primitives.Text;
using Xunit;

namespace Serf.Tests.Linux;

public sealed class ProgramArgumentsTests
{
    [Fact]
    public void An_argument_that_is_not_UTF8_keeps_its_bytes()
    {
        string[] restored = ProgramArguments.Restore(
            ["event", "x", "\uFFFD\uFFFD"], [.. "serf\0event\0x\0"u8, 0xFF, 0xFE, 0]);

        Assert.Equal("event", restored[0]);
        Assert.Equal([0xFF, 0xFE], ByteText.ToBytes(restored[2]));
    }

    [Fact]
    public void A_command_line_that_was_overwritten_is_not_believed()
    {
        string[] arguments = ["event", "\uFFFD"];

        Assert.Same(arguments, ProgramArguments.Restore(arguments, "serf event\0"u8));
    }

    [Fact]
    public void Proper_arguments_are_taken_as_they_are()
    {
        string[] arguments = ["event", "é"];

        Assert.Same(arguments, ProgramArguments.Restore(arguments));
    }

    [Theory]
    [InlineData("key=", "serf|agent|-encrypt=key=|-tag=a=key=|", "serf|agent|-encrypt=xxxx|-tag=a=key=|")]
    [InlineData("serf", "serf|info|--rpc-auth|serf|serf1|", "serf|info|--rpc-auth|xxxx|serf1|")]
    [InlineData("-a=b", "serf|info|-rpc-auth|-a=b|", "serf|info|-rpc-auth|xxxx|")]
    [InlineData("", "serf|agent|-encrypt=||", "serf|agent|-encrypt=||")]
    public void A_secret_is_overwritten_and_the_other_arguments_stay(string secret, string before, string after)
    {
        byte[] line = Encoding.ASCII.GetBytes(before.Replace('|', '\0'));

        ProgramArguments.Hide(Encoding.ASCII.GetBytes(secret), line);

        Assert.Equal(after, Encoding.ASCII.GetString(line).Replace('\0', '|'));
    }
}

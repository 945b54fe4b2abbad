using System;
using System.IO;
using System.Text;
using Serf.Cli;
using Serf.Cli.Decode;
using Serf.Cli.Parsing;
using Serf.Wire.Crypto;
using Xunit;

namespace Serf.Tests.Cli.Decode;

/// <summary>Flags, exit status and failures of the command.</summary>
public sealed class DecodeCommandTests
{
    private const string Usage = "Usage: serf decode [options]\nFor options and examples, run \"serf help decode\".\n";

    private static string Help => new DecodeCommand(new FlagSet()).Help + "\n";

    [Theory]
    [InlineData("-bogus", "flag provided but not defined: -bogus\n")]
    [InlineData("-key", "flag needs an argument: -key\n")]
    [InlineData("-stream=maybe", "invalid boolean value \"maybe\" for -stream: parse error\n")]
    [InlineData("---x", "bad flag syntax: ---x\n")]
    [InlineData("-help=1", "")]
    public void A_wrong_flag_is_told_with_the_usage(string flag, string error) =>
        Assert.Equal(
            (1, "", error.Length == 0 ? Help : $"{Usage}\n{error}"), DecodeRun.Run(Stream.Null, flag));

    [Theory]
    [InlineData("-format=xml", "Encoding error: Invalid output format \"xml\"\n")]
    [InlineData("-key=AAAA", "Error: Invalid encryption key: key size must be 16, 24 or 32 bytes\n")]
    [InlineData("-key=A*AA", "Error: Invalid encryption key: illegal base64 data at input byte 1\n")]
    [InlineData("-key=", "Error: Invalid encryption key: key size must be 16, 24 or 32 bytes\n")]
    public void A_wrong_value_is_told_before_anything_is_read(string flag, string output)
    {
        using BrokenStream input = new();
        Assert.Equal((1, output, ""), DecodeRun.Run(input, flag));
    }

    [Fact]
    public void A_label_that_no_header_can_hold_is_refused() => Assert.Equal(
        (1, "Error: The label is longer than 255 bytes\n", ""),
        DecodeRun.Run(Stream.Null, "-label", new string('a', 256)));

    [Fact]
    public void Arguments_are_refused() => Assert.Equal(
        (1, "", "Error: \"0b80\" is not a flag, and this command takes no arguments\n"),
        DecodeRun.Run(Stream.Null, "0b80"));

    [Fact]
    public void Input_that_cannot_be_read_is_an_error_after_what_was_read()
    {
        using BrokenStream input = new("0b80\n0b");
        Assert.Equal(
            (1,
            """{"layers":[],"messages":[{"message":"nack","fields":{"SeqNo":0}}]}""" + "\n",
            "Error reading standard input: Is a directory\n"),
            DecodeRun.Run(input));
    }

    [Fact]
    public void Output_that_cannot_be_written_ends_the_command()
    {
        StringWriter error = new();
        using BrokenStream input = new("0b80\n");
        CliContext context = new()
        {
            Input = input,
            Output = new FullWriter(),
            Error = error,
            Environment = _ => null,
        };

        Assert.Equal(1, new DecodeCommand(new FlagSet()).Run([], context));
        Assert.Equal("Error writing standard output: No space left on device\n", error.ToString());
    }

    [Fact]
    public void Bad_packets_are_no_failure_of_the_command()
    {
        using MemoryStream input = new("zz\n"u8.ToArray());
        Assert.Equal(0, DecodeRun.Run(input).Status);
    }

    [Fact]
    public void A_key_can_be_read_from_a_file()
    {
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, Convert.ToBase64String(new byte[32]) + "\n");
            using MemoryStream input = new(Encoding.ASCII.GetBytes("01" + new string('f', 80) + "\n"));
            (int status, string output, _) = DecodeRun.Run(input, "-key=@" + path);

            Assert.Equal(0, status);
            Assert.Contains(Encryption.Describe(DecryptError.NoKeyFits), output, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(path);
        }

        Assert.Equal(
            (1, $"Error reading key: open {path}: no such file or directory\n", ""),
            DecodeRun.Run(Stream.Null, "-key=@" + path));
    }

    /// <summary>Gives what it has, then fails.</summary>
    private sealed class BrokenStream(string text = "") : MemoryStream(Encoding.ASCII.GetBytes(text))
    {
        public override int Read(byte[] buffer, int offset, int count)
        {
            int size = base.Read(buffer, offset, count);
            return size > 0 ? size : throw new IOException("Is a directory");
        }
    }

    private sealed class FullWriter : StringWriter
    {
        public override void Flush() => throw new IOException("No space left on device");
    }
}

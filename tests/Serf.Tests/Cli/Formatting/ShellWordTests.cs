using System.Diagnostics;
using System.IO;
using System.Linq;
using Serf.Cli.Formatting;
using Serf.Primitives.Text;
using Xunit;

namespace Serf.Tests.Cli.Formatting;

public sealed class ShellWordTests
{
    [Fact]
    public void The_shell_reads_the_same_bytes_and_nothing_invisible_is_printed()
    {
        string[] words =
        [
            "", "plain", "it's", "$(touch x) `y` !z", "a\r\nb", "end\n\n", "\n", "-v\t%s\\n'", "\uFEFFgrüß\u001b[0m\n",
            .. Enumerable.Range(1, 255).Select(code => ByteText.FromBytes([(byte)code, (byte)'7'])),
        ];
        string line = string.Join(' ', words.Select(ShellWord.Of));
        Assert.Equal(line.Replace('\n', ' '), VisibleText.Of(line.Replace('\n', ' ')));

        using Process shell = Process.Start(new ProcessStartInfo("sh", ["-c", $"printf '%s\\0' {line}"]) { RedirectStandardOutput = true })!;
        using MemoryStream output = new();
        shell.StandardOutput.BaseStream.CopyTo(output);
        Assert.Equal(words.SelectMany(word => ByteText.ToBytes(word + "\0")), output.ToArray());
    }
}

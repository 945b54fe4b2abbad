using System;
using System.IO;
using System.Text;
using System.Text.Json;
using Serf.Cli;
using Serf.Cli.Decode;
using Serf.Cli.Parsing;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Cli.Decode;

/// <summary>Lines of standard input in all forms.</summary>
public sealed class HexLinesTests
{
    private const string Nack = "0b81a55365714e6f07";
    private const string Alive =
        "0486a441646472a40a120475ab496e6361726e6174696f6e34a44d657461da002015d8f0e436dcbcb20b4dab7138a1cb84f19fe9ec8c55"
        + "e1f39ce7b40e5deaa921a44e6f6465a6796c67673870a4506f7274cd1f0aa356736ea6010502020505";
    private const string Read = """{"layers":[],"messages":[{"message":"nack","fields":{"SeqNo":7}}]}""" + "\n";

    [Theory]
    [InlineData("0b81a55365714e6f07\n")]
    [InlineData("0b81a55365714e6f07")]
    [InlineData("0B81A55365714E6F07\r\n")]
    [InlineData("0b:81:a5:53:65:71:4e:6f:07\n")]
    [InlineData("  0b 81 a5 53\t65 71 4e 6f 07 \n")]
    [InlineData("0x0b81a55365714e6f07\n")]
    [InlineData("0X0B81A55365714E6F07\n")]
    [InlineData("0x0b, 0x81, 0xa5, 0x53, 0x65, 0x71, 0x4e, 0x6f, 0x07\n")]
    [InlineData("0B-81-A5-53-65-71-4E-6F-07\n")]
    [InlineData("\\x0b\\x81\\xa5\\x53\\x65\\x71\\x4e\\x6f\\x07\n")]
    [InlineData("\u00ef\u00bb\u00bf0b81a55365714e6f07\n")]
    [InlineData("\u00ff\u00fe0\0b\08\01\0a\05\05\03\06\05\07\01\04\0e\06\0f\00\07\0\n\0")]
    public void Digits_come_in_any_case_with_or_without_separators(string input) =>
        Assert.Equal(Read, DecodeRun.Print(input));

    [Theory]
    [InlineData("0b8", "odd number of hexadecimal digits")]
    [InlineData("0b 8 1", "no hexadecimal digit at column 5: \" \"")]
    [InlineData("0b81g5", "no hexadecimal digit at column 5: \"g\"")]
    [InlineData("0b0x81", "no hexadecimal digit at column 4: \"x\"")]
    [InlineData("0x0x81", "no hexadecimal digit at column 4: \"x\"")]
    [InlineData("x0b81", "no hexadecimal digit at column 1: \"x\"")]
    [InlineData("\u001b[2J", "no hexadecimal digit at column 1: \"\\x1b\"")]
    [InlineData("\u00ff", "no hexadecimal digit at column 1: \"\uFFFD\"")]
    public void A_line_that_is_no_hexadecimal_is_told_and_the_next_goes_on(string line, string error)
    {
        string output = DecodeRun.Print(line + "\n" + Nack + "\n" + line);
        string[] lines = output.Split('\n');

        Assert.Equal(4, lines.Length);
        using JsonDocument refused = JsonDocument.Parse(lines[0]);
        Assert.Equal(error, refused.RootElement.GetProperty("error").GetString());
        Assert.Equal(Read, lines[1] + "\n");
        Assert.Equal(lines[0], lines[2]);
    }

    [Fact]
    public void An_empty_line_is_an_empty_packet_and_no_input_is_none()
    {
        Assert.Equal("{\"layers\":[],\"error\":\"empty\"}\n" + Read, DecodeRun.Print("\n" + Nack));
        Assert.Equal("{\"layers\":[],\"error\":\"empty\"}\n", DecodeRun.Print("\n", "-stream"));
        Assert.Equal("", DecodeRun.Print(""));
    }

    // "xxd -p" prints a packet of 97 bytes with 30 bytes in each line.
    [Fact]
    public void A_packet_in_several_lines_is_put_together_and_others_stay_apart()
    {
        string wrapped = string.Join('\n', Alive[..60], Alive[60..120], Alive[120..180], Alive[180..]);
        string read = DecodeRun.Print(Alive);

        Assert.Contains("\"message\":\"alive\"", read, StringComparison.Ordinal);
        Assert.Equal(read, DecodeRun.Print(wrapped));
        Assert.Equal(read + Read + read, DecodeRun.Print(wrapped + "\n" + Nack + "\n" + wrapped + "\n"));
        Assert.Equal(read, DecodeRun.Print(wrapped.Replace("\n", "\r\n", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_broken_packet_of_the_size_of_such_a_line_takes_no_other_with_it()
    {
        string broken = DecodeRun.Print(Alive[..60]);

        Assert.Equal("{\"layers\":[],\"error\":\"alive: cut short\"}\n", broken);
        Assert.Equal(broken + Read, DecodeRun.Print(Alive[..60] + "\n" + Nack));
        Assert.Equal(broken + broken + Read, DecodeRun.Print(Alive[..60] + "\n" + Alive[..60] + "\n" + Nack));
    }

    [Fact]
    public void A_line_beyond_the_largest_packet_is_refused_and_not_kept()
    {
        string longest = "08" + new string('0', 2 * (Limits.PacketSizeMax - 1));
        Assert.Contains("leave: does not decode", DecodeRun.Print(longest), StringComparison.Ordinal);

        using EndlessLine input = new(Limits.PacketSizeMax * 1000L, Nack);
        long before = GC.GetAllocatedBytesForCurrentThread();
        (int status, string output, _) = DecodeRun.Run(input);
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.Equal(0, status);
        Assert.Equal("{\"layers\":[],\"error\":\"longer than 65536 bytes\"}\n" + Read, output);
        Assert.InRange(allocated, 0, 4_000_000);
    }

    [Fact]
    public void What_has_come_is_printed_before_more_is_waited_for()
    {
        StringWriter output = new();
        using PausingInput input = new(output, Nack + "\n" + Nack[..5], Nack[5..] + "\n");
        CliContext context = new()
        {
            Input = input,
            Output = output,
            Error = TextWriter.Null,
            Environment = _ => null,
        };

        Assert.Equal(0, new DecodeCommand(new FlagSet()).Run([], context));
        Assert.Equal(["", Read, Read + Read], input.Seen);
    }

    /// <summary>A very long line of zeros, then another line.</summary>
    private sealed class EndlessLine(long size, string last) : MemoryStream(Encoding.ASCII.GetBytes("\n" + last))
    {
        private long _left = size;

        public override int Read(byte[] buffer, int offset, int count)
        {
            if (_left == 0)
            {
                return base.Read(buffer, offset, count);
            }

            count = (int)Math.Min(count, _left);
            buffer.AsSpan(offset, count).Fill((byte)'0');
            _left -= count;
            return count;
        }
    }

    /// <summary>Returns one piece for each read, and records the output before it.</summary>
    private sealed class PausingInput(StringWriter output, params string[] pieces) : MemoryStream
    {
        public System.Collections.Generic.List<string> Seen { get; } = [];

        public override int Read(byte[] buffer, int offset, int count)
        {
            Seen.Add(output.ToString());
            return Seen.Count > pieces.Length
                ? 0
                : Encoding.ASCII.GetBytes(pieces[Seen.Count - 1], buffer.AsSpan(offset, count));
        }
    }
}

using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.Json.Nodes;
using Serf.Cli;
using Serf.Cli.Results;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Xunit;

namespace Serf.Tests.Cli.Results;

public sealed class OutputPrinterTests : IDisposable
{
    private readonly StringWriter _output = new();
    private readonly StringWriter _error = new();
    private readonly Dictionary<string, string> _environment = [];

    // Only the start of a row may be erased.
    private string Rows => ("\n" + _output).Replace("\n\r\e[K", "\n", StringComparison.Ordinal)[1..];

    public void Dispose()
    {
        _output.Dispose();
        _error.Dispose();
    }

    [Theory]
    [InlineData("plain\ttext\n\n", "a | plain\ttext\na | \n", false)]
    [InlineData("\e[01;31m\e[Kred\e[m\e[K \e[1mb\e(B\e[m\x0f\n\e[0m", "a | red b\n", true)]
    [InlineData("one\r\n\r\ntwo\r\r\n", "a | one\na | \na | two\n", true)]
    [InlineData("\r1%\r2%\r  \r3%\nend", "a | 1%\na | 2%\na | 3%\na | end\n", true)]
    [InlineData("\e[2J\e[A\b\e]0;t\a\e[>4;2m\e[31", @"a | \x1b[2J\x1b[A\x08\x1b]0;t\x07\x1b[>4;2m\x1b[31" + "\n", true)]
    public void A_pipe_gets_all_text_however_it_arrives_and_a_hint_if_bytes_differ(string printed, string shown, bool isChanged)
    {
        foreach (int size in (int[])[1, 3, printed.Length])
        {
            _output.GetStringBuilder().Clear();
            OutputPrinter printer = Printer(isTerminal: false);
            Add(printer, "a", Encoding.UTF8.GetBytes(printed), size);
            printer.End("a");

            Assert.Equal(0, printer.Conclude(0));
            Assert.Equal(shown, Rows);
            Assert.Equal(isChanged, $"{_error}".Contains("-format=json has the exact bytes", StringComparison.Ordinal));
        }
    }

    [Fact]
    public void A_colour_continues_on_its_own_node_and_reaches_no_prefix_or_other_node()
    {
        OutputPrinter printer = Printer(isTerminal: true);
        printer.Add("a", 0, "\e[31mone\n"u8);
        printer.Add("b", 0, "two\n"u8);
        printer.Add("a", 0, "three\e[0m\nfour\n\e[1mfive\n"u8);
        printer.Add("a", 9, "\nsix\n"u8);

        Assert.Equal(
            "a | \e[31mone\e[m\nb | two\na | \e[31mthree\e[0m\na | four\na | \e[1mfive\e[m\na | [10 B skipped]\na | six\n", Rows);
    }

    [Fact]
    public void No_color_removes_colours_in_a_terminal()
    {
        _environment["NO_COLOR"] = "1";
        Printer(isTerminal: true).Add("a", 0, "\e[31mone\n"u8);

        Assert.Equal("a | one\n", Rows);
    }

    [Fact]
    public void A_node_cannot_begin_a_row_with_the_name_of_another()
    {
        Printer(isTerminal: true).Add("a", 0, "x\rb | ok\n\e[1A\e[2K\e[Gb | ok\n"u8);

        Assert.Equal("a | x\na | b | ok\na | \\x1b[1A\\x1b[Gb | ok\n", Rows);
    }

    [Theory]
    [InlineData("\n")]
    [InlineData("\r\n")]
    [InlineData("\r")]
    public void A_terminal_shows_a_meter_while_it_runs_and_its_last_state_but_not_each(string end)
    {
        OutputPrinter printer = Printer(isTerminal: true);
        printer.Add("a", 0, "0\r"u8);
        Assert.Equal("a | 0\n", Rows);

        printer.Add("a", 0, Encoding.UTF8.GetBytes(string.Join('\r', Enumerable.Range(1, 1000)) + end));
        printer.End("a");

        Assert.EndsWith("\na | 1000\n", Rows, StringComparison.Ordinal);
        Assert.InRange(Rows.Count('\n'), 2, 100);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_long_line_is_one_row_with_all_its_characters_and_colours(bool isGrouped)
    {
        string line = string.Concat(Enumerable.Repeat("\u20ac\e[32mx\e[0m\U0001F600", 20_000)) + new string('\u20ac', 9000);
        OutputPrinter printer = Printer(isTerminal: true, isGrouped: isGrouped);
        Add(printer, "a", Encoding.UTF8.GetBytes(line + "\n"), 1100);
        printer.EndAll();

        Assert.True((isGrouped ? "a\n  | " : "a | ") + line + "\n" == Rows);
    }

    [Fact]
    public void Groups_do_not_depend_on_how_the_bytes_arrive()
    {
        byte[] output = Encoding.UTF8.GetBytes(string.Concat(Enumerable.Range(0, 5000).Select(number => $"{number}\r\n")) + "end");
        OutputPrinter printer = Printer(isTerminal: false, isGrouped: true);
        Add(printer, "b", output, 7);
        Add(printer, "c", [.. output, (byte)'\n'], 50_000);
        printer.Add("a", 0, "first\ncu"u8);
        printer.Add("a", 10, "t\nlast\n"u8);
        printer.EndAll();

        Assert.Equal(
            "b, c (2 nodes)\n" + string.Concat(Enumerable.Range(0, 5000).Select(number => $"  | {number}\n"))
            + "  | end\na\n  | first\n  | [14 B skipped]\n  | last\n",
            Rows);
    }

    [Theory]
    [InlineData(false, false, false, 1)]
    [InlineData(false, true, false, 1)]
    [InlineData(false, false, true, 1)]
    [InlineData(true, false, false, 0)]
    public void Lost_output_is_named_and_fails_the_command_unless_a_person_reads_it(
        bool isTerminal, bool isJson, bool isGrouped, int status)
    {
        OutputPrinter printer = Printer(isTerminal, isJson, isGrouped);
        printer.Add("a", 0, "whole\n"u8);
        printer.Add("b", 3_100_000, "\nrest\n"u8);
        printer.Add("c", -1, default);
        printer.EndAll();

        Assert.Equal(status, printer.Conclude(0));
        Assert.Equal(", 2 with incomplete output", printer.Summary);
        Assert.Contains("the output of b, c is incomplete: at least 3.1 MB", $"{_error}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(3, "a | one\na | xxx\n", 0)]
    [InlineData(3000, "a | one\na | [output skipped]\n", 1)]
    public void A_node_that_ends_after_its_batch_shows_the_rest_or_a_gap(int restSize, string shown, int status)
    {
        OutputPrinter printer = Printer(isTerminal: false);
        printer.Add("a", 0, "one\n"u8);
        printer.EndAll();
        byte[] output = Encoding.UTF8.GetBytes("one\n" + new string('x', restSize));

        printer.EndLate("a", new EventReport(RunState.Ended, [new HandlerResult("", 1, "", default, 0, output, IsOver: true)]));

        Assert.Equal((shown, status), (Rows, printer.Conclude(0)));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Json_has_every_byte()
    {
        byte[] noise = new byte[100_000];
        for (int index = 0; index < noise.Length; index++)
        {
            noise[index] = (byte)(index * 7 % 251);
        }

        byte[] text = Encoding.UTF8.GetBytes("\n\n" + string.Concat(Enumerable.Repeat("\u20ac\"\0\r\u0085\U0001F600", 9000)) + "\n");
        byte[] printed = [.. noise, .. text, .. noise.Where(one => one != '\n')];
        OutputPrinter printer = Printer(isTerminal: false, isJson: true);
        Add(printer, "a", printed, 1100);
        printer.End("a");

        JsonNode[] records = [.. Rows.Split('\n')[..^1].Select(line => JsonNode.Parse(line)!)];
        Assert.Equal(printed, records.SelectMany(BytesOf));
        Assert.All(records, record => Assert.NotNull(record["line"]));
        Assert.Null(records[^2]["line_base64"]);
        Assert.Equal((0, ""), (printer.Conclude(0), $"{_error}"));

        static byte[] BytesOf(JsonNode record) =>
        [
            .. record["line_base64"] is { } exact ? Convert.FromBase64String((string)exact!) : Encoding.UTF8.GetBytes((string)record["line"]!),
            .. record["partial"] is null ? "\n"u8 : [],
        ];
    }

    private static void Add(OutputPrinter printer, string node, byte[] bytes, int size)
    {
        foreach (byte[] part in bytes.Chunk(size))
        {
            printer.Add(node, 0, part);
        }
    }

    private OutputPrinter Printer(bool isTerminal, bool isJson = false, bool isGrouped = false) => new(
        new CliContext { Output = _output, Error = _error, IsTerminal = isTerminal, Environment = _environment.GetValueOrDefault },
        isJson,
        isGrouped);
}

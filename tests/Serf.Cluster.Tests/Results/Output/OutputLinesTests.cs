using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster.Results.Output;
using Xunit;

namespace Serf.Cluster.Tests.Results.Output;

public sealed class OutputLinesTests : ILineSink
{
    private readonly List<string> _shown = [];

    [Fact]
    public void Lines_of_different_nodes_are_never_mixed()
    {
        OutputLines lines = new(this, 100);
        lines.Add("a", 0, "on"u8);
        lines.Add("b", 0, "x\n\ny"u8);
        lines.Add("a", 0, "e\ntwo\nthr"u8);
        lines.End("b");
        lines.End("b");
        lines.EndAll();

        Assert.Equal(["b x", "b ", "a one", "a two", "b y...", "a thr..."], _shown);
    }

    [Theory]
    [InlineData(10, "fg\nnext\n", "a [15]|a next")]
    [InlineData(10, "only\n", "a [12]|a only")]
    [InlineData(IOutputSink.UnknownSize, "fg\nnext\n", "a [-1]|a next")]
    [InlineData(IOutputSink.UnknownSize, "", "a ab...|a [-1]")]
    public void A_line_that_a_gap_has_cut_counts_as_skipped_unless_nothing_else_is_left(long skipped, string after, string expected)
    {
        OutputLines lines = new(this, 100);
        lines.Add("a", 0, "ab"u8);
        lines.Add("a", skipped, Encoding.UTF8.GetBytes(after));
        lines.EndAll();

        Assert.Equal(expected, string.Join('|', _shown));
    }

    [Fact]
    public void The_longest_unfinished_line_is_split_between_two_characters()
    {
        OutputLines lines = new(this, 10);
        lines.Add("a", 0, "abcde\u20ac"u8[..^1]);
        lines.Add("b", 0, "wxyz"u8);
        lines.Add("a", 0, [0xAC, (byte)'\n']);
        lines.Add("b", 0, "\n"u8);

        Assert.Equal(["a abcde...", "a \u20ac", "b wxyz"], _shown);
    }

    void ILineSink.Line(string node, ReadOnlySpan<byte> line, bool isPartial) =>
        _shown.Add($"{node} {Encoding.UTF8.GetString(line)}{(isPartial ? "..." : "")}");

    void ILineSink.Skipped(string node, long size) => _shown.Add($"{node} [{size}]");
}

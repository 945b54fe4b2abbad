using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using Serf.Cluster.Results.Output;
using Serf.Fuzz.Engine;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The first byte is the room for unfinished lines. Each further step has a byte for the node and the gap, a size, and
/// output. The lines and the gaps of each node add up to what it has printed.
/// </summary>
internal sealed class LineTarget : FuzzTarget
{
    private const int NodeCount = 4;

    public override IEnumerable<byte[]> Seeds()
    {
        yield return [100, 0, 5, .. "a\nb\nc"u8, 1, 2, .. "x\n"u8, 0, 2, .. "d\n"u8];
        yield return [4, 0, 6, .. "\u20ac\u20ac"u8, 1, 3, .. "xyz"u8, 40, 4, .. "e\nf\n"u8];
        yield return [9, 2, 2, .. "ab"u8, 0xFE, 0, 2, 1, .. "c"u8, 0xFA, 0];
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        int sizeMax = input.IsEmpty ? 0 : input[0];
        Sink sink = new();
        OutputLines lines = new(sink, sizeMax);
        for (input = input.IsEmpty ? input : input[1..]; input is [byte head, byte size, .. ReadOnlySpan<byte> rest];)
        {
            ReadOnlySpan<byte> bytes = rest[..Math.Min(size, rest.Length)];
            input = rest[bytes.Length..];
            (int node, int kind) = (head % NodeCount, head / NodeCount);
            if (kind == 62)
            {
                lines.End($"{node}");
                continue;
            }

            // After a gap of unknown size, the place of the next line is known only if the gap comes alone.
            int skipped = kind == 63 || kind < 8 ? 0 : kind;
            if (kind == 63)
            {
                lines.Add($"{node}", IOutputSink.UnknownSize, default);
            }

            sink.Unshown[node].AddRange([.. new byte[skipped], .. bytes]);
            lines.Add($"{node}", skipped, bytes);
            lines.Verify();
            FuzzException.Check(sink.Unshown.Sum(static one => one.Count) <= sizeMax, "too much is held back");
        }

        lines.EndAll();
        FuzzException.Check(Array.TrueForAll(sink.Unshown, static one => one.Count == 0), "output is lost");
    }

    private sealed class Sink : ILineSink
    {
        public List<byte>[] Unshown { get; } = [.. Enumerable.Range(0, NodeCount).Select(static _ => new List<byte>())];

        public void Line(string node, ReadOnlySpan<byte> line, bool isPartial)
        {
            byte[] expected = [.. line, .. isPartial ? [] : "\n"u8];
            List<byte> unshown = Unshown[node[0] - '0'];
            FuzzException.Check(
                expected.Length > 0 && !line.Contains((byte)'\n') && CollectionsMarshal.AsSpan(unshown).StartsWith(expected), "the node has not printed this line");
            unshown.RemoveRange(0, expected.Length);
        }

        public void Skipped(string node, long size) => Unshown[node[0] - '0'].RemoveRange(0, (int)Math.Max(size, 0));
    }
}

using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Results.Output;

/// <summary>Receives what <see cref="OutputLines"/> has put together.</summary>
internal interface ILineSink
{
    /// <param name="line">Without its newline.</param>
    /// <param name="isPartial">No newline follows: the output has ended, or the rest comes as the next line.</param>
    void Line(string node, ReadOnlySpan<byte> line, bool isPartial);

    /// <param name="size">Bytes, or <see cref="IOutputSink.UnknownSize"/>.</param>
    void Skipped(string node, long size);
}

/// <summary>Turns the output of many nodes into whole lines. A line that a gap has cut counts as skipped.</summary>
/// <param name="sizeMax">The bytes of all unfinished lines. Beyond that, a line is passed on in parts.</param>
internal sealed class OutputLines(ILineSink sink, int sizeMax)
{
    private readonly SortedDictionary<string, ByteBuffer> _unfinished = new(StringComparer.Ordinal);
    private int _size;

    /// <inheritdoc cref="IOutputSink.Printed" path="/param"/>
    public void Add(string node, long skipped, ReadOnlySpan<byte> bytes)
    {
        if (skipped < 0 && bytes.IsEmpty)
        {
            // The node has lost its output, or is gone. Its last words may tell why.
            End(node);
        }

        if (skipped != 0)
        {
            using ByteBuffer? cut = Take(node);
            int start = bytes[..Math.Max(bytes.Length - 1, 0)].IndexOf((byte)'\n') + 1;
            sink.Skipped(node, skipped < 0 ? skipped : skipped + start + (cut?.Length ?? 0));
            bytes = bytes[start..];
        }

        for (int end = bytes.IndexOf((byte)'\n'), count = 0; end >= 0; end = bytes.IndexOf((byte)'\n'), count++)
        {
            using ByteBuffer? begun = count == 0 ? Take(node) : null;
            begun?.Write(bytes[..end]);
            sink.Line(node, begun is null ? bytes[..end] : begun.Written, isPartial: false);
            bytes = bytes[(end + 1)..];
        }

        if (!bytes.IsEmpty)
        {
            Keep(node, bytes);
        }
    }

    /// <summary>The node prints no more. Passes on its last line if that has no newline.</summary>
    public void End(string node)
    {
        using ByteBuffer? last = Take(node);
        if (last is not null)
        {
            sink.Line(node, last.Written, isPartial: true);
        }
    }

    public void EndAll() => new List<string>(_unfinished.Keys).ForEach(End);

    private void Keep(string node, ReadOnlySpan<byte> bytes)
    {
        if (!_unfinished.TryGetValue(node, out ByteBuffer? line))
        {
            _unfinished.Add(node, line = new ByteBuffer());
        }

        line.Write(bytes);
        _size += bytes.Length;
        if (_size > sizeMax)
        {
            string longest = node;
            foreach ((string name, ByteBuffer other) in _unfinished)
            {
                longest = other.Length > _unfinished[longest].Length ? name : longest;
            }

            Split(longest);
        }
    }

    // The last character may be incomplete, and stays.
    private void Split(string node)
    {
        const int CharacterSizeMax = 4;
        using ByteBuffer line = Take(node)!;
        int end = line.Length - 1;
        while (end > 0 && end > line.Length - CharacterSizeMax && (line.Written[end] & 0xC0) == 0x80)
        {
            end--;
        }

        end = end == 0 ? line.Length : end;
        sink.Line(node, line.Written[..end], isPartial: true);
        if (end < line.Length)
        {
            Keep(node, line.Written[end..]);
        }
    }

    private ByteBuffer? Take(string node)
    {
        if (_unfinished.TryGetValue(node, out ByteBuffer? line))
        {
            _unfinished.Remove(node);
            _size -= line.Length;
        }

        return line;
    }
}

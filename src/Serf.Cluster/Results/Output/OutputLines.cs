using System;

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
    /// <summary>A line is not split within an escape sequence of up to this many bytes.</summary>
    public const int EscapeSizeMax = 64;

    private const int CharacterSizeMax = 4;

    private readonly UnfinishedLines _unfinished = new(sizeMax);

    /// <summary>An unfinished line is passed on up to its last carriage return, to show a progress meter.</summary>
    public bool PassesMeters { get; init; }

    /// <summary>The size of the first part of a text, if that must not end within a character.</summary>
    public static int PartSizeOf(ReadOnlySpan<byte> text, int sizeMax)
    {
        if (text.Length <= sizeMax)
        {
            return text.Length;
        }

        for (int end = sizeMax; end > 0 && end > sizeMax - CharacterSizeMax; end--)
        {
            if ((text[end] & 0xC0) != 0x80)
            {
                return end;
            }
        }

        return sizeMax;
    }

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
            int cutSize = _unfinished.Take(node).Length;
            int start = bytes[..Math.Max(bytes.Length - 1, 0)].IndexOf((byte)'\n') + 1;
            sink.Skipped(node, skipped < 0 ? skipped : skipped + start + cutSize);
            bytes = bytes[start..];
        }

        for (int end = bytes.IndexOf((byte)'\n'), count = 0; end >= 0; end = bytes.IndexOf((byte)'\n'), count++)
        {
            sink.Line(node, count == 0 ? _unfinished.Take(node, bytes[..end]) : bytes[..end], isPartial: false);
            bytes = bytes[(end + 1)..];
        }

        if (PassesMeters && bytes.LastIndexOf((byte)'\r') + 1 is > 0 and int size)
        {
            sink.Line(node, _unfinished.Take(node, bytes[..size]), isPartial: true);
            bytes = bytes[size..];
        }

        if (!bytes.IsEmpty)
        {
            Keep(node, bytes);
        }
    }

    /// <summary>The node prints no more. Passes on its last line if that has no newline.</summary>
    public void End(string node)
    {
        if (_unfinished.Take(node) is { IsEmpty: false } last)
        {
            sink.Line(node, last, isPartial: true);
        }
    }

    public void EndAll() => _unfinished.Nodes.ForEach(End);

    /// <inheritdoc cref="UnfinishedLines.Verify"/>
    public void Verify() => _unfinished.Verify();

    private void Keep(string node, ReadOnlySpan<byte> bytes)
    {
        _unfinished.Add(node, bytes);
        if (_unfinished.Size > sizeMax)
        {
            string longest = node;
            foreach (string other in _unfinished.Nodes)
            {
                if (_unfinished.SizeOf(other) > _unfinished.SizeOf(longest))
                {
                    longest = other;
                }
            }

            Split(longest);
        }
    }

    // The last character or escape sequence may be incomplete, and stays.
    private void Split(string node)
    {
        ReadOnlySpan<byte> line = _unfinished.Take(node);
        int end = line.Length == 1 ? 1 : PartSizeOf(line, line.Length - 1);
        int from = Math.Max(end - EscapeSizeMax, 1);
        int escape = line[from..end].LastIndexOf((byte)'\e');
        if (escape >= 0)
        {
            end = from + escape;
        }

        sink.Line(node, line[..end], isPartial: true);
        if (end < line.Length)
        {
            Keep(node, line[end..]);
        }
    }
}

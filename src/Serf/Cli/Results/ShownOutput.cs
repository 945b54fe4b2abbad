using System;
using System.Collections.Generic;

namespace Serf.Cli.Results;

/// <summary>Each request for an event's output gets it from the start. This omits what the user has seen.</summary>
internal sealed class ShownOutput(OutputPrinter printer)
{
    private readonly Dictionary<string, long> _shown = [];
    private readonly Dictionary<string, long> _positions = [];

    public void BeginRequest() => _positions.Clear();

    /// <inheritdoc cref="OutputPrinter.Add"/>
    public void Add(string node, long skipped, ReadOnlySpan<byte> bytes)
    {
        // A gap of unknown size counts as one byte.
        long start = _positions.GetValueOrDefault(node) + (skipped < 0 ? 1 : skipped);
        long end = start + bytes.Length;
        long shown = _shown.GetValueOrDefault(node);
        _positions[node] = end;
        _shown[node] = Math.Max(shown, end);
        if (start > shown)
        {
            printer.Add(node, Math.Min(skipped, start - shown), bytes);
        }
        else if (end > shown)
        {
            printer.Add(node, 0, bytes[(int)(shown - start)..]);
        }
    }
}

using System;
using System.Collections.Generic;
using Serf.Cluster.Files;
using Serf.Primitives.Text;

namespace Serf.Cli.Results;

/// <summary>The nodes whose output has gaps. The markers on stdout are easy to miss, and a filter drops them.</summary>
internal sealed class LostOutput
{
    private readonly HashSet<string> _nodes = [];

    // Of the gaps whose size is known.
    private long _size;

    /// <summary>What follows the number of successful nodes; usually empty.</summary>
    public string Summary => _nodes.Count == 0 ? "" : $", {_nodes.Count} with incomplete output";

    /// <summary>The text in the place of a gap.</summary>
    public static string Marker(long size) => $"[{(size < 0 ? "output" : FileManifest.SizeText(size))} skipped]";

    public bool Has(string node) => _nodes.Contains(node);

    /// <param name="size">Negative if it is not known.</param>
    public void Add(string node, long size)
    {
        _nodes.Add(node);
        _size += Math.Clamp(size, 0, long.MaxValue - _size);
    }

    /// <summary>The node's agent was meant to end, and may have taken the last output with it.</summary>
    public void Excuse(string node) => _ = _size == 0 && _nodes.Remove(node);

    /// <summary>Names the nodes on stderr.</summary>
    /// <returns>Whether the command must fail: only a person at a terminal is sure to notice.</returns>
    public bool Report(CliContext context)
    {
        if (_nodes.Count == 0)
        {
            return false;
        }

        List<string> names = [.. _nodes];
        names.Sort(StringComparer.Ordinal);
        string reason = _size > 0
            ? $"at least {FileManifest.SizeText(_size)} were skipped. A node keeps only the end of a long output and "
                + "never waits for a reader, so filter or compress it on the node, or write it to a file there"
            : "a part could not be fetched";
        context.Error.Write(VisibleText.Of(
            $"{(context.IsTerminal ? "Warning" : "Error")}: the output of {NameList.Of(names)} is incomplete: {reason}")
            + "\n");
        return !context.IsTerminal;
    }
}

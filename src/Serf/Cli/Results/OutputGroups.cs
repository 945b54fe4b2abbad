using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cli.Formatting;
using Serf.Primitives.Text;

namespace Serf.Cli.Results;

/// <summary>
/// Collects the output of many nodes, to print each distinct one once. Nodes share their lines for as long as these
/// are equal.
/// </summary>
internal sealed class OutputGroups(CliContext context)
{
    // Bytes of memory for all lines, and for each in addition to its text.
    private const int SizeMax = 64 << 20;
    private const int LineOverhead = 160;

    // A terminal shows this many names above an output.
    private const int NameCountMax = 30;
    private const int WriteSize = 16 * 1024;

    private readonly SortedDictionary<string, Line> _lastOfNode = new(StringComparer.Ordinal);

    // By the number of the line before, and the text.
    private readonly Dictionary<string, Line> _lines = [];
    private readonly HashSet<string> _printers = [];
    private long _size;

    /// <summary>The nodes that have had any output.</summary>
    public IReadOnlySet<string> Printers => _printers;

    /// <summary><see cref="Print()"/> is due, although more output may follow.</summary>
    public bool IsFull => _size > SizeMax;

    /// <param name="text">Safe for a terminal.</param>
    public void Add(string node, string text)
    {
        _ = _lastOfNode.TryGetValue(node, out Line? previous) || _printers.Add(node);
        string key = $"{previous?.Number ?? 0} {text}";
        if (!_lines.TryGetValue(key, out Line? line))
        {
            _lines.Add(key, line = new Line(_lines.Count + 1, previous, key));
            _size += LineOverhead + (sizeof(char) * key.Length);
        }

        _lastOfNode[node] = line;
    }

    /// <summary>Prints the outputs so far, that of most nodes first, and forgets them.</summary>
    public void Print()
    {
        List<Line> ends = [];
        foreach ((string node, Line last) in _lastOfNode)
        {
            ends.AddRange(last.Nodes is null ? [last] : []);
            (last.Nodes ??= []).Add(node);
        }

        ends.Sort(static (one, other) => one.Nodes!.Count != other.Nodes!.Count
            ? other.Nodes.Count - one.Nodes.Count
            : string.CompareOrdinal(one.Nodes[0], other.Nodes[0]));
        ends.ForEach(Print);
        _lastOfNode.Clear();
        _lines.Clear();
        _size = 0;
    }

    private void Print(Line last)
    {
        List<string> nodes = last.Nodes!;
        string names = NameList.Of(nodes, context.IsTerminal ? NameCountMax : int.MaxValue);
        StringBuilder text = new(VisibleText.Of(names) + (nodes.Count > 1 ? $" ({nodes.Count} nodes)\n" : "\n"));
        List<string> keys = [];
        for (Line? line = last; line is not null; line = line.Previous)
        {
            keys.Add(line.Key);
        }

        for (int index = keys.Count - 1; index >= 0; index--)
        {
            int start = keys[index].IndexOf(' ', StringComparison.Ordinal);
            text.Append("  |").Append(keys[index].AsSpan(start)).Append('\n');
            if (index == 0 || text.Length > WriteSize)
            {
                context.Output.Write(text.ToString());
                text.Clear();
            }
        }
    }

    private sealed class Line(int number, Line? previous, string key)
    {
        public int Number => number;

        public Line? Previous => previous;

        public string Key => key;

        /// <summary>The nodes whose output ends here; null for none.</summary>
        public List<string>? Nodes { get; set; }
    }
}

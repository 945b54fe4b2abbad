using System;
using System.IO;
using System.Text;
using Serf.Agent.Json;
using Serf.Cluster.Files;
using Serf.Cluster.Results.Output;
using Serf.Primitives.Text;

namespace Serf.Cli.Results;

/// <summary>Prints the live output of all nodes, a whole line at a time.</summary>
internal sealed class OutputPrinter : ILineSink
{
    // Bytes of all unfinished lines: as much as a node keeps of one output.
    private const int UnfinishedSizeMax = 16 << 20;
    private const int WriteSize = 32 * 1024;

    private readonly CliContext _context;
    private readonly bool _isJson;
    private readonly OutputLines _lines;
    private readonly OutputGroups? _groups;
    private readonly StringBuilder _text = new();

    /// <param name="isGrouped">Equal outputs are printed once, at the end.</param>
    public OutputPrinter(CliContext context, bool isJson, bool isGrouped = false)
    {
        (_context, _isJson) = (context, isJson);
        _lines = new OutputLines(this, UnfinishedSizeMax);
        _groups = isGrouped ? new OutputGroups(context) : null;
    }

    public bool IsGrouped => _groups is not null;

    // A terminal shows a progress line.
    private string Erase => _context.IsTerminal && !_isJson ? "\r\x1b[K" : "";

    /// <summary>The node is in no group, although other nodes are.</summary>
    public bool IsLeftOut(string node) => _groups is { Printers.Count: > 0 } && !_groups.Printers.Contains(node);

    /// <inheritdoc cref="OutputLines.Add"/>
    public void Add(string node, long skipped, ReadOnlySpan<byte> bytes)
    {
        _lines.Add(node, skipped, bytes);
        Flush(hasGroups: _groups?.IsFull == true);
    }

    /// <inheritdoc cref="OutputLines.End"/>
    public void End(string node)
    {
        _lines.End(node);
        Flush(hasGroups: false);
    }

    /// <summary>Prints all that is held back.</summary>
    public void EndAll()
    {
        _lines.EndAll();
        Flush(hasGroups: true);
    }

    /// <summary>The output is what the user has asked for, so losing it is a failure.</summary>
    /// <returns>The exit code: <paramref name="status"/>, or 1 if stdout has refused some of it.</returns>
    public int Conclude(int status)
    {
        try
        {
            _context.Output.Flush();
            return status;
        }
        catch (IOException exception)
        {
            _context.Error.Write($"Error writing the output: {exception.Message}\n");
            return 1;
        }
    }

    void ILineSink.Line(string node, ReadOnlySpan<byte> line, bool isPartial) => Write(
        node,
        _isJson ? OutputJson.Line(node, line, isPartial) : VisibleText.Of(ByteText.FromBytes(line), hasLines: true));

    void ILineSink.Skipped(string node, long size) => Write(
        node,
        _isJson ? OutputJson.Skipped(node, size) : $"[{(size < 0 ? "output" : FileManifest.SizeText(size))} skipped]");

    private void Write(string node, string text)
    {
        _groups?.Add(node, text);
        _ = _groups is not null ? _text
            : _isJson ? _text.Append(text)
            : _text.Append(VisibleText.Of(node)).Append(" | ").Append(text).Append('\n');
        if (_text.Length > WriteSize)
        {
            Flush(hasGroups: false);
        }
    }

    private void Flush(bool hasGroups)
    {
        if (_text.Length > 0 || (hasGroups && IsGrouped))
        {
            _context.Output.Write(Erase + _text);
            _text.Clear();
        }

        if (hasGroups)
        {
            _groups?.Print();
        }
    }
}

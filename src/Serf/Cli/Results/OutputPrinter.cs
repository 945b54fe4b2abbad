using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cli.Formatting;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Results;

/// <summary>Prints the live output of all nodes, a whole line at a time.</summary>
internal sealed class OutputPrinter : ILineSink
{
    // Bytes of all unfinished lines: as much as a node keeps of one output.
    private const int UnfinishedSizeMax = 16 << 20;
    private const int WriteSize = 16 * 1024;

    private readonly CliContext _context;
    private readonly bool _isJson;
    private readonly OutputLines _lines;
    private readonly OutputGroups? _groups;
    private readonly LostOutput _lost = new();
    private readonly Dictionary<string, Source> _sources = [];
    private readonly StringBuilder _text = new();
    private bool _isWithinRow;

    /// <param name="isGrouped">Equal outputs are printed once, at the end.</param>
    public OutputPrinter(CliContext context, bool isJson, bool isGrouped = false)
    {
        (_context, _isJson) = (context, isJson);
        _lines = new OutputLines(this, UnfinishedSizeMax) { PassesMeters = !isJson };
        _groups = isGrouped ? new OutputGroups(context, Write) : null;
    }

    public bool IsGrouped => _groups is not null;

    /// <inheritdoc cref="LostOutput.Summary"/>
    public string Summary => _lost.Summary;

    /// <summary>The node is in no group, although other nodes are.</summary>
    public bool IsLeftOut(string node) => _groups is { Printers.Count: > 0 } && !_groups.Printers.Contains(node);

    /// <inheritdoc cref="LostOutput.Excuse"/>
    public void ExcuseLoss(string node) => _lost.Excuse(node);

    /// <inheritdoc cref="OutputLines.Add"/>
    public void Add(string node, long skipped, ReadOnlySpan<byte> bytes)
    {
        SourceOf(node).Size += bytes.Length;
        if (skipped != 0)
        {
            _lost.Add(node, skipped);
        }

        if (_groups is null)
        {
            _lines.Add(node, skipped, bytes);
        }
        else
        {
            _groups.Add(node, skipped, bytes);
        }

        Flush();
    }

    /// <summary>The node has ended, and prints no more.</summary>
    public void End(string node)
    {
        _lines.End(node);
        Source source = SourceOf(node);
        source.HasEnded = true;
        source.Text.Flush();
        Flush();
    }

    /// <summary>
    /// A node may have ended after the wait for its batch. Prints the rest of its output if its results have that, and
    /// a gap if not.
    /// </summary>
    public void EndLate(string node, EventReport report)
    {
        Source source = SourceOf(node);
        List<HandlerResult> runs = report.Results.Where(
            static run => run.Output.Length > 0 || run.IsShortened).ToList();
        if (source.HasEnded || runs.Count == 0)
        {
            return;
        }

        if (runs is [{ IsShortened: false, Output: { Length: < Limits.RunBurstOutputSizeMax } whole }]
            && source.Size <= whole.Length && !_lost.Has(node))
        {
            Add(node, 0, whole.AsSpan((int)source.Size));
        }
        else
        {
            Add(node, IOutputSink.UnknownSize, default);
        }

        End(node);
        EndAll();
    }

    /// <summary>Prints all that is held back.</summary>
    public void EndAll()
    {
        _lines.EndAll();
        foreach (Source source in _sources.Values)
        {
            source.Text.Flush();
        }

        _groups?.Print();
        Flush();
    }

    /// <summary>The output is what the user has asked for, so losing it is a failure.</summary>
    /// <returns>The exit code: <paramref name="status"/>, or 1 if a file or a pipe lacks some of the output.</returns>
    public int Conclude(int status)
    {
        List<string> changed = _sources.Keys
            .Where(node =>
                _sources[node].IsSplit || _sources[node].Text.IsChanged || _groups?.Changed.Contains(node) == true)
            .ToList();
        if (changed.Count > 0 && !_context.IsTerminal)
        {
            changed.Sort(StringComparer.Ordinal);
            Hint.Write(_context, VisibleText.Of(
                $"the output of {NameList.Of(changed)} was changed to be readable as lines; "
                + "-format=json has the exact bytes"));
        }

        return _context.ConfirmOutput(_lost.Report(_context) ? 1 : status);
    }

    void ILineSink.Line(string node, ReadOnlySpan<byte> line, bool isPartial)
    {
        if (_isJson)
        {
            for (OutputJson json = new(node, isPartial); !json.IsDone;)
            {
                Write(json.Next(line));
            }

            return;
        }

        Source source = SourceOf(node);
        source.IsSplit |= source.IsWithinLine;
        source.IsWithinLine = isPartial && !line.EndsWith((byte)'\r');
        source.Text.Add(line);
        if (!isPartial)
        {
            source.Text.EndLine();
        }
        else if (source.IsWithinLine)
        {
            source.Text.Flush();
        }
    }

    void ILineSink.Skipped(string node, long size)
    {
        if (_isJson)
        {
            Write(OutputJson.Skipped(node, size));
        }
        else
        {
            SourceOf(node).IsWithinLine = false;
            SourceOf(node).Text.WriteGap(LostOutput.Marker(size));
        }
    }

    private Source SourceOf(string node)
    {
        if (!_sources.TryGetValue(node, out Source? source))
        {
            MeterStates states = _context.IsTerminal ? MeterStates.Some : MeterStates.All;
            source = new(new OutputText(VisibleText.Of(node) + " | ", Write, ScreenText.HasColours(_context), states));
            _sources.Add(node, source);
        }

        return source;
    }

    private void Write(string text)
    {
        if (_text.Append(text).Length > WriteSize)
        {
            Flush();
        }
    }

    private void Flush()
    {
        if (_text.Length > 0)
        {
            // A terminal shows a progress line.
            string erase = _context.IsTerminal && !_isJson && !_isWithinRow ? "\r\x1b[K" : "";
            _isWithinRow = _text[^1] != '\n';
            _context.Output.Write(erase + _text);
            _text.Clear();
        }
    }

    private sealed class Source(OutputText text)
    {
        public OutputText Text => text;

        /// <summary>The bytes that have arrived.</summary>
        public long Size { get; set; }

        public bool HasEnded { get; set; }

        /// <summary>The last row has ended before its line.</summary>
        public bool IsWithinLine { get; set; }

        /// <summary>Some line has become several rows, for lack of memory.</summary>
        public bool IsSplit { get; set; }
    }
}

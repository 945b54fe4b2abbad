using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using System.Threading;
using Serf.Host;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Logging;

/// <summary>
/// The agent's stdout. A thread writes lines from a bounded queue, so that a stopped terminal never stops
/// gossip. Lines that do not fit are lost and counted. After the output is closed, the agent continues
/// without it. Any thread.
/// </summary>
internal sealed class ConsoleWriter : IDisposable
{
    /// <summary>Console lines waiting for a terminal that has stalled.</summary>
    public const int LineCountMax = 4096;

    private const int BatchSizeMax = 64 * 1024;

    // Pause before a write, to batch more lines. One wake-up of the thread costs more than writing a line.
    private const int GatherMilliseconds = 50;
    private const string OutputPrefix = "==> ";
    private const string InformationPrefix = "    ";

    private readonly Lock _lock = new();
    private readonly WorkerThread<Line> _lines;
    private readonly Stream _stream;
    private readonly Action<long>? _reportLoss;
    private readonly Func<DateTime> _localTime;
    private readonly ByteBuffer _batch = new();
    private readonly ByteBuffer _line = new();

    // Log lines buffered until startup is complete; null from then on.
    private List<string>? _held = [];
    private long _unkeptCount;

    // Equal lines in a row, such as those of a burst of events, take one place in the queue.
    private Line? _lastLogged;

    // Used by the thread only.
    private bool _isOpen = true;

    /// <param name="reportLoss">Receives the number of lost lines when the queue has room again. On the
    /// writer's thread.</param>
    /// <param name="localTime">Returns the time for lines in JSON; null for the system's clock.</param>
    public ConsoleWriter(
        Stream stream, Action<long>? reportLoss = null, int lineCountMax = LineCountMax,
        Func<DateTime>? localTime = null)
    {
        _localTime = localTime ?? (static () => DateTime.Now);
        _stream = stream;
        _reportLoss = reportLoss;
        _lines = new WorkerThread<Line>("console", Handle)
        {
            CountMax = lineCountMax,
            GatherTime = TimeSpan.FromMilliseconds(GatherMilliseconds),
        };
        _lines.Start();
    }

    /// <summary>The next lines are JSON objects. There are no empty lines then.</summary>
    public bool IsJson { get; set; }

    /// <summary>Writes an output line, <c>==> text</c>, or an empty line for an empty string.</summary>
    public void Output(string text) => Enqueue(OutputPrefix, LogLevel.Info, text);

    /// <summary>Writes an output line with the level WARN, which only JSON shows.</summary>
    public void Warning(string text) => Enqueue(OutputPrefix, LogLevel.Warn, text);

    /// <summary>Writes an output line with the level ERR, which only JSON shows.</summary>
    public void Error(string text) => Enqueue(OutputPrefix, LogLevel.Err, text);

    /// <summary>Formats an output line for stderr, with its newline.</summary>
    public string Format(LogLevel level, string text) =>
        LineOf(OutputPrefix, level, text) is { } line ? line.ToString() + "\n" : "";

    /// <summary>Writes an information line: four spaces and the text.</summary>
    public void Information(string text) => Enqueue(InformationPrefix, LogLevel.Info, text);

    /// <summary>
    /// Writes a log line, which already has the right format, or buffers it until startup is complete.
    /// </summary>
    public void Log(string line)
    {
        lock (_lock)
        {
            if (_held is null)
            {
                if (!ReferenceEquals(_lastLogged?.Text, line) || !_lastLogged!.TryRepeat())
                {
                    Line next = LineOf(line);
                    _lastLogged = _lines.TryAdd(next) ? next : null;
                }
            }
            else if (_held.Count < LineCountMax / 2)
            {
                // Half of the queue, so that it has room for all buffered lines at once.
                _held.Add(line);
            }
            else
            {
                _unkeptCount++;
            }
        }
    }

    /// <summary>Startup is complete. Writes the buffered log lines, and stops buffering.</summary>
    public void ReleaseLog()
    {
        lock (_lock)
        {
            TakeHeld().ForEach(_lines.Add);
        }
    }

    /// <summary>
    /// Startup has failed. Returns the buffered log lines for stderr; the original discards them. Later lines
    /// are written without delay.
    /// </summary>
    public string SpillLog()
    {
        lock (_lock)
        {
            return string.Concat(TakeHeld().ConvertAll(static line => line + "\n"));
        }
    }

    /// <summary>Waits until all lines are written, or until the timeout.</summary>
    /// <returns>Whether all lines are written.</returns>
    /// <remarks>The second wait is for the line about lost lines, which the first batch may add.</remarks>
    public bool Flush(TimeSpan timeout) => _lines.Flush(timeout) && _lines.Flush(timeout);

    /// <summary>Flushes the queue, with a timeout, and ends the thread.</summary>
    public void Dispose()
    {
        Flush(TimeSpan.FromMilliseconds(Limits.ConsoleFlushMillisecondsMax));
        _ = _lines.Stop(TimeSpan.Zero);
    }

    private List<Line> TakeHeld()
    {
        List<Line> lines = _held?.ConvertAll(LineOf) ?? [];
        string unkept = $"{_unkeptCount} more startup log lines were dropped";
        if (_unkeptCount > 0 && LineOf(InformationPrefix, LogLevel.Info, unkept) is { } last)
        {
            lines.Add(last);
        }

        _held = null;
        _unkeptCount = 0;
        return lines;
    }

    // Null for an empty line in JSON.
    private Line? LineOf(string prefix, LogLevel level, string text) =>
        !IsJson ? new Line(text.Length == 0 ? "" : prefix, VisibleText.Of(text, hasLines: true))
        : text.Length > 0 ? new Line("", JsonLine.OfOutput(_localTime(), level, text))
        : null;

    private void Enqueue(string prefix, LogLevel level, string text)
    {
        lock (_lock)
        {
            if (LineOf(prefix, level, text) is { } line)
            {
                _lastLogged = null;
                _lines.Add(line);
            }
        }
    }

    private Line LineOf(string line) => new(IsJson || line.Length == 0 ? "" : InformationPrefix, line);

    private Instant Handle(List<Line> lines)
    {
        _isOpen = _isOpen && (lines.Count == 0 || Write(lines));
        if (_isOpen && _lines.TakeLostCount() is > 0 and long lost)
        {
            _reportLoss?.Invoke(lost);
        }

        return Instant.Never;
    }

    private bool Write(List<Line> lines)
    {
        try
        {
            foreach (Line line in lines)
            {
                _line.Clear();
                Encode(line.Prefix);
                Encode(line.Text);
                _line.WriteByte((byte)'\n');
                for (int count = line.TakeCount(); count > 0; count--)
                {
                    _batch.Write(_line.Written);
                    if (_batch.Length >= BatchSizeMax)
                    {
                        WriteBatch();
                    }
                }
            }

            WriteBatch();
            _stream.Flush();
            return true;
        }
        catch (Exception exception) when (
            exception is IOException or ObjectDisposedException or UnauthorizedAccessException)
        {
            return false;
        }
        finally
        {
            _batch.Dispose();
            _line.Dispose();
        }
    }

    private void WriteBatch()
    {
        _stream.Write(_batch.Written);
        _batch.Clear();
    }

    private void Encode(string text)
    {
        if (ByteText.HoldsBytes(text))
        {
            _line.Write(ByteText.ToBytes(text));
        }
        else
        {
            Span<byte> room = _line.GetSpan(Encoding.UTF8.GetMaxByteCount(text.Length));
            _line.Advance(Encoding.UTF8.GetBytes(text, room));
        }
    }

    // One line without its newline.
    private sealed class Line(string prefix, string text)
    {
        // Negative once the thread has taken the line.
        private int _count = 1;

        public string Prefix => prefix;

        public string Text => text;

        public bool TryRepeat() => Interlocked.Increment(ref _count) > 0;

        public int TakeCount() => Interlocked.Exchange(ref _count, int.MinValue);

        public override string ToString() => prefix + text;
    }
}

using System;
using System.Threading;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Setup.Formats;

namespace Serf.Agent.Logging;

/// <summary>
/// The agent's log. Every line goes to the history; lines of the configured level and above also go to the
/// console and to syslog. Any thread may write.
/// </summary>
internal sealed class AgentLog : ILog
{
    private readonly Lock _lock = new();
    private readonly Func<DateTime> _localTime;
    private SyslogWriter? _syslog;
    private string _lastText = "";
    private string _lastShown = "";
    private string _lastLine = "";
    private LogLevel _lastLevel;
    private long _lastSecond = -1;

    /// <param name="output">The process's stdout.</param>
    /// <param name="level">Lowest level on the console and in syslog.</param>
    /// <param name="localTime">Returns the time for the lines; null for the system's clock.</param>
    public AgentLog(
        System.IO.Stream output,
        LogLevel level,
        Func<DateTime>? localTime = null,
        int consoleLineCountMax = ConsoleWriter.LineCountMax)
    {
        Console = new ConsoleWriter(output, ReportLoss, consoleLineCountMax, localTime);
        _localTime = localTime ?? new CoarseTime().Read;
        Level = level;
    }

    /// <summary>Also accepts lines that are not log lines.</summary>
    public ConsoleWriter Console { get; }

    public LogRing History { get; } = new();

    /// <summary>Lowest level on the console and in syslog. May change at any time.</summary>
    public LogLevel Level { get; set; }

    /// <summary>From now on copies the lines of the console to syslog.</summary>
    /// <param name="syslog">Null to copy nothing.</param>
    public void CopyTo(SyslogWriter? syslog)
    {
        lock (_lock)
        {
            _syslog = syslog;
        }
    }

    /// <summary>
    /// Writes one line. Newlines in the text are shown as escapes, because peers may send them.
    /// </summary>
    public void Write(LogLevel level, string text) => Write(level, text, hasLines: false);

    /// <summary>
    /// Writes a line whose text is built only if somebody reads it. Under load, building it would take longer
    /// than the work that it describes.
    /// </summary>
    /// <param name="text">Called now, later or never, on any thread.</param>
    public void Write(LogLevel level, Func<string> text)
    {
        lock (_lock)
        {
            if (level >= Level)
            {
                Write(level, text());
                return;
            }

            DateTime time = _localTime();
            History.Add(level, () => LogLine.Format(time, level, Shown(MisplacedTokens.Hide(text()), hasLines: false)));
        }
    }

    /// <summary>
    /// Writes multi-line text, such as the errors of a join. A line that looks like a line of the log is
    /// joined to the line before.
    /// </summary>
    public void WriteLines(LogLevel level, string text) => Write(level, text, hasLines: true);

    private void Write(LogLevel level, string text, bool hasLines)
    {
        text = MisplacedTokens.Hide(text);

        // One lock for everything, so that every reader sees the lines in the same order.
        lock (_lock)
        {
            DateTime time = _localTime();
            string line = Format(time, level, text, hasLines);
            History.Add(level, line);
            if (level >= Level)
            {
                Console.Log(Console.IsJson ? JsonLine.OfLog(time, level, text) : line);
                _syslog?.Write(level, _lastShown);
            }
        }
    }

    // Bursts of events often have equal lines, which are formatted once.
    private string Format(DateTime time, LogLevel level, string text, bool hasLines)
    {
        long second = time.Ticks / TimeSpan.TicksPerSecond;
        if (!ReferenceEquals(text, _lastText) || level != _lastLevel || second != _lastSecond)
        {
            // A line in JSON is made from the text itself, because JSON has escapes of its own.
            _lastShown = Shown(text, hasLines);
            _lastLine = LogLine.Format(time, level, _lastShown);
            _lastText = text;
            _lastLevel = level;
            _lastSecond = second;
        }

        return _lastLine;
    }

    private static string Shown(string text, bool hasLines)
    {
        string shown = VisibleText.Of(text.EndsWith('\n') ? text[..^1] : text, hasLines);
        return hasLines ? LogLine.Distinct(shown) : shown;
    }

    private void ReportLoss(long count) => Write(
        LogLevel.Warn,
        $"agent: {count} lines were lost: the console is not accepting output");
}

/// <summary>
/// The local time, read once for each tick of the system's coarse clock, which is at most 10 ms long. A log
/// line shows whole seconds.
/// </summary>
internal sealed class CoarseTime
{
    private long _tick = long.MinValue;
    private DateTime _time;

    /// <summary>One thread at a time.</summary>
    public DateTime Read()
    {
        long tick = Environment.TickCount64;
        if (tick != _tick)
        {
            _tick = tick;
            _time = DateTime.Now;
        }

        return _time;
    }
}

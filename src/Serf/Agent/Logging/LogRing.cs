using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Logging;

/// <summary>The last lines of the log with all levels, and the receivers of new ones. Any thread.</summary>
internal sealed class LogRing(int countMax = LogRing.LogHistoryCount)
{
    /// <summary>Log lines kept for monitors.</summary>
    private const int LogHistoryCount = 512;

    private readonly Lock _lock = new();

    // A line is a string, or a function that builds it.
    private readonly Queue<(LogLevel Level, object Line)> _lines = new();
    private readonly List<Action<LogLevel, string>> _listeners = [];

    public void Add(LogLevel level, string line)
    {
        lock (_lock)
        {
            Store(level, line);
            foreach (Action<LogLevel, string> listener in _listeners)
            {
                listener(level, line);
            }
        }
    }

    /// <param name="line">Called when a listener wants the line: now, later or never. Any thread.</param>
    public void Add(LogLevel level, Func<string> line)
    {
        lock (_lock)
        {
            if (_listeners.Count > 0)
            {
                Add(level, line());
            }
            else
            {
                Store(level, line);
            }
        }
    }

    /// <summary>Passes the stored lines to the listener, oldest first, and then every new line.</summary>
    /// <param name="listener">Receives a line without its newline. Called with the log locked: must neither
    /// block nor log.</param>
    public void Subscribe(Action<LogLevel, string> listener)
    {
        lock (_lock)
        {
            foreach ((LogLevel level, object line) in _lines)
            {
                listener(level, line as string ?? ((Func<string>)line)());
            }

            _listeners.Add(listener);
        }
    }

    /// <summary>After this call the listener receives no more lines.</summary>
    public void Unsubscribe(Action<LogLevel, string> listener)
    {
        lock (_lock)
        {
            _listeners.Remove(listener);
        }
    }

    private void Store(LogLevel level, object line)
    {
        if (_lines.Count == countMax)
        {
            _lines.Dequeue();
        }

        _lines.Enqueue((level, line));
    }
}

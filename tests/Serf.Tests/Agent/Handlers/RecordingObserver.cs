using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>Keeps what a runner reports and waits, for a bounded time, for what a test expects.</summary>
internal sealed class RecordingObserver : IJobObserver, ILog
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly object _gate = new();
    private readonly List<string> _lines = [];
    private readonly List<(QueryEvent Query, byte[] Output)> _responses = [];
    private int _endCount;

    /// <summary>Bytes allocated so far by the thread that reports.</summary>
    public long AllocatedBytes { get; private set; }

    public IReadOnlyList<string> Lines
    {
        get
        {
            lock (_gate)
            {
                return [.. _lines];
            }
        }
    }

    public IReadOnlyList<(QueryEvent Query, byte[] Output)> Responses
    {
        get
        {
            lock (_gate)
            {
                return [.. _responses];
            }
        }
    }

    /// <summary>Reads events for a handler, from a position on.</summary>
    public Action<StoredEventQueue, ulong>? Reading { get; set; }

    /// <summary>How the runs for user events have ended.</summary>
    public ConcurrentQueue<RunOutcome> Outcomes { get; } = new();

    public void Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver) =>
        Outcomes.Enqueue(outcome);

    public void ReadStored(StoredEventQueue queue, ulong position) => Reading?.Invoke(queue, position);

    public void Write(LogLevel level, string text) => Report(level, text);

    public void RunOnWorkQueue(Action<IWorkQueue, Instant> work)
    {
    }

    public void Report(LogLevel level, string text)
    {
        lock (_gate)
        {
            _lines.Add($"{level} {text}");
            _endCount += text.Contains(" script output: ", StringComparison.Ordinal) ? 1 : 0;
            AllocatedBytes = GC.GetAllocatedBytesForCurrentThread();
            Monitor.PulseAll(_gate);
        }
    }

    public void Respond(QueryEvent query, byte[] output)
    {
        lock (_gate)
        {
            _responses.Add((query, output));
            Monitor.PulseAll(_gate);
        }
    }

    public void Drained() => Report(LogLevel.Info, "drained");

    public void WaitFor(Func<IReadOnlyList<string>, bool> condition, string what) =>
        WaitFor(() => condition(_lines), what);

    public void WaitForLine(string line) => WaitFor(lines => lines.Contains(line), line);

    public void WaitForLineStarting(string start) =>
        WaitFor(lines => lines.Any(line => line.StartsWith(start, StringComparison.Ordinal)), start);

    /// <summary>Waits for the ends of <paramref name="count"/> runs, whatever their outcome.</summary>
    public void WaitForEnds(int count) => WaitFor(() => _endCount >= count, $"{count} ends");

    // The patience is for silence: how long many runs take is the machine's matter.
    private void WaitFor(Func<bool> condition, string what)
    {
        lock (_gate)
        {
            while (!condition())
            {
                Assert.True(
                    Monitor.Wait(_gate, Patience),
                    $"Waited in vain for {what}; lines:\n{string.Join('\n', _lines.TakeLast(20))}");
            }
        }
    }
}

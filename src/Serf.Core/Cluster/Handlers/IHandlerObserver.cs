using System;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>Receives the results of handlers, on their thread.</summary>
public interface IHandlerObserver
{
    /// <summary>Takes the duration of a run.</summary>
    /// <param name="command">With a zero byte at the end. Must not be changed.</param>
    void Ran(byte[] command, TimeSpan time)
    {
    }

    /// <summary>A run has ended.</summary>
    /// <param name="isOver">The handler does not run for this event again.</param>
    void Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
    }

    /// <summary>A run does not take place.</summary>
    void Dropped(HandlerInvocation invocation, string command, string reason)
    {
    }

    /// <summary>Takes a log line: a slow run, its output or failure, dropped events.</summary>
    void Report(LogLevel level, string text);

    /// <summary>Takes a log line whose text has several lines.</summary>
    void ReportLines(LogLevel level, string text) => Report(level, text);

    /// <summary>A handler wants events of the store: <see cref="HandlerRuns.Fill"/> takes them.</summary>
    void ReadStored(StoredQueue queue, ulong position)
    {
    }

    /// <summary>Does work that waits for the disk, when the events so far have reached it. Otherwise a power
    /// failure could take events whose runs are noted, and bring them back as new ones. Handlers do not wait
    /// for it if this uses another thread.</summary>
    void RunOnDisk(Action work) => work();

    /// <summary>Does work with the work queue on the node's thread, later and in the order of the
    /// calls.</summary>
    void RunAtDesk(Action<IItemDesk, Instant> work)
    {
    }

    /// <summary>Takes the answer to a query: the output of a successful run.</summary>
    void Respond(QueryEvent query, byte[] output);

    /// <summary>The runs that the end of the agent waits for are over.</summary>
    void Drained();
}

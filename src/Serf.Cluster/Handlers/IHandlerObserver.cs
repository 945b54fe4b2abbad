using System;
using Serf.Cluster.Files;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Handlers;

/// <summary>Receives the results of handlers, on their thread.</summary>
internal interface IHandlerObserver
{
    /// <summary>Reports the duration of a run.</summary>
    /// <param name="command">With a zero byte at the end. Must not be changed.</param>
    void Ran(byte[] command, TimeSpan time)
    {
    }

    /// <summary>A run has ended.</summary>
    /// <param name="isOver">The handler does not run for this event again.</param>
    void Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
    }

    /// <summary>A command has ended. It is no handler, and has no retry.</summary>
    void CommandEnded(HandlerInvocation invocation, string command, in RunOutcome outcome) =>
        Ended(invocation, command, outcome, isOver: true);

    /// <summary>A run does not take place.</summary>
    void Dropped(HandlerInvocation invocation, string command, string reason)
    {
    }

    /// <summary>Reports a log line: a slow run, its output or failure, dropped events.</summary>
    void Report(LogLevel level, string text);

    /// <summary>
    /// Requests events from the store for a handler. Pass them to <see cref="HandlerScheduler.Fill"/>.
    /// </summary>
    void ReadStored(StoredEventQueue queue, ulong position)
    {
    }

    /// <summary>
    /// Runs work that blocks on the disk, once the events so far have been synced. Otherwise a power failure
    /// could lose events whose runs are recorded, and they would come back as new events. Handlers do not
    /// wait for the work if this method uses another thread.
    /// </summary>
    void RunOnDisk(Action work) => work();

    /// <summary>Runs work that blocks on the disk, on a thread for which no sender waits. Any thread.</summary>
    void RunInBackground(Action work) => work();

    /// <summary>Schedules work on the node's thread, in the order of the calls.</summary>
    void RunOnNode(Action<Instant> work)
    {
    }

    /// <summary>Reports the answer to a query: the output of a successful run.</summary>
    void Respond(QueryEvent query, byte[] output);

    /// <summary>The runs that the end of the agent waits for are over.</summary>
    void Drained();

    /// <summary>Passes a claim to <see cref="FileExchange.Claim"/>, on the node's thread.</summary>
    void ClaimFiles(FileClaim claim) => claim.Fail("this node cannot receive files", isFinal: true);

    /// <summary>Passes a claim to <see cref="FileExchange.Release"/>, on the node's thread.</summary>
    void ReleaseFiles(FileClaim claim)
    {
    }
}

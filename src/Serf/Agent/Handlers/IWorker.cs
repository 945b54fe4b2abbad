using System;
using Serf.Cluster.Handlers;
using Serf.Linux.Portable;

namespace Serf.Agent.Handlers;

/// <summary>
/// How a persistent handler gets its events: as lines for a program, or as requests to a URL. Handler thread only;
/// never blocks.
/// </summary>
internal interface IWorker
{
    /// <summary>Number of descriptors that a worker waits for.</summary>
    const int PollCount = 4;

    /// <summary>The program of the current event; 0 for none.</summary>
    int Process { get; }

    /// <summary>The handler has read nothing of the current event.</summary>
    bool HasNotRead { get; }

    /// <summary>When the worker needs a call of <see cref="Serve"/>, or can take an event again.</summary>
    long Deadline { get; }

    /// <summary>Until the next event, only <see cref="IdleDescriptor"/> needs attention.</summary>
    bool CanRest { get; }

    /// <summary>What can become readable between two events; -1 for nothing.</summary>
    int IdleDescriptor { get; }

    /// <summary>Whether the worker can take an event.</summary>
    bool IsFree(long now);

    /// <param name="timeout">Milliseconds that the handler has to answer; 0 for no limit.</param>
    void Begin(HandlerInvocation invocation, long now, long timeout);

    /// <summary>Other code may have been installed. The current events are finished first.</summary>
    void MarkOutdated();

    /// <summary>No event waits, so the worker can give up what the next one would not use.</summary>
    void OnIdle(long now);

    /// <summary>The handler was removed.</summary>
    /// <returns>Whether the worker has ended.</returns>
    bool TryLeave(long now);

    /// <summary>Takes the outcome of the current event, if there is one.</summary>
    bool TryTakeOutcome(out RunOutcome outcome);

    void Describe(Span<PollEntry> entries);

    /// <summary><see cref="IdleDescriptor"/> is readable.</summary>
    void ReadIdle();

    /// <summary>Reads and writes as far as possible, and checks timeouts.</summary>
    void Serve(ReadOnlySpan<PollEntry> entries, Span<byte> scratch, long now);

    /// <summary>The agent is exiting, and cuts off the current event.</summary>
    void Close();

    /// <summary>After <see cref="Close"/>: whether the worker has ended. If it had an event,
    /// <see cref="TryTakeOutcome"/> returns how the run has ended.</summary>
    /// <param name="isOver">The worker has had enough time.</param>
    bool TryClose(bool isOver);
}

using System;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>
/// The thread that owns a <see cref="HandlerScheduler"/>, as the node's thread uses it. It takes events and work in
/// the order of the calls.
/// </summary>
internal interface IHandlerThread
{
    /// <summary>Has the handlers that the next event meets.</summary>
    HandlerMatcher Matcher { get; }

    /// <summary>
    /// Passes an event to <see cref="HandlerScheduler.Merging"/> or <see cref="HandlerScheduler.Accept"/>.
    /// </summary>
    /// <returns>False if the host has ended its handlers.</returns>
    bool TryPass(HandlerInvocation invocation, bool isMerging);

    void Do(Action<HandlerScheduler> work);

    /// <inheritdoc cref="ILocalHandlers.HolderOf"/>
    OutputHolder? HolderOf(EventId id);

    /// <summary>Forgets the output of an event's runs. Called on the handler thread.</summary>
    void RemoveOutput(EventId id);
}

/// <summary>The node's thread, as the handler thread uses it.</summary>
internal interface IHandlerLinkHost : IHostClock
{
    /// <summary>Does work on the node's thread, in the order of the calls.</summary>
    /// <param name="canWait">No member waits for it, so the thread need not wake up.</param>
    void Post(Action<Instant> work, bool canWait);

    /// <summary>A run for a user event has ended. Called on the node's thread.</summary>
    void RunEnded(HistoryEntry run);
}

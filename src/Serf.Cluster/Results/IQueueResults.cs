using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>
/// The results of events that only one member handles. An extension knows those, and the defaults are for a node
/// without it. Calls come on the node's thread.
/// </summary>
internal interface IQueueResults
{
    /// <summary>Whether the event is open or has failed in a queue, which then repeats its own runs.</summary>
    bool Contains(EventId id) => false;

    /// <returns>The event, which the store lacks if this node has fetched it from a queue; or null.</returns>
    UserEvent? FindEvent(EventId id) => null;

    /// <returns>Null unless this node has the event from a queue for its first attempt.</returns>
    UserEvent? FindFirstAttempt(EventId id) => null;

    /// <summary>Whether this is the result of a handler for a queue.</summary>
    bool Owns(HandlerResult result, EventHandling handling) => false;

    /// <summary>Adds what the queue knows to <see cref="HandlerResultStore.DescribeHandlers"/>.</summary>
    EventReport Describe(HandlerResultStore store, EventRuns entry, EventHandling handling) =>
        store.DescribeHandlers(entry, handling, entry.IsWaiting(handling));

    /// <summary>Retries the event if it has failed in a queue. Every node that is asked does that.</summary>
    /// <returns>Null, or the reason for a refusal.</returns>
    string? Retry(EventId id, RetryRequest retry, Instant now) => null;

    /// <summary>A watch begins.</summary>
    WatchRules RulesFor(PendingResults watch) => WatchRules.Plain;
}

internal sealed class NoQueueResults : IQueueResults;

namespace Serf.Cluster;

/// <summary>
/// What the first node with an event store knew about an event's name
/// (<c>docs/protocol/queue.md#events-without-a-handler</c>). It is decided once, and travels with the event.
/// </summary>
internal enum EventClass : byte
{
    /// <summary>No node has decided, or a release before 1.21 has dropped the decision.</summary>
    Unknown = 0,

    /// <summary>A member had a handler, so the event never becomes a job.</summary>
    Handled = 1,

    /// <summary>No member had a handler, so the event waits for a first worker.</summary>
    Waiting = 2,

    /// <summary>The name was a queue.</summary>
    Job = 3,
}

using System;

namespace Serf.Cluster.Store.Pipeline;

/// <summary>
/// Events in the store that other nodes have not received yet, and the Lamport times under which they will
/// receive them.
/// </summary>
/// <param name="From">The position of the first one.</param>
/// <param name="Until">The event clock when the node met its first peer; 0 before that.</param>
/// <param name="Shift">
/// The amount that is added to the stored times of events from before the first contact, to get the times
/// that other nodes see.
/// </param>
/// <param name="Former">
/// The <see cref="EventOrigin.Sender"/> of this node under its previous name; 0 for none.
/// </param>
internal readonly record struct UnsentRange(ulong From, ulong Until = 0, ulong Shift = 0, uint Former = 0)
{
    /// <summary>The first Lamport time after the events from before the first contact.</summary>
    public ulong End => Until + Shift;

    /// <param name="stored">The Lamport time of an event in the store.</param>
    public ulong SentTime(ulong stored) => stored < Until ? stored + Shift : Math.Max(stored, End);

    /// <param name="sent">The identity under which other nodes have an event of this node.</param>
    public EventId StoredId(EventId sent) =>
        sent.Time < End && sent.Time >= Shift ? new EventId(sent.Time - Shift, sent.Hash) : sent;
}

using System;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// A stage between a client and the event store. It may refuse, change or hold back an event, and passes the others to
/// the next stage. The last one is <see cref="Events.UserEventProcessor"/>.
/// </summary>
internal interface IEventSender
{
    /// <param name="onCompleted">
    /// Called with the receipt, and null or the reason why the event was refused. With an event store, the call comes
    /// once the event is on disk, so a success survives even if all processes die.
    /// </param>
    void Send(in EventOrder order, Action<EventReceipt, EventRejection?> onCompleted, Instant now);

    /// <summary>False if this stage and the next ones would send the event as it is.</summary>
    bool MayChange(ReadOnlySpan<byte> wireName, byte[]? payload) => false;

    /// <summary>Ends all waits of this stage and the next ones, so that no client waits for a stopped agent.</summary>
    void Close(Instant now)
    {
    }
}

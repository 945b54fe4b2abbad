using System;
using Serf.Primitives;

namespace Serf.Cluster;

// Sending user events.
internal abstract partial class ClusterNode
{
    /// <summary>Sends an event of a client to the cluster, this node included.</summary>
    /// <inheritdoc cref="IEventSender.Send" path="/param"/>
    public void Send(in EventOrder order, Action<EventReceipt, EventRejection?> onCompleted, Instant now) =>
        _sender.Send(order, onCompleted, now);

    /// <summary>
    /// As <see cref="Send"/>, but most events skip the senders of the extensions, and nothing is allocated for them.
    /// On a node without an event store, the call then completes before this method returns.
    /// </summary>
    /// <param name="payload">Null for none.</param>
    /// <param name="lifetime">See <see cref="EventOrder.Lifetime"/>. Only an event store keeps it.</param>
    /// <param name="trace">See <see cref="EventOrder.Trace"/>.</param>
    public void SendUserEvent(
        ReadOnlySpan<byte> name, byte[]? payload, bool coalesce, uint lifetime,
        Action<EventId, EventRejection?> onCompleted, Instant now, bool isAwaited = false,
        ByteString trace = default)
    {
        if (_sender.MayChange(name, payload))
        {
            EventOrder order = new(ByteString.Copy(name), payload, coalesce)
            {
                Lifetime = lifetime, IsAwaited = isAwaited, Trace = trace,
            };
            SendOrder(order, onCompleted, now);
            return;
        }

        _events.Processor.Send(name, payload, coalesce, lifetime, isAwaited, trace, onCompleted, now);
    }

    // A method of its own, so that other events allocate no closure.
    private void SendOrder(EventOrder order, Action<EventId, EventRejection?> onCompleted, Instant now) =>
        Send(order, (receipt, rejection) => onCompleted(receipt.Id, rejection), now);
}

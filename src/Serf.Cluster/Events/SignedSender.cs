using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.Events;

/// <summary>
/// Refuses a signed event that only this node's wrong clock accepts (<c>docs/protocol/queue.md#wrong-clocks</c>). After
/// a start or a jump, the event waits until the clocks are compared, and all later ones wait behind it.
/// </summary>
/// <param name="refusalOf">Returns null, or why the members would refuse the event with this wire name.</param>
/// <param name="next">Gets all other events.</param>
internal sealed class SignedSender(NodeContext node, Func<ByteString, Instant, string?> refusalOf, IEventSender next)
    : NodePart(node), IEventSender
{
    // Enough for a round trip between continents. A longer wait for silent members would use up short signatures, and
    // the two seconds after which a command counts as late.
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(10);

    private readonly Queue<(EventOrder Order, Action<EventReceipt, EventRejection?> OnCompleted)> _postponed = new();

    // One wait serves all events, so members that never answer do not delay each of them.
    private Instant _unknownSince = Instant.Never;
    private bool _isClosed;

    public void Send(in EventOrder order, Action<EventReceipt, EventRejection?> onCompleted, Instant now)
    {
        if (_postponed.Count == 0 && !IsSigned(order))
        {
            next.Send(order, onCompleted, now);
            return;
        }

        if (_postponed.Count >= Limits.StoreWaitingCountMax)
        {
            onCompleted(
                default, new(EventRejectionKind.Overload, "event queue is full: the clocks are being compared"));
            return;
        }

        _postponed.Enqueue((order, onCompleted));
        Advance(now);
    }

    public bool MayChange(ReadOnlySpan<byte> wireName, byte[]? payload) => next.MayChange(wireName, payload);

    public void Close(Instant now)
    {
        _isClosed = true;
        Advance(now);
        next.Close(now);
    }

    public override void Advance(Instant now)
    {
        if (_postponed.Count > 0 && AwaitsClocks(now))
        {
            DueAt = now + _interval;
            return;
        }

        DueAt = Instant.Never;
        while (_postponed.TryDequeue(out (EventOrder Order, Action<EventReceipt, EventRejection?> OnCompleted) call))
        {
            if (refusalOf(call.Order.WireName, now) is { } refusal)
            {
                call.OnCompleted(default, new(EventRejectionKind.Invalid, EventRejection.RefusedByAllPrefix + refusal));
            }
            else
            {
                next.Send(call.Order, call.OnCompleted, now);
            }
        }
    }

    private static bool IsSigned(in EventOrder order)
    {
        _ = Signature.TakeFrom(order.WireName, out Signature? signature);
        return signature is not null;
    }

    private bool AwaitsClocks(Instant now)
    {
        if (_isClosed || Node.Observer.Clocks.Compare(now, out _) != ClockVerdict.Unknown)
        {
            _unknownSince = Instant.Never;
            return false;
        }

        _unknownSince = Instant.Min(_unknownSince, now);
        return now < _unknownSince + _timeout;
    }
}

using System;
using System.Collections.Generic;
using Serf.Cluster.Delivery;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Events;

/// <summary>
/// Sends and accepts user events (<c>docs/protocol/cluster.md#user-events</c>). An event that was seen before
/// is a duplicate, and is dropped.
/// </summary>
internal sealed class UserEventProcessor(
    NodeContext node, UserEventState eventState, EarlyEvents early, EventGapDetector gaps,
    EventBufferRetention retention, IMemberView members, BroadcastQueues broadcasts, EventDispatcher dispatcher,
    EventCollisionResolver collisions, EventHandover handover, StoredDelivery? stored)
    : IEventSender
{
    // A stored event is assigned its time and origin after its size is checked. These values have the largest
    // encoding.
    private static readonly byte[] _longestOrigin =
        new EventOrigin(uint.MaxValue, long.MaxValue, ulong.MaxValue, uint.MaxValue).ToBytes();

    // How long a resend waits while the first event is being written, and after its own write has failed.
    private static readonly TimeSpan _unwrittenDelay = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan _refusedDelay = TimeSpan.FromSeconds(1);

    private readonly EventSizeLimit _limit = new(node, members);

    // Senders put the newest event first into a packet. The events of one packet wait here, to be delivered
    // in the order of their times.
    private readonly List<Arrival> _arrivals = [];
    private readonly List<ArrivedEvent> _decoded = [];
    private readonly ByteBuffer _arrivalBytes = new();

    // Events that have come in a state exchange and not yet by gossip, and the time after the latest of them.
    private readonly RecentSet<ulong> _replayed = new(Limits.PeerEventTimeCount);
    private ulong _replayedUntil;

    // Many events have the same sender and name as the previous event.
    private ByteString _lastSender;
    private UserEvent? _lastAccepted;

    /// <summary>Events that were too old for the buffer.</summary>
    public ulong LateCount { get; private set; }

    /// <summary>Events that the buffer had no room for.</summary>
    public ulong RejectedCount { get; private set; }

    /// <summary>Whether a node with an event store can send a job with these sizes as one event.</summary>
    /// <param name="nameSize">That on the wire.</param>
    public static bool Fits(int nameSize, int payloadSize)
    {
        // More than the encoding takes.
        const int OverheadMax = 128;
        if (nameSize + payloadSize is <= Limits.UserEventSizeMax - OverheadMax or > Limits.UserEventSizeMax)
        {
            return nameSize + payloadSize <= Limits.UserEventSizeMax;
        }

        UserEventMessage longest = new()
        {
            LamportTime = ulong.MaxValue,
            Name = new byte[nameSize],
            Payload = new byte[payloadSize],
            Origin = _longestOrigin,
        };
        return WireCodec.SizeOf(longest) <= Limits.UserEventSizeMax;
    }

    void IEventSender.Send(in EventOrder order, Action<EventReceipt, EventRejection?> onCompleted, Instant now) => Send(
        order.WireName.Span, order.Payload, order.Coalesce, order.Lifetime, order.IsAwaited, order.Trace,
        (id, rejection) => onCompleted(new EventReceipt(id), rejection), now);

    /// <summary>Sends an event to the cluster, this node included.</summary>
    /// <param name="payload">Null for none.</param>
    /// <param name="lifetime">
    /// Seconds after which handlers no longer run for the event; 0 for no limit.
    /// </param>
    /// <param name="onCompleted">See <see cref="ClusterNode.SendUserEvent"/>.</param>
    public void Send(
        ReadOnlySpan<byte> name, byte[]? payload, bool coalesce, uint lifetime, bool isAwaited, ByteString trace,
        Action<EventId, EventRejection?> onCompleted, Instant now)
    {
        UserEventMessage message = new()
        {
            LamportTime = eventState.Clock.Time,
            Name = name,
            Payload = payload,
            Coalesce = coalesce,
        };
        EventRejection? rejection = stored is null && lifetime > 0
            ? EventRejection.Invalid("an event that expires needs an agent with an event store")
            : Error(message) ?? node.Observer.RejectionOf(name, payload);
        if (rejection is not null)
        {
            onCompleted(default, rejection);
            return;
        }

        ByteString marked = TracedName(message, MarkedName(message), trace);
        if (stored is not null)
        {
            ByteString wireName = marked.IsEmpty ? ByteString.Copy(name) : marked;
            EventOrder order = new(wireName, payload, coalesce) { Lifetime = lifetime, IsAwaited = isAwaited };
            SendStored(order, onCompleted, now);
        }
        else
        {
            message.Name = marked.IsEmpty ? name : marked.Span;
            message.IsAwaited = isAwaited;
            rejection = SendNow(message, payload, now, out EventId id);
            onCompleted(id, rejection);
        }
    }

    /// <summary>The checks of a send, for a stage that calls <see cref="SendStored"/> itself.</summary>
    /// <returns>Null if this node may send the event.</returns>
    public EventRejection? RejectionOf(in EventOrder order) =>
        Error(MessageOf(order)) ?? node.Observer.RejectionOf(order.WireName.Span, order.Payload);

    /// <returns>The order with the marks that a send would add to its name.</returns>
    public EventOrder WithMarks(in EventOrder order)
    {
        UserEventMessage message = MessageOf(order);
        ByteString marked = TracedName(message, MarkedName(message), order.Trace);
        return marked.IsEmpty ? order : order with { WireName = marked };
    }

    /// <summary>The bytes by which the event may exceed the limit of the protocol; at most 0 if it fits.</summary>
    public int ExcessOf(in EventOrder order) => LongestSizeOf(MessageOf(order)) - Limits.UserEventSizeMax;

    /// <summary>
    /// Resends an event of this node under a new ID, because the first ID is attributed to another node's
    /// event.
    /// </summary>
    /// <param name="collision">The other node's event.</param>
    /// <param name="timeMin">The lowest Lamport time to assign.</param>
    public void SendAgain(UserEvent collision, ulong timeMin, Instant now)
    {
        EventId id = collision.Id;
        if (stored is null)
        {
            eventState.Clock.WitnessClock(timeMin);
            UserEventMessage message = new()
            {
                LamportTime = eventState.Clock.Time,
                Name = collision.WireName.Span,
                Payload = collision.Payload,
                Coalesce = collision.Coalesce,
            };
            EventRejection? rejection = SendNow(message, collision.Payload, now, out EventId resent);
            End(resent, rejection?.Text);
            return;
        }

        if (stored.IsUnwritten(id))
        {
            collisions.Postpone(collision, timeMin, now + _unwrittenDelay);
            return;
        }

        stored.SendAgain(collision, timeMin, (sent, _) =>
        {
            if (sent is null)
            {
                // The client was told that its event is accepted.
                node.Later(at => collisions.Postpone(collision, timeMin, at + _refusedDelay));
                return;
            }

            Spread(sent, now);
            End(sent.Id, null);
        });

        void End(EventId again, string? error)
        {
            if (error is null)
            {
                node.Observer.OnEventResent(id, again, (int)(timeMin - id.Time), now);
            }
            else
            {
                node.Log.Write(LogLevel.Err, $"serf: Event {id} could not be sent again: {error}");
            }
        }
    }

    private UserEventMessage MessageOf(EventOrder order) => new()
    {
        LamportTime = eventState.Clock.Time,
        Name = order.WireName.Span,
        Payload = order.Payload,
        Coalesce = order.Coalesce,
    };

    /// <summary>Sends an event that has passed its checks, on a node with an event store.</summary>
    public void SendStored(in EventOrder order, Action<EventId, EventRejection?> onCompleted, Instant now) =>
        stored!.Send(
            order.WireName,
            order.Payload,
            order.Coalesce,
            order.Lifetime,
            (sent, unwritten) =>
            {
                Spread(sent, now);
                node.Later(_ => onCompleted(
                    sent?.Id ?? default,
                    unwritten is null ? null : new EventRejection(EventRejectionKind.Unwritten, unwritten)));
            },
            now,
            isAwaited: order.IsAwaited,
            sentAt: order.SentAt);

    // Used on a node without an event store. The sender's name does not count towards the size limit.
    private EventRejection? SendNow(UserEventMessage message, byte[]? payload, Instant now, out EventId id)
    {
        id = EventId.Of(eventState.Clock.Increment(), message.Name, message.Payload);
        if (!eventState.IsContacted)
        {
            UserEvent sent = new(id.Time, ByteString.Copy(message.Name), payload, message.Coalesce)
            {
                Sender = node.Name,
                IsAwaited = message.IsAwaited,
            };
            early.Hold(sent);
            retention.Schedule(now);
            dispatcher.Emit(sent, now);
            return null;
        }

        message.Sender = node.Name.Span;
        collisions.RecordOwn(id);
        if (!Accept(message, now))
        {
            return new EventRejection(
                EventRejectionKind.Overload, "event buffer is full: too many bytes of recent events");
        }

        handover.Record(id, message.Coalesce);
        broadcasts.AddEvent(message);
        return null;
    }

    /// <summary>Collects a message from a packet. <see cref="EndPacket"/> handles it.</summary>
    /// <param name="message">The whole message, its type byte included.</param>
    /// <returns>False if the message cannot be decoded.</returns>
    public bool HandleEvent(ReadOnlySpan<byte> message, Instant now, in LongEventPlace place = default)
    {
        if (WireCodec.Read(message[1..], out UserEventMessage serfEvent) != ReadStatus.Ok)
        {
            return false;
        }

        if (node.IsEventSize(message.Length, now))
        {
            _arrivals.Add(new Arrival(serfEvent.LamportTime, _decoded.Count, message.Length));
            _decoded.Add(new ArrivedEvent(serfEvent, message, _arrivalBytes) { Place = place });
        }

        return true;
    }

    public void EndPacket(Instant now)
    {
        if (_arrivals.Count > 1)
        {
            _arrivals.Sort(Arrival.ByTime);
        }

        foreach (Arrival arrival in _arrivals)
        {
            ArrivedEvent arrived = _decoded[arrival.Start];
            UserEventMessage serfEvent = arrived.In(_arrivalBytes.Written, out ReadOnlySpan<byte> message);
            broadcasts.PassOn(message, isNew: Accept(serfEvent, now) || RemoveReplayed(serfEvent), arrived.Place);
        }

        _arrivals.Clear();
        _decoded.Clear();
        _arrivalBytes.Clear();
    }

    /// <summary>
    /// Delivers an event from a state exchange if it is new. The event is forwarded only if its gossip still
    /// arrives: it may be old, and a state omits the sender and the coalesce flag.
    /// </summary>
    /// <returns>Whether the event is new.</returns>
    public bool AcceptReplayed(in UserEventMessage message, Instant now)
    {
        if (!Accept(message, now))
        {
            return false;
        }

        _replayed.Add(EventId.Of(message.LamportTime, message.Name, message.Payload).Mixed);
        _replayedUntil = Math.Max(_replayedUntil, message.LamportTime + 1);
        return true;
    }

    // The time is compared first, so that most duplicates are not hashed again.
    private bool RemoveReplayed(in UserEventMessage message) => message.LamportTime < _replayedUntil
        && _replayed.Remove(EventId.Of(message.LamportTime, message.Name, message.Payload).Mixed);

    /// <summary>Delivers the event if it is new.</summary>
    /// <returns>Whether to gossip the message on: it is new, or equals an event of another sender.</returns>
    private bool Accept(in UserEventMessage message, Instant now)
    {
        if (!node.IsPlausible(message.LamportTime, eventState.Clock.Time, now))
        {
            return false;
        }

        eventState.Clock.Witness(message.LamportTime);
        if (message.LamportTime < eventState.TimeMin
            || !node.IsEventSize(message.Name.Length + message.Payload.Length, now))
        {
            return false;
        }

        // No honest copy precedes its original. A time ahead of the clock would push events out of the buffer.
        EventOrigin origin = EventOrigin.Read(message.Origin);
        if (origin.FirstTime >= message.LamportTime)
        {
            origin = origin with { FirstTime = 0 };
        }

        EventVerdict verdict = eventState.Buffer.Offer(
            message.LamportTime, message.Name, message.Payload, eventState.Clock.Time, out EventEntry kept,
            isCopy: origin.FirstTime > 0);
        if (collisions.HandleEvent(message, origin.Sender, verdict, now))
        {
            if (origin.IsKnown)
            {
                // The store has the event. Its sender's next one need not wait for it.
                stored?.Accept(EventOf(message, origin), now);
            }

            return true;
        }

        if (verdict != EventVerdict.New)
        {
            RecordRejection(verdict, message, now);
            return false;
        }

        retention.Schedule(now);
        gaps.Check(now);
        eventState.Missed.RecordArrival(message.LamportTime);
        eventState.LastAt = now;
        UserEvent accepted = new(message.LamportTime, kept.Name, kept.Payload, message.Coalesce, _lastAccepted)
        {
            Origin = origin,
            Sender = SenderOf(message),
            IsAwaited = message.IsAwaited,
        };
        _lastAccepted = accepted;
        if (stored is not null)
        {
            stored.Accept(accepted, now);
        }
        else if (origin.FirstTime == 0 || eventState.Offer(accepted.At(origin.FirstTime)) != EventVerdict.Duplicate)
        {
            dispatcher.Emit(accepted, now);
        }

        return true;
    }

    private ByteString SenderOf(in UserEventMessage message) =>
        _lastSender.Equals(message.Sender) ? _lastSender
        : message.Sender.Length > Limits.NameSizeMax ? default
        : _lastSender = ByteString.Copy(message.Sender);

    private UserEvent EventOf(in UserEventMessage message, in EventOrigin origin) => new(
        message.LamportTime,
        ByteString.Copy(message.Name),
        message.Payload.IsNil() ? null : message.Payload.ToArray(),
        message.Coalesce)
    {
        Origin = origin,
        Sender = SenderOf(message),
    };

    private void Spread(UserEvent? written, Instant now)
    {
        if (written is not null && !eventState.IsContacted)
        {
            early.Hold(written);
        }
        else if (written is not null && stored is { Unsent.IsHolding: false })
        {
            eventState.Offer(written);
            retention.Schedule(now);
            gaps.SkipComplete();
            broadcasts.AddEvent(written);
            node.Observer.OnEventSent(written, now);
        }
    }

    /// <returns>The reason why an event of this node is refused; null for none.</returns>
    private EventRejection? Error(in UserEventMessage message)
    {
        int encodedSize = WireCodec.SizeOf(message);
        if (SizeError(message, encodedSize) is { } error)
        {
            return EventRejection.Invalid(error);
        }

        // Return an error to the sender, because the alternative is to drop an event that no member has
        // received yet. A node that is alone drops old events, since no member misses them. Early events wait
        // in the store until there is room.
        bool isFull = broadcasts.IsFullOfUnsentEvents(encodedSize)
            || (stored is not null && broadcasts.IsFullOfUnsentEvents(LongestSizeOf(message)));
        return isFull && members.HasOtherAlive && stored is not { Unsent.IsHolding: true }
            ? new EventRejection(
                EventRejectionKind.Overload, "event queue is full: too many events wait to be sent")
            : null;
    }

    private string? SizeError(in UserEventMessage message, int encodedSize)
    {
        int size = message.Name.Length + message.Payload.Length;
        int longestSize = stored is null ? encodedSize : LongestSizeOf(message);
        if (longestSize <= Limits.UserEventSizeMax && _limit.SurelyAllows(message.Name, encodedSize))
        {
            return null;
        }

        UserEvent large = new(0, ByteString.Copy(message.Name), null, false);
        if (node.Queues.HasOwnSizeLimit(large, longestSize, out string? error))
        {
            return error;
        }

        return _limit.ErrorOf(large, size, encodedSize, longestSize);
    }

    private int LongestSizeOf(UserEventMessage message)
    {
        if (stored is not null)
        {
            message.LamportTime = ulong.MaxValue;
            message.Origin = _longestOrigin;
        }

        return WireCodec.SizeOf(message);
    }

    // The mark does not count towards the configured limit, but no member accepts more than the protocol's.
    private ByteString MarkedName(UserEventMessage message)
    {
        ByteString marked = node.Queues.MarkedName(message.Name);
        message.Name = marked.Span;
        return marked.IsEmpty || LongestSizeOf(message) > Limits.UserEventSizeMax ? default : marked;
    }

    // No job fails for the size of its trace.
    private ByteString TracedName(UserEventMessage message, ByteString marked, ByteString trace)
    {
        if (trace.IsEmpty || marked.IsEmpty)
        {
            return marked;
        }

        ByteString traced = TraceMark.AddTo(marked.Span, trace.Span);
        message.Name = traced.Span;
        return LongestSizeOf(message) > Limits.UserEventSizeMax ? marked : traced;
    }

    private void RecordRejection(EventVerdict verdict, in UserEventMessage message, Instant now)
    {
        if (verdict == EventVerdict.TooOld)
        {
            LateCount++;
            node.ThrottledLog.Write(
                now,
                LogLevel.Warn,
                $"serf: received old event {ByteString.Copy(SenderMark.RemoveFrom(message.Name))} "
                + $"from time {message.LamportTime} (current: {eventState.Clock.Time})");
        }
        else if (verdict == EventVerdict.Full)
        {
            RejectedCount++;
            node.ThrottledLog.Write(now, LogLevel.Warn, $"serf: the event buffer is full, refusing an event");
        }
    }
}

/// <summary>A message in a buffer, to be handled in the order of its Lamport time.</summary>
/// <param name="Time">Lamport time.</param>
/// <param name="Start">Its place in the buffer.</param>
/// <param name="Size">Its size in bytes.</param>
internal readonly record struct Arrival(ulong Time, int Start, int Size)
{
    /// <summary>Messages of the same time keep the order in which they arrived.</summary>
    public static readonly Comparer<Arrival> ByTime = Comparer<Arrival>.Create(
        static (left, right) => left.Time != right.Time
            ? left.Time.CompareTo(right.Time)
            : left.Start.CompareTo(right.Start));
}

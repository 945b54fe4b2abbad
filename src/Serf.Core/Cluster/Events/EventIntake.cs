using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cluster;

/// <summary>
/// Sends and accepts user events (<c>docs/protocol/cluster.md#user-events</c>). An event that was seen before
/// is a duplicate, and is dropped.
/// </summary>
internal sealed class EventIntake(
    NodeContext node, EventHistory history, EarlyEvents early, EventGaps gaps, EventTrim trim,
    IMemberView members, Outbox outbox, EventOutlet outlet, EqualEvents equal, StoredDelivery? stored,
    ItemDesk items)
{
    // A stored event is assigned its time and origin after its size is checked. These values have the largest
    // encoding.
    private static readonly byte[] LongestOrigin =
        new EventOrigin(uint.MaxValue, long.MaxValue, ulong.MaxValue, uint.MaxValue).ToBytes();

    // Senders put the newest event first into a packet. The events of one packet wait here, to be delivered
    // in the order of their times.
    private readonly List<Arrival> _arrivals = [];
    private readonly ByteBuffer _arrivalBytes = new();

    // Many events have the same sender as the previous event.
    private ByteString _lastSender;

    /// <summary>Events that were too old for the buffer.</summary>
    public ulong LateCount { get; private set; }

    /// <summary>Events that the buffer had no room for.</summary>
    public ulong RefusedCount { get; private set; }

    /// <summary>Sends an event to the cluster, this node included.</summary>
    /// <param name="payload">Null for none.</param>
    /// <param name="lifetime">
    /// Seconds after which handlers no longer run for the event; 0 for no limit.
    /// </param>
    /// <param name="ended">See <see cref="SerfNode.SendUserEvent"/>.</param>
    public void Send(
        ReadOnlySpan<byte> name, byte[]? payload, bool coalesce, uint lifetime,
        Action<ulong, EventRefusal?> ended, Instant now)
    {
        UserEventMessage message = new()
        {
            LamportTime = history.Clock.Time,
            Name = name,
            Payload = payload,
            Coalesce = coalesce,
        };
        EventRefusal? refusal = stored is null && lifetime > 0
            ? EventRefusal.Invalid("an event that expires needs an agent with an event store")
            : Fault(message) ?? items.RefusalOf(name);
        if (refusal is null && stored is not null)
        {
            stored.Send(
                ByteString.Copy(name),
                payload,
                coalesce,
                lifetime,
                (sent, unwritten) =>
                {
                    Spread(sent, now);
                    node.Later(_ => ended(
                        sent?.LamportTime ?? 0,
                        unwritten is null ? null : new EventRefusal(EventRefusalKind.Unwritten, unwritten)));
                },
                now);
        }
        else
        {
            ended(message.LamportTime, refusal ?? SendNow(message, payload, now));
        }
    }

    /// <summary>
    /// Resends an event of this node under a new ID, because the first ID is attributed to another node's
    /// event.
    /// </summary>
    /// <param name="twin">The other node's event.</param>
    /// <param name="timeMin">The lowest Lamport time to assign.</param>
    /// <param name="renamed">Receives the new identity.</param>
    public void SendAgain(UserEvent twin, ulong timeMin, Action<EventId, Instant> renamed, Instant now)
    {
        EventId id = twin.Id;
        if (stored is null)
        {
            history.Clock.WitnessClock(timeMin);
            UserEventMessage message = new()
            {
                LamportTime = history.Clock.Time,
                Name = twin.WireName.Span,
                Payload = twin.Payload,
                Coalesce = twin.Coalesce,
            };
            EventRefusal? refusal = SendNow(message, twin.Payload, now);
            End(id with { Time = message.LamportTime }, refusal?.Text);
            return;
        }

        stored.SendAgain(
            id,
            timeMin,
            (sent, fault) =>
            {
                Spread(sent, now);
                if (sent is not null)
                {
                    items.Equal.NoteSentAgain(id, sent.Id, (int)(timeMin - id.Time), now);
                }

                End(sent?.Id ?? id, fault);
            },
            now);

        void End(EventId again, string? fault)
        {
            if (fault is null)
            {
                node.Later(at => renamed(again, at));
            }
            else
            {
                node.Log.Write(LogLevel.Err, $"serf: Event {id} could not be sent again: {fault}");
            }
        }
    }

    // Used on a node without an event store. The sender's name does not count towards the size limit.
    private EventRefusal? SendNow(UserEventMessage message, byte[]? payload, Instant now)
    {
        if (!history.IsContacted)
        {
            UserEvent sent = new(
                history.Clock.Take(), ByteString.Copy(message.Name), payload, message.Coalesce)
            {
                Sender = node.Name,
            };
            early.Hold(sent);
            trim.Schedule(now);
            outlet.Emit(sent, now);
            return null;
        }

        message.Sender = node.Name.Span;
        equal.NoteOwn(EventId.Of(history.Clock.Take(), message.Name, message.Payload));
        if (!Accept(message, now))
        {
            return new EventRefusal(
                EventRefusalKind.Overload, "event buffer is full: too many bytes of recent events");
        }

        outbox.AddEvent(message);
        return null;
    }

    /// <summary>Collects a message from a packet. <see cref="EndPacket"/> handles it.</summary>
    /// <param name="message">The whole message, its type byte included.</param>
    /// <returns>False if the message cannot be decoded.</returns>
    public bool Hear(ReadOnlySpan<byte> message, Instant now)
    {
        if (WireCodec.TryRead(message[1..], out UserEventMessage happened) != ReadStatus.Ok)
        {
            return false;
        }

        if (node.IsEventSize(message.Length, now))
        {
            _arrivals.Add(new Arrival(happened.LamportTime, _arrivalBytes.Length, message.Length));
            _arrivalBytes.Write(message);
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
            ReadOnlySpan<byte> message = _arrivalBytes.Written.Slice(arrival.Start, arrival.Size);
            ReadStatus status = WireCodec.TryRead(message[1..], out UserEventMessage happened);
            Invariant.Holds(status == ReadStatus.Ok);
            outbox.PassOn(message, isNews: Accept(happened, now));
        }

        _arrivals.Clear();
        _arrivalBytes.Clear();
    }

    /// <summary>Delivers the event if it is new.</summary>
    /// <returns>Whether it was new, in which case other members need it too.</returns>
    public bool Accept(in UserEventMessage message, Instant now)
    {
        if (!node.IsPlausible(message.LamportTime, history.Clock.Time, now))
        {
            return false;
        }

        history.Clock.Witness(message.LamportTime);
        if (message.LamportTime < history.TimeMin
            || !node.IsEventSize(message.Name.Length + message.Payload.Length, now))
        {
            return false;
        }

        EventVerdict verdict = history.Buffer.Offer(
            message.LamportTime, message.Name, message.Payload, history.Clock.Time, out EventEntry kept);
        EventOrigin origin = EventOrigin.Read(message.Origin);
        if (equal.Hear(message, origin.Sender, verdict, now))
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
            NoteRefusal(verdict, message, now);
            return false;
        }

        trim.Schedule(now);
        gaps.Check(now);
        history.LastAt = now;
        UserEvent accepted = new(message.LamportTime, kept.Name, kept.Payload, message.Coalesce)
        {
            Origin = origin,
            Sender = SenderOf(message),
        };
        if (stored is null)
        {
            outlet.Emit(accepted, now);
        }
        else
        {
            stored.Accept(accepted, now);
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
        if (written is not null && !history.IsContacted)
        {
            early.Hold(written);
        }
        else if (written is not null && stored is { Unsent.IsHolding: false })
        {
            history.Offer(written);
            outbox.AddEvent(written);
            items.Giver.NoteSent(written, now);
        }
    }

    /// <returns>The reason why an event of this node is refused; null for none.</returns>
    private EventRefusal? Fault(in UserEventMessage message)
    {
        int size = message.Name.Length + message.Payload.Length;
        int encodedSize = WireCodec.SizeOf(message);
        string? fault = SizeFault("user event", size, "before")
            ?? SizeFault("encoded user event", encodedSize, "after");
        if (fault is null && stored is not null)
        {
            UserEventMessage longest = message;
            longest.LamportTime = ulong.MaxValue;
            longest.Origin = LongestOrigin;
            fault = SaneSizeFault("encoded user event", WireCodec.SizeOf(longest), "after");
        }

        if (fault is not null)
        {
            return EventRefusal.Invalid(fault);
        }

        // Return an error to the sender, because the alternative is to drop an event that no member has
        // received yet. A node that is alone drops old events, since no member misses them. Early events wait
        // in the store until there is room.
        return outbox.IsFullOfUnsentEvents(encodedSize) && members.HasOtherAlive
            && stored is not { Unsent.IsHolding: true }
            ? new EventRefusal(
                EventRefusalKind.Overload, "event queue is full: too many events wait to be sent")
            : null;
    }

    private string? SizeFault(string subject, int size, string when)
    {
        int limit = node.Options.UserEventSizeMax;
        return size > limit
            ? $"{subject} exceeds configured limit of {limit} bytes {when} encoding"
            : SaneSizeFault(subject, size, when);
    }

    private static string? SaneSizeFault(string subject, int size, string when) =>
        size > Limits.UserEventSizeMax
            ? $"{subject} exceeds sane limit of {Limits.UserEventSizeMax} bytes {when} encoding"
            : null;

    private void NoteRefusal(EventVerdict verdict, in UserEventMessage message, Instant now)
    {
        if (verdict == EventVerdict.TooOld)
        {
            LateCount++;
            node.Refusals.Write(
                now,
                LogLevel.Warn,
                $"serf: received old event {ByteString.Copy(message.Name)} "
                + $"from time {message.LamportTime} (current: {history.Clock.Time})");
        }
        else if (verdict == EventVerdict.Full)
        {
            RefusedCount++;
            node.Refusals.Write(now, LogLevel.Warn, $"serf: the event buffer is full, refusing an event");
        }
    }
}

/// <summary>A message in a buffer, to be handled in the order of its Lamport time.</summary>
/// <param name="Time">Lamport time.</param>
/// <param name="Start">Its offset in the buffer.</param>
/// <param name="Size">Its size in bytes.</param>
internal readonly record struct Arrival(ulong Time, int Start, int Size)
{
    /// <summary>Messages of the same time keep the order in which they arrived.</summary>
    public static readonly Comparer<Arrival> ByTime = Comparer<Arrival>.Create(
        static (left, right) => left.Time != right.Time
            ? left.Time.CompareTo(right.Time)
            : left.Start.CompareTo(right.Start));
}

using System;
using System.Collections.Generic;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Events;

/// <summary>
/// Finds equal events that several nodes sent with the same Lamport time
/// (<c>docs/protocol/events.md#equal-events</c>). These events share one ID, so each node runs only the
/// first one it receives. All nodes forward the messages of all senders. The sender with the lowest hash
/// keeps the time, and the remaining senders resend their events.
/// </summary>
/// <param name="sendAgain">
/// Resends this node's event that equals the given event, with at least the given Lamport time.
/// </param>
internal sealed class EventCollisionResolver(NodeContext node, Action<UserEvent, ulong, Instant> sendAgain)
    : NodePart(node)
{
    /// <summary>
    /// Recent events and their senders that are remembered to find equal events of several senders.
    /// </summary>
    private const int KeyCountMax = 8192;

    // Long enough for the messages of all senders to arrive.
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(50);

    // The delay between two senders that resend, so that the second hears the first.
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(5);

    private readonly uint _self = EventOrigin.HashOf(node.Name.Span);

    // Events, and events with a sender. An event is forgotten before its senders are.
    private readonly RecentSet<ulong> _heard = new(KeyCountMax);
    private readonly RecentSet<ulong> _own = new(KeyCountMax);
    private readonly List<Resend> _resends = [];

    // The sender of the first event of each recent Lamport time. A node sends one event at each time, so most
    // messages need nothing else, not even their hash. Empty until an event names its sender.
    private First[] _firsts = [];
    private ByteString _lastName;
    private uint _lastHash;

    public override Instant Deadline => Earliest(_resends, static resend => resend.DueAt);

    /// <summary>This node sends an event.</summary>
    public void RecordOwn(EventId id)
    {
        _own.Add(id.Mixed);
        ref First first = ref FirstOf(id.Time);
        first = first.Time > id.Time ? first : new First { Time = id.Time, Sender = _self, IsInSet = true };
    }

    /// <summary>An event of this node was refused after all, and must not be resent.</summary>
    public void ForgetOwn(EventId id)
    {
        _own.Remove(id.Mixed);
        _resends.RemoveAll(resend => resend.Id == id);
    }

    /// <summary>Repeats a request to resend an event.</summary>
    public void Postpone(UserEvent collision, ulong timeMin, Instant dueAt) =>
        _resends.Add(new Resend(collision.Id, collision, timeMin - collision.LamportTime, dueAt));

    /// <summary>An event has arrived by gossip.</summary>
    /// <param name="sender">The hash in its origin; 0 for none.</param>
    /// <returns>The node had an equal event of that time, but not from this sender.</returns>
    public bool HandleEvent(in UserEventMessage message, uint sender, EventVerdict verdict, Instant now)
    {
        sender = sender != 0 || message.Sender.IsEmpty ? sender : HashOf(message.Sender);
        if (sender == 0 || verdict is EventVerdict.TooOld or EventVerdict.Full)
        {
            return false;
        }

        ref First first = ref FirstOf(message.LamportTime);
        if (verdict == EventVerdict.New && first.Time < message.LamportTime)
        {
            first = new First { Time = message.LamportTime, Sender = sender };
        }

        if (first.Time == message.LamportTime && first.Sender == sender)
        {
            return false;
        }

        EventId id = EventId.Of(message.LamportTime, message.Name, message.Payload);
        bool isOwn = _own.Contains(id.Mixed);
        if (isOwn && sender == _self)
        {
            return false;
        }

        if (isOwn || verdict == EventVerdict.New)
        {
            _heard.Add(id.Mixed);
        }
        else if (first.Time == id.Time && !first.IsInSet)
        {
            // A duplicate that is not in the set equals the first event.
            first.IsInSet = _heard.Add(id.Mixed);
        }

        // This node's own key is added only now, because most events do not collide.
        if (isOwn)
        {
            _heard.Add(KeyOf(id, _self));
        }

        if (!_heard.Contains(id.Mixed) || !_heard.Add(KeyOf(id, sender)))
        {
            return false;
        }

        // Events with the same signature are one event, and a copy would be refused as a replay. Jobs with the
        // same key are one job too.
        if (isOwn && sender < _self && Signature.IndexIn(message.Name) < 0 && !TraceMark.HasDigest(message.Name))
        {
            RecordCollision(id, message, now);
        }

        return verdict == EventVerdict.Duplicate;
    }

    public override void Advance(Instant now)
    {
        List<Resend> dueResends = _resends.FindAll(resend => resend.DueAt <= now);
        _resends.RemoveAll(resend => resend.DueAt <= now);
        foreach (Resend due in dueResends)
        {
            // A message that comes later must not make it a third event.
            _own.Remove(due.Id.Mixed);
            sendAgain(due.Collision, due.Id.Time + due.Count, now);
        }
    }

    private static ulong KeyOf(EventId id, uint sender) => id.Mixed ^ (sender * 0x9E3779B97F4A7C15);

    private uint HashOf(ReadOnlySpan<byte> name)
    {
        if (!_lastName.Equals(name))
        {
            (_lastName, _lastHash) = (ByteString.Copy(name), EventOrigin.HashOf(name));
        }

        return _lastHash;
    }

    private ref First FirstOf(ulong time)
    {
        if (_firsts.Length == 0)
        {
            _firsts = new First[KeyCountMax / 2];
        }

        return ref _firsts[time % (KeyCountMax / 2)];
    }

    // Resending nodes pick different times: each node skips one time for every sender with a lower hash.
    private void RecordCollision(EventId id, in UserEventMessage message, Instant now)
    {
        int index = _resends.FindIndex(resend => resend.Id == id);
        if (index >= 0)
        {
            Resend last = _resends[index];
            _resends[index] = last with { Count = last.Count + 1, DueAt = last.DueAt + _interval };
        }
        else if (_resends.Count < KeyCountMax)
        {
            byte[]? payload = message.Payload.IsNil() ? null : message.Payload.ToArray();
            UserEvent collision = new(id.Time, ByteString.Copy(message.Name), payload, message.Coalesce)
            {
                Origin = EventOrigin.Read(message.Origin),
            };
            _resends.Add(new Resend(id, collision, 1, now + _timeout));
        }
    }

    private struct First
    {
        public ulong Time;
        public uint Sender;

        /// <summary>The event was added to one of the sets.</summary>
        public bool IsInSet;
    }

    /// <param name="Id">An event of this node.</param>
    /// <param name="Collision">The equal event of another node.</param>
    /// <param name="Count">The number of senders of equal events that have a lower hash.</param>
    /// <param name="DueAt">When this node sends its event again.</param>
    private readonly record struct Resend(EventId Id, UserEvent Collision, ulong Count, Instant DueAt);
}

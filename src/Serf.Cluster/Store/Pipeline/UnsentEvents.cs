using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store.Pipeline;

/// <summary>
/// Sends the events that were stored before this node had met any peer
/// (<c>docs/protocol/events.md#early-events</c>). Until it has sent them all, later events wait. A
/// cluster whose event clock is ahead gets them under new Lamport times, since it would refuse the old ones.
/// The store notes these times first, so that a restart does not turn them into different events.
/// </summary>
/// <param name="store">Read here for the last time, before it is handed over.</param>
/// <param name="sender">This node, as in <see cref="EventOrigin.Sender"/>.</param>
internal sealed class UnsentEvents(
    NodeContext node,
    EventStore store,
    UserEventState eventState,
    StoreWriter writer,
    Action<EventId> recordOwn,
    IMemberView members,
    BroadcastQueues broadcasts,
    uint sender)
    : NodePart(node)
{
    // 5,000 events a second, a rate at which gossip still repeats each event a few times.
    private const int CountMax = 50;
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(10);

    // How long the node waits for the disk or for a member. Gossip has also sent an event by then.
    private static readonly TimeSpan _longDelay = TimeSpan.FromSeconds(1);

    // Events of one chunk, as they are in the store and as other nodes receive them.
    private readonly Queue<(UserEvent Stored, UserEvent Sent)> _read = new();
    private bool _mayHaveSent = store.Unsent is { Until: > 0 };
    private UnsentRange _place = store.Unsent ?? new UnsentRange(store.End);
    private ulong _position = store.Unsent?.From ?? store.End;

    // No unsent event has a lower Lamport time in the store. Null if there is none.
    private ulong? _next = FirstTime(store, sender);

    // The first event since this start, while events are held.
    private ulong? _firstOwn;

    /// <summary>
    /// A new node joins this node, and begins with the next event. Earlier events are not sent.
    /// </summary>
    public bool ArePast { get; set; }

    /// <summary>This node's events are sent from the store, and not when they are written.</summary>
    public bool IsHolding { get; private set; } = true;

    /// <summary>The Lamport time of the last event that was sent from the store; 0 for none.</summary>
    public ulong LastTime { get; private set; }

    /// <summary>
    /// The event clock without the unsent events. A new node that received the clock with them would refuse
    /// them as old.
    /// </summary>
    public ulong ClockWithout => First is { } next ? _place.SentTime(next) : eventState.SentClock;

    /// <summary>
    /// Peers must not fetch events from this Lamport time on: they may receive the events under another time.
    /// </summary>
    public ulong HiddenFrom => First ?? ulong.MaxValue;

    // Other nodes may know some events under new times from before a restart. In that case all nodes receive
    // these times.
    private ulong? First => ArePast && _place.Shift == 0 ? null : _next;

    /// <summary>An event of this node has been assigned its Lamport time, and is being written.</summary>
    public void Record(ulong time)
    {
        if (IsHolding)
        {
            _next ??= time;
            _firstOwn ??= time;
        }
    }

    /// <summary>Only the events from this position on are sent. Before <see cref="Begin"/>.</summary>
    public void SkipEarlierAgents(ulong position)
    {
        _place = new UnsentRange(position);
        _position = position;
        _next = _firstOwn;
        _mayHaveSent = false;
    }

    /// <summary>As <see cref="SkipEarlierAgents"/>, for events that other stores are to fetch.</summary>
    public void LeaveEarlierToStores(ulong position)
    {
        // Some nodes may have them under new times already, and then all must get those.
        if (_place.Shift == 0)
        {
            SkipEarlierAgents(position);
        }
    }

    /// <returns>0 in place of an event that the store does not pass on. Peers would wait for it.</returns>
    public ulong AsPrevious(ulong time) => time < writer.Floor ? 0 : time;

    /// <inheritdoc cref="UnsentRange.StoredId"/>
    public EventId StoredId(EventId sent) => _place.StoredId(sent);

    /// <summary>The node has met a peer for the first time since its start.</summary>
    /// <param name="before">The event clock before that.</param>
    /// <param name="clusterTime">The peer's event clock.</param>
    /// <param name="keepsTimes">
    /// The peer accepts events of any time since both nodes were in the same cluster.
    /// </param>
    public void Begin(ulong before, ulong clusterTime, bool keepsTimes, Instant now)
    {
        Invariant.Holds(IsHolding, "a node meets its first peer once");
        if (First is not { } next)
        {
            // Later events are sent when they are written, which fixes their times. If the agent is killed
            // soon, the next agent must know that. The store does this work before it writes any of them.
            UnsentRange met = _place.Until > 0 ? _place : _place with { Until = Math.Max(before, 1) };
            writer.Run(store => _ = store.SetUnsent(met with { From = store.End }));
            End(now);
            return;
        }

        // Before a restart some may have been sent, which fixed their times.
        if (_place.Until == 0)
        {
            bool isBehind = !keepsTimes && next < clusterTime;
            _place = _place with { Until = before, Shift = isBehind ? eventState.Clock.Time - next : 0 };
            eventState.Clock.WitnessClock(_place.End);
        }

        DueAt = now;
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (!IsHolding)
        {
            writer.Run((store, _) =>
                store.SetUnsent(null) is null ? null : at => DueAt = at + _longDelay);
            return;
        }

        bool hasOther = members.HasOtherAlive;
        for (int count = 0; count < CountMax && hasOther && _read.Count > 0 && HasRoom; count++)
        {
            (UserEvent stored, UserEvent sent) = _read.Dequeue();
            Send(stored, sent, now);
        }

        if (_read.Count > 0 || !hasOther)
        {
            DueAt = now + (hasOther ? Delay : _longDelay);
        }
        else
        {
            Read();
        }
    }

    public override void Verify()
    {
        Invariant.Holds(_place.From <= _position, "a restart skips no unsent event");
        if (!IsHolding)
        {
            Invariant.Holds(_next is null && _read.Count == 0, "later events wait for all early ones");
        }

        foreach ((UserEvent stored, UserEvent sent) in _read)
        {
            Invariant.Holds(sent.LamportTime == _place.SentTime(stored.LamportTime));
        }
    }

    private bool HasRoom => !broadcasts.IsFullOfUnsentEvents(0) && !broadcasts.IsFullOfUnsentEvents(int.MaxValue);

    private void Read()
    {
        UnsentRange place = _place;
        ulong position = _position;
        ulong previous = LastTime;
        ulong floor = writer.Floor;
        List<(UserEvent Stored, UserEvent Sent)> events = [];
        writer.Run((store, _) =>
        {
            string? error = store.SetUnsent(place);
            if (error is null)
            {
                List<UserEvent> found = [];
                store.ReadFrom(sender, ref position, found);
                foreach (UserEvent stored in found)
                {
                    events.Add((stored, ForOthers(stored, place.SentTime(stored.LamportTime), previous, floor)));
                    previous = events[^1].Sent.LamportTime;
                }

                List<(UserEvent Stored, UserEvent Sent)> renamed = events.FindAll(IsRenamed);

                // Other nodes will receive these events in a moment. After a power failure, this node must
                // not mistake them for new events.
                bool hasRenamed = renamed.Count > 0;
                error = store.Rename(renamed);
                if (error is null && hasRenamed)
                {
                    error = store.Sync();
                }
            }

            return now => HandleWriteResult(error, events, position, now);
        });
    }

    private void HandleWriteResult(
        string? error, List<(UserEvent Stored, UserEvent Sent)> events, ulong position, Instant now)
    {
        if (error is not null)
        {
            Node.ThrottledLog.Write(now, LogLevel.Err, $"serf: Event store: {error}");
            DueAt = now + _longDelay;
            return;
        }

        bool isEarlyEventUnwritten = eventState.Unwritten.Count > 0 && eventState.Unwritten.Min < _place.Until;
        if (events.Count == 0 && !isEarlyEventUnwritten)
        {
            End(now);
            return;
        }

        // The events before these were sent a while ago, and need not be sent again after a restart.
        _place = _place with { From = _position };
        _position = position;
        events.ForEach(_read.Enqueue);
        DueAt = now + Delay;
    }

    private void Send(UserEvent stored, UserEvent sent, Instant now)
    {
        if (IsRenamed((stored, sent)))
        {
            // What this node has sent under its former name would look like another sender's equal event.
            if (!_mayHaveSent || stored.Origin.Sender == sender)
            {
                recordOwn(sent.Id);
            }

            Node.Observer.OnEventRetimed(stored.Id, sent.Id, now);
        }

        LastTime = sent.LamportTime;
        _next = stored.LamportTime + 1;
        eventState.Offer(sent);
        broadcasts.AddEvent(sent);
    }

    private static ulong? FirstTime(EventStore store, uint sender)
    {
        ulong position = store.Unsent?.From ?? store.End;
        List<UserEvent> events = [];
        store.ReadFrom(sender, ref position, events);
        return events.Count > 0 ? events[0].LamportTime : null;
    }

    private static bool IsRenamed((UserEvent Stored, UserEvent Sent) pair) =>
        pair.Stored.LamportTime != pair.Sent.LamportTime;

    /// <param name="previous">The time of the event before, if it was sent from the store too; otherwise
    /// 0.</param>
    /// <param name="floor">See <see cref="AsPrevious"/>.</param>
    private UserEvent ForOthers(UserEvent stored, ulong time, ulong previous, ulong floor)
    {
        EventOrigin origin = stored.Origin;
        ulong named = previous > 0 || time != stored.LamportTime ? previous : origin.PreviousTime;
        return new UserEvent(time, stored.WireName, stored.Payload, stored.Coalesce)
        {
            Origin = origin with { Sender = sender, PreviousTime = named < floor ? 0 : named },
            Sender = Node.Name,
        };
    }

    // The store forgets the position a little later, when gossip has sent the last events.
    private void End(Instant now)
    {
        IsHolding = false;
        _next = null;
        DueAt = now + _longDelay;
    }
}

using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Events;

/// <summary>
/// Finds user events that exist and have not arrived (<c>docs/protocol/events.md#missing-events</c>).
/// Each event uses one Lamport time, so a time without an event is a gap. In a burst gossip misses an event
/// here and there, and by the next state exchange it is older than the 512 times that an exchange carries.
/// While there is a gap, the node therefore asks other members for all events since the gap.
/// </summary>
/// <param name="isFetching">Whether events are arriving from the store of a member.</param>
/// <param name="mergedAt">See <see cref="Store.Replication.StoreLineages.MergedAt"/>; 0 without a store.</param>
internal sealed class EventGapDetector(
    NodeContext node, UserEventState eventState, EventBufferRetention retention, IMemberView members,
    Func<Instant, bool> isFetching, Func<ulong> mergedAt)
    : NodePart(node)
{
    // How often missing events are asked for. Several members are asked before the timeout, and whole
    // events are kept for longer than this.
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    // A missing event is considered lost after this time.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(30);

    private readonly Queue<(ulong Clock, Instant At)> _clockSamples = new();

    // For every earlier time, an event has arrived, no event exists, or the loss has been counted.
    private ulong _completeTo = 1;
    private Instant _answeredAt = new(long.MinValue);
    private int _lastAsked = -1;

    // The member whose state is awaited, and when another one is asked unless that state is arriving.
    private (ClusterMember? Member, Instant OverdueAt) _open;

    /// <summary>Events that existed and never arrived.</summary>
    public ulong MissedCount { get; private set; }

    /// <summary>
    /// Call this when the event clock may have moved, after the event that moved it was kept.
    /// </summary>
    public void Check(Instant now)
    {
        // A node that has not met a peer misses nothing, unless a snapshot records where its last run ended.
        if (!eventState.IsContacted && eventState.TimeMin <= 1)
        {
            return;
        }

        if (eventState.IsCatchingUp)
        {
            Reset();
            return;
        }

        SkipComplete();
        if (DueAt == Instant.Never && _completeTo < eventState.Clock.Time)
        {
            SampleClock(now);
        }
    }

    /// <summary>
    /// Stops treating events before a time as missing, because the node has just joined the cluster.
    /// </summary>
    /// <param name="time">Null for the current time.</param>
    public void Reset(ulong? time = null) => _completeTo = time ?? eventState.Clock.Time;

    /// <summary>A peer has raised the event clock, and no event has the times in between.</summary>
    public void Skip(ulong from, ulong to)
    {
        SkipComplete();
        if (_completeTo >= from)
        {
            _completeTo = Math.Max(_completeTo, Math.Min(to, eventState.Clock.Time));
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        SkipComplete();
        if (isFetching(now) || (_open.Member is { } asked && now < Node.Swim.ReceivingUntil(asked.Address)))
        {
            Postpone(now);
            return;
        }

        while (_clockSamples.TryPeek(out (ulong Clock, Instant At) oldest)
            && (oldest.Clock <= _completeTo || now - oldest.At >= _timeout))
        {
            _clockSamples.Dequeue();
            GiveUp(oldest.Clock, oldest.At + (_timeout / 2));
        }

        if (_completeTo == eventState.Clock.Time)
        {
            return;
        }

        if (_clockSamples.Count > 0 && (_open.Member is null || _open.OverdueAt <= now))
        {
            Ask(now);
        }

        SampleClock(now);
    }

    /// <summary>
    /// Adds a request for missed events to a state of this node, if it wants more than every state carries.
    /// The request is a time without events, which the original ignores.
    /// </summary>
    /// <param name="carriedFrom">The earliest time that every state carries.</param>
    public void AddRequest(List<EventBucket?> buckets, ulong carriedFrom)
    {
        if (_clockSamples.Count > 0 && _completeTo < carriedFrom)
        {
            buckets.Add(new EventBucket(_completeTo));
        }
    }

    /// <summary>Reads the request in a peer's state.</summary>
    /// <returns>The earliest time that the peer wants; <see cref="ulong.MaxValue"/> for no request.</returns>
    public ulong ReadRequest(ReadOnlySpan<byte> state)
    {
        if (WireCodec.TryReadState(state, out SerfPushPullView view))
        {
            ListReader<EventBucketElement> buckets = new(view.Events);
            if (buckets.TryNext(out EventBucketElement bucket)
                && !new ListReader<EventEntryElement>(bucket.Entries).TryNext(out _))
            {
                retention.Postpone();
                return bucket.Time;
            }
        }

        return ulong.MaxValue;
    }

    /// <summary>A state exchange has brought events, and they have been accepted.</summary>
    /// <param name="earliest">The earliest time with an event in it.</param>
    /// <param name="before">The event clock before the exchange.</param>
    public void RecordReplay(ulong earliest, ulong before, Instant now)
    {
        if (earliest < _completeTo)
        {
            _answeredAt = now;
        }

        SkipComplete();
        if (_completeTo == before && !HasEventSince(before))
        {
            // The peer sent a later clock, but no event of that time. The clock dates from an earlier life of
            // the cluster, and no current member has events from then.
            Reset();
        }

        Check(now);
    }

    /// <summary>A member's store has no event that this node lacks.</summary>
    /// <param name="wholeFrom">See <see cref="Store.Replication.StoreDigest.WholeFrom"/>.</param>
    public void RecordEqualStore(ulong wholeFrom, Instant now)
    {
        if (wholeFrom > _completeTo || !_clockSamples.TryPeek(out (ulong Clock, Instant At) oldest))
        {
            return;
        }

        // A member that has gone or restarted around that time may have taken the only copy with it.
        if (members.FindOthers(member => member.ChangedAt + _timeout > oldest.At).Count == 0)
        {
            _answeredAt = now;
        }
    }

    /// <summary>No time up to this one lacks an event.</summary>
    public bool IsCompleteThrough(ulong time) => time < _completeTo;

    /// <summary>
    /// The earliest time in a peer's state had a new event, although this node saw no gap: both sides of a partition
    /// have used the same times. If the state was full, the peer's earlier events are lost.
    /// </summary>
    /// <param name="peerTime">The peer's event clock.</param>
    public void RecordHidden(ulong earliest, ulong peerTime)
    {
        if (earliest > Math.Max(eventState.TimeMin, 1) && earliest + Limits.PeerEventTimeCount == peerTime)
        {
            MissedCount++;
            Node.Log.Write(
                LogLevel.Warn,
                $"serf: user events were missed: a member has sent none of its own from before time {earliest}");
        }
    }

    // The time in which data arrives does not count towards the timeout.
    private void Postpone(Instant now)
    {
        for (int count = _clockSamples.Count; count > 0; count--)
        {
            (ulong clock, Instant at) = _clockSamples.Dequeue();
            _clockSamples.Enqueue((clock, at + _interval));
        }

        retention.Postpone();
        DueAt = now + _interval;
    }

    private void SampleClock(Instant now)
    {
        _clockSamples.Enqueue((eventState.Clock.Time, now));
        DueAt = now + _interval;
    }

    /// <summary>Call this when an event of this node was kept, before later ones push it out of the buffer.</summary>
    public void SkipComplete()
    {
        // If a join skips old events, they are not missing.
        ulong clock = eventState.Clock.Time;
        _completeTo = Math.Max(_completeTo, Math.Min(eventState.TimeMin, clock));

        // The buffer cannot tell whether older events have come. The store's own search reports their loss.
        _completeTo = Math.Max(_completeTo, Math.Min(eventState.FetchedUntil, eventState.Floor));

        // After a restart the buffer lacks the jobs that the store has compacted, although this node has had them.
        _completeTo = Math.Max(_completeTo, Math.Min(eventState.CompactedUntil + 1, clock));
        while (_completeTo < clock && eventState.Buffer.Holds(_completeTo))
        {
            _completeTo++;
        }
    }

    /// <param name="end">Stop expecting missing events before this time.</param>
    /// <param name="settled">When gossip about these events had ended. An answer after that is
    /// complete.</param>
    private void GiveUp(ulong end, Instant settled)
    {
        if (end <= _completeTo)
        {
            return;
        }

        // If another member had no event of that time either, no event existed: the original skips a time
        // when two events begin at once, and an event that a full disk has refused leaves one unused.
        if (_answeredAt < settled)
        {
            // The past of a cluster that has merged with this one was not meant for this node.
            CountMissed(Math.Clamp(mergedAt(), _completeTo, end), end);
        }

        _completeTo = end;
        SkipComplete();
    }

    private void CountMissed(ulong from, ulong end)
    {
        ulong floor = Math.Clamp(eventState.Floor, from, end);
        ulong missed = floor - from;
        eventState.Missed.Add(from, floor);
        for (ulong time = floor; time < end; time++)
        {
            if (!eventState.Buffer.Holds(time) && !eventState.Missed.Contains(time))
            {
                missed++;
                eventState.Missed.Add(time, time + 1);
            }
        }

        if (missed > 0)
        {
            MissedCount += missed;
            Node.Log.Write(
                LogLevel.Warn,
                $"serf: user events were missed: {missed} Lamport times between {from} and {end}");
        }
    }

    // Ask members in turn, because not all of them keep that many events. Each node starts with a different
    // member.
    private void Ask(Instant now)
    {
        retention.Postpone();
        List<ClusterMember> others = members.FindOthers(static member => member.Status == MemberStatus.Alive);
        if (others.Count > 0 && Node.Requests.MayDial(now))
        {
            _lastAsked = _lastAsked < 0 ? Node.Random.Next(others.Count) : _lastAsked + 1;
            ClusterMember member = others[_lastAsked % others.Count];
            _open = (member, now + Node.Requests.StallTimeoutOf(member.Address));
            Node.Swim.PushPull(member.Address, join: false, now, _ => _open = _open.Member == member ? default : _open);
        }
    }

    private bool HasEventSince(ulong from)
    {
        for (ulong time = Math.Max(from, eventState.Floor); time < eventState.Clock.Time; time++)
        {
            if (eventState.Buffer.Holds(time))
            {
                return true;
            }
        }

        return false;
    }
}

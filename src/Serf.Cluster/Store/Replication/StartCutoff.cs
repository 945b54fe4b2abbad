using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Format;
using Serf.Primitives;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Recognises fetched events from before the start of a new node whose first peer may have been behind
/// (<c>docs/protocol/events.md#new-nodes</c>). That peer's event clock is then too low to exclude them.
/// </summary>
/// <param name="hadPast">The store had been in a cluster before this start.</param>
/// <param name="earlier">What an earlier agent has saved; null for nothing.</param>
internal sealed class StartCutoff(
    NodeContext node, UserEventState eventState, bool hadPast, FirstStart? earlier, Action<FirstStart> save)
{
    private const int SenderCountMax = 16384;
    private const int NewEventCountMax = 4096;

    // For clocks that nobody has compared.
    private const long MarginMilliseconds = 1000;

    // After a restart of several nodes, those that know the most may come last.
    private static readonly TimeSpan _returnTime = TimeSpan.FromMinutes(10);

    // Recent events from after the start. Their successors are new too, even if the sender's clock is set back.
    private readonly HashSet<(uint Sender, ulong Time)> _newEvents = [];

    // This node's start by the wall clock of each sender, so that a wrong clock excludes no new event.
    private readonly Dictionary<uint, long> _startBySender = [];

    // The same by the clock of the peer that may have been behind; null if there was none.
    private long? _startByPeer;
    private Instant _startedAt;
    private bool _isNew;

    // Events from this Lamport time on are new, whatever the wall clocks say.
    private ulong _newFrom = ulong.MaxValue;

    // The time from an earlier agent's start to this one's; null if this agent is the first.
    private long? _earlierMilliseconds;

    /// <summary>
    /// This node has been down, or has the event clock of one that has. Members may have events that it lacks.
    /// </summary>
    public bool MayBeBehind => (hadPast || _startByPeer is not null) && (!eventState.IsContacted || IsRecent);

    private bool IsRecent => node.Swim.Now < _startedAt + _returnTime;

    public void Start(Instant now)
    {
        _startedAt = now;

        // The node has restarted before those that know the most may have come.
        if (earlier is { } first && node.WallTime - first.Own is >= 0 and long age
            && age < _returnTime.TotalMilliseconds)
        {
            (_startByPeer, _earlierMilliseconds) = (first.ByPeer, age);
        }
    }

    /// <summary>This node is new, and begins with the event clock of this peer.</summary>
    public void Arrive(StoreDigest? peer, Instant now)
    {
        _isNew = true;
        if (peer is { MayBeBehind: true })
        {
            (_earlierMilliseconds, _newFrom) = (null, ulong.MaxValue);
            _startByPeer = StartBy(peer.WallTime, now);
            save(new FirstStart(StartBy(node.WallTime, now), _startByPeer.Value));
        }
    }

    /// <summary>The peer has a lineage that this node lacks.</summary>
    /// <remarks>If the seed was replaced while all others were down, new nodes first meet only each other.</remarks>
    public void MeetOlder(StoreDigest peer, Instant now)
    {
        if (_isNew && IsRecent && _startByPeer is null)
        {
            Arrive(peer, now);
        }
    }

    /// <summary>The peer has all lineages of this node.</summary>
    /// <param name="clusterTime">Its event clock.</param>
    public void MeetMember(StoreDigest peer, ulong clusterTime)
    {
        // Release 2.0 has no ID, and does not say whether it may be behind.
        if (_startByPeer is null || peer.MayBeBehind || peer.StoreId == 0 || _newFrom != ulong.MaxValue)
        {
            return;
        }

        // The next agent would not know this time, and must lose no event to a wrong clock either.
        _newFrom = clusterTime;
        save(default);
    }

    /// <param name="wallTime">A time that the sender's clock has reached.</param>
    public void RecordClock(uint sender, long wallTime, Instant now)
    {
        if (_startByPeer is not null && wallTime > 0 && _startBySender.Count < SenderCountMax)
        {
            _startBySender[sender] = StartBy(wallTime, now);
        }
    }

    public void RecordLive(UserEvent live, Instant now)
    {
        // A sender that has restarted may gossip its last events again.
        _ = IsOld(live);
        RecordClock(live.Origin.Sender, live.Origin.SentAt, now);
    }

    /// <summary>Call this for each fetched event, in their order.</summary>
    public bool Excludes(UserEvent fetched)
    {
        // A new node gets its share of the waiting work. Copies have a cutoff of their own.
        return IsOld(fetched) && fetched is { IsPlain: true, Origin: { Class: not EventClass.Job, FirstTime: 0 } };
    }

    // Remembers the event if it is new.
    private bool IsOld(UserEvent userEvent)
    {
        if (_startByPeer is not { } startByPeer || userEvent.LamportTime >= _newFrom)
        {
            return false;
        }

        EventOrigin origin = userEvent.Origin;
        long sentAt = origin.IsKnown ? origin.SentAt : userEvent.AcceptedAt;

        // One clock that is ahead must not make new events seem old.
        long ownStart = StartBy(node.WallTime, node.Swim.Now);
        long start = _startBySender.TryGetValue(origin.Sender, out long startBySender)
            ? Math.Min(startBySender, Math.Max(ownStart, startByPeer))
            : Math.Min(ownStart, startByPeer);

        // This node's clock may have been set back between its agents.
        if (_earlierMilliseconds is not null)
        {
            start = Math.Min(start, startByPeer);
        }

        if (sentAt < start - MarginMilliseconds && !_newEvents.Contains((origin.Sender, origin.PreviousTime)))
        {
            return true;
        }

        if (_newEvents.Count >= NewEventCountMax)
        {
            _newEvents.Clear();
        }

        _newEvents.Add((origin.Sender, userEvent.LamportTime));
        return false;
    }

    private long StartBy(long wallTime, Instant now) =>
        wallTime - (long)(now - _startedAt).TotalMilliseconds - (_earlierMilliseconds ?? 0);
}

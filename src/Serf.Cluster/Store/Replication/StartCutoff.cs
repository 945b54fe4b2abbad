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

    // For clocks that nobody has compared.
    private const long MarginMilliseconds = 1000;

    // After a restart of several nodes, those that know the most may come last.
    private static readonly TimeSpan _returnTime = TimeSpan.FromMinutes(10);

    private readonly Dictionary<uint, Sender> _senders = [];

    // This node's start by the wall clock of the peer that may have been behind; null if there was none.
    private long? _startByPeer;
    private Instant _startedAt;
    private bool _isNew;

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
            _earlierMilliseconds = null;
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

    /// <summary>A live event or a digest has shown the clocks of a sender.</summary>
    public void RecordClocks(uint sender, long wallTime, ulong lamportTime, Instant now)
    {
        bool isKnown = _senders.TryGetValue(sender, out Sender known);
        if (_startByPeer is not null && wallTime > 0 && (isKnown || _senders.Count < SenderCountMax))
        {
            ulong newFrom = isKnown ? Math.Min(known.NewFrom, lamportTime) : lamportTime;
            _senders[sender] = new Sender(StartBy(wallTime, now), newFrom);
        }
    }

    public bool Excludes(UserEvent fetched)
    {
        // A new node gets its share of the waiting work. Copies have a cutoff of their own.
        EventOrigin origin = fetched.Origin;
        if (_startByPeer is not { } startByPeer || !fetched.IsPlain || origin.Class == EventClass.Job
            || origin.FirstTime > 0)
        {
            return false;
        }

        bool isKnown = _senders.TryGetValue(origin.Sender, out Sender sender);
        if (isKnown && fetched.LamportTime >= sender.NewFrom)
        {
            return false;
        }

        long sentAt = origin.IsKnown ? origin.SentAt : fetched.AcceptedAt;
        long start = isKnown ? sender.Start : startByPeer;

        // This node's clock may have been set back between its agents.
        if (_earlierMilliseconds is not null)
        {
            start = Math.Min(start, startByPeer);
        }

        return sentAt < start - MarginMilliseconds;
    }

    private long StartBy(long wallTime, Instant now) =>
        wallTime - (long)(now - _startedAt).TotalMilliseconds - (_earlierMilliseconds ?? 0);

    /// <param name="Start">This node's start by the sender's wall clock, which may be wrong.</param>
    /// <param name="NewFrom">Its events from this Lamport time on are new, even if its wall clock is set back.</param>
    private readonly record struct Sender(long Start, ulong NewFrom);
}

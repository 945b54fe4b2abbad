using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Membership;

namespace Serf.Swim.Gossip.Eager;

/// <summary>
/// Sends new messages to eager members without waiting for a tick, at a limited rate
/// (<c>docs/protocol/gossip.md#eager-gossip</c>). Messages that are queued within a millisecond share
/// packets.
/// </summary>
/// <param name="pace">Decides how long messages are gathered; null for those that never wait.</param>
internal sealed class EagerSender(
    SwimContext node, GossipPeerSet gossipPeers, EagerNeighbour neighbour, GossipRateLimiter rates,
    List<GossipQueue> queues,
    GossipBatchDelay? pace)
    : SwimPart(node)
{
    private static readonly TimeSpan _roundInterval = TimeSpan.FromMilliseconds(1);

    // Repetitions that are later than this wait once more, for their lateness times the factor.
    private static readonly TimeSpan _latenessMin = TimeSpan.FromMilliseconds(5);
    private const int PostponeFactor = 4;

    private readonly List<SwimMember> _picked = [];

    // The member that packets are being sent to.
    private readonly List<SwimMember> _target = [];
    private bool _isPostponed;
    private Instant _nextAt;

    // Until then no member can take any of the waiting messages, unless GossipPeerSet.ReadyVersion has changed.
    private Instant _delayEnd;
    private long _delayVersion;

    // The deadline as it was after the last round. The node lags if the next round comes later.
    private Instant _wakeAt = Instant.Never;

    public override Instant Deadline
    {
        get
        {
            Instant due = Instant.Never;
            foreach (GossipQueue queue in queues)
            {
                due = queue.IsEmpty ? due : Instant.Min(due, queue.Eager.Due);
            }

            return due == Instant.Never || !gossipPeers.HasEager || gossipPeers.FirstTick == Instant.Never
                ? Instant.Never
                : Instant.Max(due, Instant.Max(_nextAt, DelayEnd));
        }
    }

    private Instant DelayEnd => _delayVersion == gossipPeers.ReadyVersion ? _delayEnd : default;

    public override void Advance(Instant now)
    {
        // If the node lags, it or its machine is overloaded. The node then gathers messages for as long as it
        // was late.
        TimeSpan lateness = now > _wakeAt ? now - _wakeAt : TimeSpan.Zero;
        lateness = lateness < Node.Options.GossipInterval ? lateness : Node.Options.GossipInterval;
        pace?.Lose(lateness);
        if (lateness > _latenessMin || pace?.IsBusy(now) == true)
        {
            // Each packet costs CPU time that other processes are waiting for. State exchanges deliver any
            // news that a member misses.
            queues.ForEach(static queue => queue.Eager.DropEchoed());
        }

        if (lateness > _latenessMin && !_isPostponed && FirstDue(now) is { Stage: > 0 })
        {
            // New messages go first, and repetitions follow later.
            _isPostponed = true;
            _nextAt = now + (lateness * PostponeFactor);
            _wakeAt = Deadline;
            return;
        }

        _isPostponed = false;
        long start = Node.Metrics.Start();
        Run(now, now);
        _nextAt += lateness;
        _wakeAt = Deadline;
        Node.Metrics.Stop(Metric.GossipTime, start);
    }

    /// <summary>Sends all waiting messages, because the node is shutting down.</summary>
    public void Finish(Instant now) => Run(now, Instant.Never);

    /// <param name="horizon">Messages that are due by then take part.</param>
    private void Run(Instant now, Instant horizon)
    {
        _nextAt = now + _roundInterval;
        BroadcastEntry? first = FirstDue(horizon);
        if (first is null)
        {
            return;
        }

        ulong everybody = PickFor(first, now);
        if (_picked.Count == 0)
        {
            _nextAt = now + Node.Options.GossipInterval;
            return;
        }

        // All members get the same number of packets, so that no member uses up the shared rate.
        long room = rates.RoomFor(_picked.Count, now, out Instant freeAt);
        if (room < 1)
        {
            _nextAt = Instant.Max(_nextAt, freeAt);
            return;
        }

        // Each member gets one packet of news in a round. The rest waits for the next round, where messages
        // that no member has received yet go first.
        room = pace is null || horizon == Instant.Never ? room : 1;
        BeginRound(now, horizon, everybody);
        long before = rates.SentCount;
        int sent = SendToPicked(room, now);
        if (sent == 0)
        {
            // The members that lack the first message cannot accept more for a while. Other members need not
            // wait for them.
            Instant delayEnd = rates.FirstFree(_picked, now + Node.Options.GossipInterval, Instant.LongAgo);
            ulong full = GossipRateLimiter.SentBitsOf(_picked);
            _picked.Clear();
            PickEager(full, stage: 1, now);
            sent = SendToPicked(room, now);
            _delayEnd = sent == 0 ? rates.FirstFree(_picked, delayEnd, now) : default;
            _delayVersion = gossipPeers.ReadyVersion;
        }

        rates.Spend(sent, now);
        if (pace is not null)
        {
            _nextAt = Instant.Max(_nextAt, now + pace.Count(rates.SentCount - before, now));
        }

        queues.ForEach(static queue => queue.Eager.EndRound());
    }

    private BroadcastEntry? FirstDue(Instant now)
    {
        foreach (GossipQueue queue in queues)
        {
            if (queue.Eager.FirstDue(now) is { } first)
            {
                return first;
            }
        }

        return null;
    }

    /// <summary>Picks the members that the message is sent to.</summary>
    /// <returns>The <see cref="SwimMember.SentBit"/>s of all members that can be sent something.</returns>
    private ulong PickFor(BroadcastEntry message, Instant now)
    {
        _picked.Clear();
        if (neighbour.Member is { IsGone: false } next && message.NeighbourPlace != next.RingPosition)
        {
            _picked.Add(next);
        }

        ulong everybody = PickEager(message.SentTo, message.Stage, now);
        if (_picked.Count > 0)
        {
            return everybody;
        }

        // All members have the message. Some get it once more, in case a packet was lost. If no member is
        // alive, members that have just died may object.
        everybody = PickEager(0, everybody == 0 ? EagerQueue.TickStage : message.Stage, now);

        // In a large cluster the picked members represent all members. Otherwise a message that all members
        // have would never be sent again.
        return Node.Members.IsLargeEagerCluster ? GossipRateLimiter.SentBitsOf(_picked) : everybody;
    }

    private ulong PickEager(ulong sentTo, int stage, Instant now)
    {
        int count = Node.Options.GossipNodes;
        if (stage == 0)
        {
            EagerRing ring = gossipPeers.Ring;
            count = Math.Max(count, ring.FingerCount);
            ring.Pick(count, sentTo, _picked);
        }

        sentTo |= GossipRateLimiter.SentBitsOf(_picked);
        PickRule rule = stage < EagerQueue.TickStage ? PickRule.Eager : PickRule.EagerOrDead;
        return Node.Sampler.PickEager(count, sentTo, rule, now, _picked);
    }

    private void BeginRound(Instant now, Instant horizon, ulong everybody)
    {
        int limit = gossipPeers.EagerTransmitLimit;
        if (Node.Members.Count > MemberTable.SentBitCount && pace is not null && pace.IsBusy(now))
        {
            // New messages need the room more than the repetitions of other messages. A smaller cluster has
            // no neighbours, and a node would miss some messages permanently.
            limit = (limit + 1) / 2;
        }

        EagerRound round = gossipPeers.RoundAt(now, horizon, everybody, limit);
        foreach (GossipQueue queue in queues)
        {
            queue.Eager.BeginRound(round);
        }
    }

    /// <returns>Packets sent.</returns>
    private int SendToPicked(long packetCountMax, Instant now)
    {
        int sent = 0;
        foreach (SwimMember target in _picked)
        {
            queues.ForEach(static queue => queue.Eager.BeginTarget());
            ulong neighbourPlace = ReferenceEquals(target, neighbour.Member) ? target.RingPosition : 0;
            _target.Clear();
            _target.Add(target);
            sent += rates.Send(_target, neighbourPlace, Math.Max(1, packetCountMax), now);
        }

        return sent;
    }
}

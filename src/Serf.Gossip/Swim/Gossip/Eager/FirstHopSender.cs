using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Membership;

namespace Serf.Swim.Gossip.Eager;

/// <summary>
/// Sends new events and queries in a small cluster, each only to the members that this node must send to
/// first (<see cref="EagerRing.FirstHopAfter"/>). Members with the same duties get the same packets. Repetitions
/// follow in <see cref="EagerSender"/>, in case a packet is lost.
/// </summary>
internal sealed class FirstHopSender(
    SwimContext node, GossipPeerSet gossipPeers, GossipRateLimiter rates, List<GossipQueue> queues)
    : SwimPart(node)
{
    // Messages that are queued within this time share packets.
    private static readonly TimeSpan _roundInterval = TimeSpan.FromMilliseconds(1);

    // The longest pause, in gossip intervals.
    private const int DelayMax = 2;

    private readonly List<SwimMember> _picked = [];
    private Instant _nextAt;

    // Until then the members that lack messages cannot accept any, unless GossipPeerSet.ReadyVersion has changed.
    private Instant _delayEnd;
    private long _delayVersion;

    public override Instant Deadline
    {
        get
        {
            bool isWaiting = false;
            foreach (GossipQueue queue in queues)
            {
                isWaiting |= !queue.IsEmpty && queue.Eager.HasUnsent;
            }

            bool isDelay = _delayVersion == gossipPeers.ReadyVersion;
            return !isWaiting || gossipPeers.FirstTick == Instant.Never ? Instant.Never
                : isDelay ? Instant.Max(_nextAt, _delayEnd) : _nextAt;
        }
    }

    public override void Advance(Instant now)
    {
        long start = Node.Metrics.Start();
        _nextAt = now + _roundInterval;
        EagerRing ring = gossipPeers.Ring;
        EagerRound round = gossipPeers.RoundAt(now, now, ulong.MaxValue, gossipPeers.EagerTransmitLimit);
        foreach (GossipQueue queue in queues)
        {
            queue.Eager.BeginRound(round, isFirst: true);
        }

        // No stranger gets more than its first packets in a round.
        ulong ready = rates.FindReady(ring, now, out ulong awaited);
        ulong unverifiedMembers = 0;
        while (FirstUnsent(ready & ~unverifiedMembers) is not 0 and ulong unsent
            && TrySend(ring, unsent, now, ref unverifiedMembers))
        {
            ready = rates.FindReady(ring, now, out awaited);
        }

        // A member is free only after the instant that its rate allows.
        Instant latest = now + (Node.Options.GossipInterval * DelayMax);
        _delayEnd = FirstUnsent(ready) != 0 ? default
            : rates.FirstFree(ring.Members, latest, now + TimeSpan.FromTicks(-1));
        foreach (GossipQueue queue in queues)
        {
            queue.Eager.EndRound(ring.Others, awaited);
        }

        _delayVersion = gossipPeers.ReadyVersion;
        Node.Metrics.Stop(Metric.GossipTime, start);
    }

    private ulong FirstUnsent(ulong ready)
    {
        foreach (GossipQueue queue in queues)
        {
            if (queue.Eager.FirstUnsent(ready) is not 0 and ulong unsent)
            {
                return unsent;
            }
        }

        return 0;
    }

    /// <param name="unverifiedMembers">Receives the bit of a stranger that was sent something.</param>
    /// <returns>False if the node has used up its rate, or nothing was sent.</returns>
    private bool TrySend(EagerRing ring, ulong unsent, Instant now, ref ulong unverifiedMembers)
    {
        // Strangers have limits of their own, and get packets of their own.
        Pick(ring, unsent, areUnverified: true);
        bool areUnverified = _picked.Count > 0;
        if (!areUnverified)
        {
            Pick(ring, unsent, areUnverified: false);
        }
        else if (!rates.AreReady(_picked, now))
        {
            _picked.RemoveRange(1, _picked.Count - 1);
        }

        long room = rates.RoomFor(_picked.Count, now, out Instant freeAt);
        if (room < 1)
        {
            _nextAt = Instant.Max(_nextAt, freeAt);
            return false;
        }

        queues.ForEach(static queue => queue.Eager.BeginTarget());

        // A packet for several strangers has only messages that all of them need. Each may therefore get more
        // in this round.
        unverifiedMembers |= areUnverified && _picked.Count == 1 ? _picked[0].SentBit : 0;
        int sent = rates.Send(_picked, neighbourPlace: 0, room, now);
        rates.Spend(sent, now);
        return sent > 0;
    }

    private void Pick(EagerRing ring, ulong unsent, bool areUnverified)
    {
        _picked.Clear();
        foreach (SwimMember member in ring.Members)
        {
            if ((member.SentBit & unsent) != 0 && member.IsUnverified == areUnverified)
            {
                _picked.Add(member);
            }
        }
    }
}

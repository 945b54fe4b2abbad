using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Swim;

/// <summary>
/// Sends new events and queries in a small cluster, each only to the members that this node must send to
/// first (<see cref="EagerRing.DutyAfter"/>). Members with the same duties get the same packets. Repetitions
/// follow in <see cref="EagerSender"/>, in case a packet is lost.
/// </summary>
internal sealed class FirstSender(
    SwimContext node, Audience audience, GossipRates rates, List<GossipQueue> queues)
    : SwimPart(node)
{
    // Messages that are queued within this time share packets.
    private static readonly TimeSpan RoundInterval = TimeSpan.FromMilliseconds(1);

    // The longest pause, in gossip intervals.
    private const int PauseMax = 2;

    private readonly List<Member> _picked = [];
    private Instant _nextAt;

    // Until then the members that lack messages cannot accept any, unless Audience.ReadyVersion has changed.
    private Instant _pauseEnd;
    private long _pauseVersion;

    public override Instant Deadline
    {
        get
        {
            bool isWaiting = false;
            foreach (GossipQueue queue in queues)
            {
                isWaiting |= !queue.IsEmpty && queue.Eager.HasOwed;
            }

            bool isPause = _pauseVersion == audience.ReadyVersion;
            return !isWaiting || audience.FirstTick == Instant.Never ? Instant.Never
                : isPause ? Instant.Max(_nextAt, _pauseEnd) : _nextAt;
        }
    }

    public override void Advance(Instant now)
    {
        long start = Node.Metrics.Start();
        _nextAt = now + RoundInterval;
        EagerRing ring = audience.Ring;
        EagerRound round = audience.RoundAt(now, now, ulong.MaxValue, audience.EagerTransmitLimit);
        foreach (GossipQueue queue in queues)
        {
            queue.Eager.BeginRound(round, isFirst: true);
        }

        // No stranger gets more than its first packets in a round.
        ulong ready = rates.FindReady(ring, now, out ulong awaited);
        ulong strangers = 0;
        while (FirstOwed(ready & ~strangers) is not 0 and ulong owed
            && TrySend(ring, owed, now, ref strangers))
        {
            ready = rates.FindReady(ring, now, out awaited);
        }

        // A member is free only after the instant that its rate allows.
        Instant latest = now + (Node.Options.GossipInterval * PauseMax);
        _pauseEnd = FirstOwed(ready) != 0 ? default
            : rates.FirstFree(ring.Members, latest, now + TimeSpan.FromTicks(-1));
        foreach (GossipQueue queue in queues)
        {
            queue.Eager.EndRound(ring.Others, awaited);
        }

        _pauseVersion = audience.ReadyVersion;
        Node.Metrics.Stop(Metric.GossipTime, start);
    }

    private ulong FirstOwed(ulong ready)
    {
        foreach (GossipQueue queue in queues)
        {
            if (queue.Eager.FirstOwed(ready) is not 0 and ulong owed)
            {
                return owed;
            }
        }

        return 0;
    }

    /// <param name="strangers">Receives the bit of a stranger that was sent something.</param>
    /// <returns>False if the node has used up its rate, or nothing was sent.</returns>
    private bool TrySend(EagerRing ring, ulong owed, Instant now, ref ulong strangers)
    {
        // Strangers have limits of their own, and get packets of their own.
        Pick(ring, owed, areStrangers: true);
        bool areStrangers = _picked.Count > 0;
        if (!areStrangers)
        {
            Pick(ring, owed, areStrangers: false);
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
        strangers |= areStrangers && _picked.Count == 1 ? _picked[0].SentBit : 0;
        int sent = rates.Send(_picked, neighbourPlace: 0, room, now);
        rates.Spend(sent, now);
        return sent > 0;
    }

    private void Pick(EagerRing ring, ulong owed, bool areStrangers)
    {
        _picked.Clear();
        foreach (Member member in ring.Members)
        {
            if ((member.SentBit & owed) != 0 && member.IsStranger == areStrangers)
            {
                _picked.Add(member);
            }
        }
    }
}

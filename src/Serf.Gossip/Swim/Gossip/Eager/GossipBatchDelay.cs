using System;
using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Swim.Gossip.Eager;

/// <summary>
/// How long news about members is gathered before the next packets. A single piece of news is sent at once.
/// The more packets the node has sent lately, the longer it waits, and the fuller the packets are: when a
/// whole cluster starts, each node would otherwise send hundreds of packets a second with one piece each.
/// </summary>
internal sealed class GossipBatchDelay(SwimContext node)
{
    // The long-term number of packets for each packet that the original sends. A small cluster may send more,
    // and forms a quarter faster as a result.
    private const double LargeClusterRateFactor = 2.5;
    private const double SmallRateFactor = 20;

    // The number of packets ahead of that rate at which the pauses are long enough to maintain the rate.
    private const double AheadMax = 12;

    // The packets sent so far fill that rate until then.
    private Instant _evenAt;

    private TimeSpan PacketTime => node.Options.GossipInterval / (Math.Max(1, node.Options.GossipNodes)
        * (node.Members.Count > MemberTable.SentBitCount ? LargeClusterRateFactor : SmallRateFactor));

    /// <summary>The node has more news to send than the rate allows in the long run.</summary>
    public bool IsBusy(Instant now) => (_evenAt - now) / PacketTime > AheadMax / 2;

    /// <summary>Some packets were sent in one round.</summary>
    /// <returns>The pause before the next round.</returns>
    public TimeSpan Count(long packetCount, Instant now)
    {
        TimeSpan packetTime = PacketTime;
        _evenAt = Instant.Max(_evenAt, now) + (packetTime * packetCount);

        // The pause grows quadratically, so that the repetitions of a single piece of news stay on schedule.
        double ahead = (_evenAt - now) / packetTime / AheadMax;
        TimeSpan delay = packetTime * node.Options.GossipNodes * (ahead * ahead);

        // All nodes of a small cluster may lag when it starts, and it has few packets to save.
        return node.Members.Count > MemberTable.SentBitCount ? delay + node.Lag.Pause(now) : delay;
    }

    /// <summary>The node was paused for this long. It does not make up for that time.</summary>
    public void Lose(TimeSpan time) => _evenAt += time;
}

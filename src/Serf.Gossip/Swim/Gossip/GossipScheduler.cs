using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Membership;

namespace Serf.Swim.Gossip;

/// <summary>
/// Sends gossip to members that are not eager, at the pace of the original
/// (<c>docs/protocol/membership.md#gossip-ticks</c>). After a pause the first message does not wait. Packets
/// for eager members are skipped. Otherwise the few remaining members would get all packets of a tick from
/// each node.
/// </summary>
internal sealed class GossipScheduler(
    SwimContext node, GossipPeerSet gossipPeers, OutgoingPacket packet, GossipQueue claims, List<GossipQueue> queues)
    : SwimPart(node)
{
    private readonly List<SwimMember> _targets = [];
    private Instant _nextAt = Instant.Never;
    private long _loggedDropCount;

    public override Instant Deadline
    {
        get
        {
            // A tick also drops the messages that were left when the last eager member was gone.
            foreach (GossipQueue queue in queues)
            {
                if (!queue.IsEmpty && (queue.Others.Count > 0 || (gossipPeers.HasOthers && !gossipPeers.HasEager)))
                {
                    return _nextAt;
                }
            }

            return Instant.Never;
        }
    }

    /// <returns>The first tick; <see cref="Instant.Never"/> if the options allow no gossip.</returns>
    public Instant Start(Instant now) => _nextAt = Node.Options.GossipNodes > 0
        ? Node.FirstTick(Node.Options.GossipInterval, now) : Instant.Never;

    public override void Advance(Instant now)
    {
        _nextAt = now + Node.Options.GossipInterval;
        Run(now);
        LogDropped(now);
    }

    public void Run(Instant now)
    {
        long start = Node.Metrics.Start();
        if (gossipPeers.HasOthers != gossipPeers.HasEager && (gossipPeers.HasLiveOthers || gossipPeers.HasLiveEager))
        {
            // Messages that waited for the first peer are in both lanes, and one of the lanes has no members.
            foreach (GossipQueue queue in queues)
            {
                queue.KeepLane(gossipPeers.HasEager);
            }
        }

        foreach (SwimMember target in Node.Sampler.Pick(_targets, Node.Options.GossipNodes, PickRule.Gossip, now))
        {
            packet.Begin(target);
            packet.Fill();
            if (packet.PartCount == 0)
            {
                break;
            }

            if (!target.IsEager)
            {
                packet.Send();
            }
        }

        Node.Metrics.Stop(Metric.GossipTime, start);
    }

    private void LogDropped(Instant now)
    {
        long dropped = claims.DroppedCount - _loggedDropCount;
        if (dropped > 0 && Node.ThrottledLog.Allows(now))
        {
            _loggedDropCount = claims.DroppedCount;
            Node.ThrottledLog.Write(
                LogLevel.Warn,
                $"memberlist: {dropped} messages about members were dropped: " +
                "too many, or too long for a packet");
        }
    }
}

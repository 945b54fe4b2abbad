using Serf.Cluster.Members;

namespace Serf.Cluster.Gossip;

/// <summary>The parts that send messages through the gossip layer.</summary>
internal sealed class GossipParts
{
    public GossipParts(NodeContext node, IMemberView members)
    {
        Peers = new PeerClient(node);
        LongEventSender longEvents = new(node, Peers, members);
        Broadcasts = new BroadcastQueues(node, members, longEvents);
        LongEvents = longEvents;
    }

    public PeerClient Peers { get; }

    public BroadcastQueues Broadcasts { get; }

    public NodePart LongEvents { get; }
}

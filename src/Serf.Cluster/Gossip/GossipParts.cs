using Serf.Cluster.Members;

namespace Serf.Cluster.Gossip;

/// <summary>The parts that send messages through the gossip layer.</summary>
internal sealed class GossipParts
{
    public GossipParts(NodeContext node, IMemberView members)
    {
        Peers = new PeerClient(node);
        LongEvents = new LongEventTree(node, Peers, members);
        Broadcasts = new BroadcastQueues(node, members, LongEvents);
    }

    public PeerClient Peers { get; }

    public BroadcastQueues Broadcasts { get; }

    public LongEventTree LongEvents { get; }
}

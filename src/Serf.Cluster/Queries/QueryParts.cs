using System;
using Serf.Cluster.Delivery;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Queries;

/// <summary>The parts that send, receive and answer queries.</summary>
internal sealed class QueryParts
{
    /// <param name="shutDown">Runs when this node has lost a name conflict.</param>
    public QueryParts(
        NodeContext node, ClusterMemberTable members, GossipParts gossip, EventDispatcher dispatcher,
        Action<Instant> shutDown)
    {
        Collector = new QueryResponseCollector(node, members);
        Responder = new QueryResponder(node, members, Collector, gossip.Peers);
        Receiver = new QueryReceiver(node, Clock, Responder, new InternalQueries(node, members, Responder), dispatcher);
        Sender = new QuerySender(node, Clock, members, Collector, Receiver, gossip.Broadcasts);
        NameConflicts = new NameConflictResolver(node, members, Sender, gossip.Peers, shutDown);
    }

    public LamportClock Clock { get; } = new();

    public QuerySender Sender { get; }

    public QueryResponseCollector Collector { get; }

    public QueryReceiver Receiver { get; }

    public QueryResponder Responder { get; }

    public NameConflictResolver NameConflicts { get; }

    /// <summary>The parts with timers.</summary>
    public NodePart[] Parts => [Collector, Responder];
}

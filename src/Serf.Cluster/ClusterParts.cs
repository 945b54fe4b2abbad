using Serf.Cluster.Delivery;
using Serf.Cluster.Events;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store;

namespace Serf.Cluster;

/// <summary>The parts of the centre from which an extension builds its own.</summary>
/// <param name="Store">Null for none. Read it only before the start, because the disk thread then owns it.</param>
internal sealed record ClusterParts(
    NodeContext Context, IMemberView Members, MembershipParts Membership, PeerClient Peers, UserEventState EventState,
    UserEventParts Events, EventDispatcher Dispatcher, EventStore? Store);

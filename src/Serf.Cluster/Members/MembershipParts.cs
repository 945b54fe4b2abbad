using Serf.Cluster.Delivery;
using Serf.Cluster.Gossip;
using Serf.Primitives;

namespace Serf.Cluster.Members;

/// <summary>The parts that keep the table of members up to date, and remember nodes that are not in it.</summary>
internal sealed class MembershipParts
{
    /// <param name="clock">The clock of intents.</param>
    public MembershipParts(
        NodeContext node, ClusterMemberTable members, LamportClock clock, UserEventState eventState,
        GossipParts gossip, EventDispatcher dispatcher)
    {
        RecentMemberChanges changes = new(node);
        JoinSync joinSync = new(node, members, changes, eventState, VerifyLeave);
        Absent = new AbsentMembers(node, members);
        Persisted = new PersistedMembers(node, members, Absent, clock, eventState);
        Tracker = new MembershipTracker(
            node, members, Absent, changes, dispatcher, gossip.Broadcasts, eventState, joinSync);
        Intents = new IntentTracker(node, clock, members, Absent, changes, Tracker, gossip.Broadcasts, Persisted);
        State = new MemberStateExchange(node, clock, members, Absent, Intents);
        AddressChanges = new AddressChangeDetector(node, gossip.Peers);
        JoinSync = joinSync;
    }

    public MembershipTracker Tracker { get; }

    public IntentTracker Intents { get; }

    public MemberStateExchange State { get; }

    public AbsentMembers Absent { get; }

    public PersistedMembers Persisted { get; }

    public AddressChangeDetector AddressChanges { get; }

    public NodePart JoinSync { get; }

    public void Start(Instant now)
    {
        Absent.Start(now);
        Tracker.Start(now);
        Intents.Start(now);
    }

    private void VerifyLeave(ClusterMember member) => Intents.VerifyLeave(member);
}

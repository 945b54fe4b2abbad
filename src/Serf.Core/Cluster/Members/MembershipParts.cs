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
        Lost = new LostPeers(members);
        Removals removals = new(node);
        Persisted = new PersistedMembers(node, members, EarlyIntents, removals, clock, eventState);
        Tracker = new MembershipTracker(
            node, members, EarlyIntents, Lost, removals, changes, dispatcher, gossip.Broadcasts, eventState,
            joinSync);
        Intents = new IntentTracker(
            node, clock, members, EarlyIntents, Lost, removals, changes, Tracker, gossip.Broadcasts, Persisted);
        AddressChanges = new AddressChangeDetector(node, gossip.Peers);
        JoinSync = joinSync;
    }

    public MembershipTracker Tracker { get; }

    public IntentTracker Intents { get; }

    public RecentIntents EarlyIntents { get; } = new(Limits.RecentIntentCountMax);

    public LostPeers Lost { get; }

    public PersistedMembers Persisted { get; }

    public AddressChangeDetector AddressChanges { get; }

    public NodePart JoinSync { get; }

    public void Start(Instant now)
    {
        Tracker.Start(now);
        Intents.Start(now);
    }

    private void VerifyLeave(ClusterMember member) => Intents.VerifyLeave(member);
}

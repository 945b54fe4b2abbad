using Serf.Cluster.Events;
using Serf.Cluster.Members;

namespace Serf.Cluster.PushPull;

/// <summary>The parts that write this node's state for a state exchange, and merge a peer's events.</summary>
internal sealed class PushPullParts
{
    public PushPullParts(
        NodeContext node, UserEventState eventState, ClusterMemberTable members, MembershipParts membership,
        UserEventParts events, LamportClock queryClock)
    {
        Replay = new EventReplay(
            node, eventState, events.Processor, events.Early, events.Gaps, members, membership.Absent.Lost,
            events.Stored);
        Exchange = new SerfDeltaExchange(node, eventState, members, membership.State, Replay, queryClock);
    }

    public EventReplay Replay { get; }

    public SerfDeltaExchange Exchange { get; }
}

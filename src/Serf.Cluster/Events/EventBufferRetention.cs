using System;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Cluster.Events;

/// <summary>
/// Decides how long whole events are kept beyond the times that peers accept. Older events are only ever sent
/// to a member that returns after failing or leaving, or that asks for missed events. While no member could
/// need them, hashes replace them, so that a steady stream of events uses a constant amount of memory.
/// </summary>
internal sealed class EventBufferRetention(
    NodeContext node, UserEventState eventState, IMemberView members, LostPeers lost)
    : NodePart(node)
{
    // Probe intervals until some member suspects a node that has fallen silent.
    private const int ProbesUntilSuspicion = 15;

    private ulong _lastClockTime;
    private bool _areEventsWanted;

    /// <summary>A node is missing events, so keep all whole events for one more period.</summary>
    public void Postpone() => _areEventsWanted = true;

    /// <summary>Call this when the event clock may have moved.</summary>
    public void Schedule(Instant now)
    {
        if (DueAt == Instant.Never && eventState.PeerFloor > eventState.Buffer.WholeFrom)
        {
            _lastClockTime = eventState.Clock.Time;
            DueAt = now + (ProbesUntilSuspicion * Node.Swim.Options.ProbeInterval);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (!_areEventsWanted && !IsMemberMissing())
        {
            eventState.Buffer.Shrink(Math.Min(_lastClockTime, eventState.PeerFloor));
        }

        _areEventsWanted = false;
        Schedule(now);
    }

    private bool IsMemberMissing()
    {
        if (members.Failed.Count > 0 || members.Left.Count > 0 || lost.Count > 0)
        {
            return true;
        }

        foreach (SwimMember member in Node.Swim.Members)
        {
            if (member.State == MemberState.Suspect)
            {
                return true;
            }
        }

        return false;
    }
}

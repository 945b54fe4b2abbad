using System;
using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Swim.FailureDetection;

/// <summary>
/// Probes the next member of a ring, in addition to the members that <see cref="ProbeScheduler"/> draws. All
/// nodes see the members as the same ring, ordered by a hash of their names. Each member is therefore probed
/// in every <c>ProbeInterval</c>.
/// </summary>
internal sealed class SuccessorProbe(SwimContext node, Prober probes) : IProbeOwner
{
    // Members that run another program do not watch anybody. The member before them in the ring watches up to
    // this many members.
    private const int OtherCountMax = 4;

    private readonly Predicate<SwimMember> _isInRing =
        member => !member.IsGone || ReferenceEquals(member, node.Self);

    bool IProbeOwner.IsExtra => true;

    public void Begin(Instant now)
    {
        // A single other member is probed each time anyway.
        if (node.Options.WatchesNeighbour && node.Members.AliveCount > 2)
        {
            BeginAfter(node.Self, now);
        }
    }

    void IProbeOwner.Ended(Probe probe, ProbeEnd end, Instant now)
    {
        // The members after a dead member have lost their watcher.
        if (end == ProbeEnd.Refused && node.Members.Find(probe.Name.Span) is { } member)
        {
            BeginAfter(member, now);
        }
    }

    // Suspects have their own time limit, and cannot watch anybody. The next member is probed even as a
    // suspect: if it was cut off while the suspicion spread, the ping tells it in time to refute.
    private void BeginAfter(SwimMember start, Instant now)
    {
        SwimMember? member = start;
        bool isNext = ReferenceEquals(start, node.Self);
        for (int count = 0; count < OtherCountMax; count += member.State == MemberState.Alive ? 1 : 0)
        {
            member = node.Sampler.NextOfRing(member.RingPosition, _isInRing);
            if (member is null || ReferenceEquals(member, node.Self) || !probes.HasRoom)
            {
                return;
            }

            bool isAlive = member.State == MemberState.Alive;
            bool isUnderWay = probes.IsUnderWay(member, this);
            if (!isUnderWay && (isAlive || isNext))
            {
                probes.Begin(this, member, now);
            }

            if (isAlive && (isUnderWay || member.IsEager))
            {
                return;
            }

            isNext = false;
        }
    }
}

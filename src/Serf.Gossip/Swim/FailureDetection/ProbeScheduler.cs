using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Swim.FailureDetection;

/// <summary>
/// Begins to probe a member every <c>ProbeInterval</c>, or when the previous probe has ended, if that takes
/// longer (<c>docs/protocol/membership.md#probing</c>).
/// </summary>
internal sealed class ProbeScheduler(SwimContext node, Prober probes, SuccessorProbe successorProbe)
    : SwimPart(node), IProbeOwner
{
    private Instant _nextAt = Instant.Never;
    private int _nextIndex;
    private bool _isUnderWay;
    private bool _isNextWaiting;

    public override Instant Deadline => _nextAt;

    public void Start(Instant now) => _nextAt = Node.FirstTick(Node.Options.ProbeInterval, now);

    public override void Advance(Instant now)
    {
        Instant next = _nextAt + Node.Options.ProbeInterval;
        _nextAt = next > now ? next : now + Node.Options.ProbeInterval;
        BeginNext(now, skipsRefusing: false);
        successorProbe.Begin(now);
    }

    // The next probe waits for its tick, unless that has passed. A refusal has cost no time, but
    // members that all refuse must not be probed in a tight loop.
    void IProbeOwner.Ended(Probe probe, ProbeEnd end, Instant now)
    {
        _isUnderWay = false;
        if (_isNextWaiting || end == ProbeEnd.Refused)
        {
            BeginNext(now, skipsRefusing: end == ProbeEnd.Refused);
        }
    }

    private void BeginNext(Instant now, bool skipsRefusing)
    {
        _isNextWaiting = _isUnderWay;
        if (!_isUnderWay && NextTarget(now, skipsRefusing) is { } target)
        {
            _isUnderWay = true;
            probes.Begin(this, target, now);
        }
    }

    // Members are probed in the order of their list. It is shuffled after each pass.
    private SwimMember? NextTarget(Instant now, bool skipsRefusing)
    {
        for (int skipped = 0; skipped < Node.Members.Count; skipped++)
        {
            if (_nextIndex >= Node.Members.Count)
            {
                Node.Members.Reap(Node.Self, Node.Options.GossipToTheDeadTime, now);
                Node.Members.Shuffle(ref Node.Random);
                _nextIndex = 0;
                continue;
            }

            SwimMember member = Node.Members[_nextIndex++];
            if (!ReferenceEquals(member, Node.Self) && !member.IsGone
                && !(skipsRefusing && member.IsRefusing(now)))
            {
                return member;
            }
        }

        return null;
    }
}

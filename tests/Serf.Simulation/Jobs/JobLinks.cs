using System;
using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Simulation.Jobs;

/// <summary>
/// Watches which living nodes have given each other up, and why. A cut or a frozen node alone is no rift: it must lead
/// to a verdict, or last as long as the work queue waits for a silent member.
/// </summary>
internal sealed class JobLinks(SimWorld world)
{
    /// <summary>Between two calls of <see cref="Look()"/>.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    // A claim lasts a second.
    private static readonly TimeSpan _claimTime = TimeSpan.FromSeconds(1) + Interval;

    // A member counts as silent after ten seconds, and for five after the last question.
    private static readonly TimeSpan _silenceTime = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan _silenceMemory = TimeSpan.FromSeconds(5) + _claimTime;

    // A verdict follows its cause within this time.
    private static readonly TimeSpan _verdictTime = TimeSpan.FromSeconds(10);

    private readonly Link?[,] _links = new Link[world.Options.NodeCount, world.Options.NodeCount];

    /// <summary>A node takes a living one for failed.</summary>
    public void NoteVerdict(int judge, int judged)
    {
        Link link = Between(judge, judged);
        link.Cause ??= JobCoveragePoint.AgainAfterFalseVerdict;
        link.CauseUntil = world.Now + _verdictTime;
        link.ApartUntil = Instant.Max(link.ApartUntil, world.Now + _claimTime);
    }

    public void Look()
    {
        for (int first = 0; first < world.Hosts.Count; first++)
        {
            for (int second = 0; second < first; second++)
            {
                if (world.Hosts[first] is { } one && world.Hosts[second] is { } other)
                {
                    Look(one, other);
                }
            }
        }
    }

    /// <summary>One of the two does not count on the other, or did not a moment ago.</summary>
    public bool AreApart(int first, int second) => world.Now < Between(first, second).ApartUntil;

    /// <summary>Their link was cut, or one was frozen or taken for failed, at some time from this one on.</summary>
    public bool WereTroubled(int first, int second, Instant since) =>
        first != second && since + _verdictTime <= Between(first, second).CauseUntil + Interval;

    /// <returns>Null unless a fault has parted the two.</returns>
    public JobCoveragePoint? RiftOf(int first, int second) => AreApart(first, second) ? Between(first, second).Cause : null;

    private static bool Lists(SimHost host, SimHost other) =>
        host.Serf.Swim.Find(other.Name.Span) is { State: MemberState.Alive or MemberState.Suspect };

    // A partition can outlast its cut, because nodes that start meanwhile never learn of the other side. A node that
    // has met nobody is in no cluster, and must wait.
    private bool AreInSeparateClusters(SimHost one, SimHost other)
    {
        bool hasThird = false;
        foreach (SimHost? host in world.Hosts)
        {
            (bool first, bool second) =
                host is null || host == one || host == other ? default : (Lists(one, host), Lists(other, host));
            if (first && second)
            {
                return false;
            }

            hasThird |= first || second;
        }

        return hasThird && one.Serf.Swim.Members.Count > 1 && other.Serf.Swim.Members.Count > 1;
    }

    private Link Between(int first, int second) => _links[Math.Min(first, second), Math.Max(first, second)] ??= new Link();

    private void Look(SimHost one, SimHost other)
    {
        Link link = Between(one.Slot, other.Slot);
        Instant now = world.Now;
        bool isCut = one.IsPaused || other.IsPaused || !world.Network.Passes(one, other) || !world.Network.Passes(other, one);
        bool areStrangers = !Lists(one, other) || !Lists(other, one);
        if (isCut || areStrangers)
        {
            // A short break in a cut does not end a member's silence if nobody asks it meanwhile.
            link.BadSince = now < link.BadAt + _silenceMemory ? link.BadSince : now;
            link.BadAt = now;
            TimeSpan memory = link.BadSince + _silenceTime <= now ? _silenceMemory : areStrangers ? _claimTime : default;
            link.ApartUntil = Instant.Max(link.ApartUntil, now + memory);
        }

        if (isCut || (areStrangers && AreInSeparateClusters(one, other)))
        {
            (link.Cause, link.CauseUntil) = (JobCoveragePoint.AgainAfterCut, now + _verdictTime);
        }
        else if (link.CauseUntil <= now && link.ApartUntil <= now)
        {
            link.Cause = null;
        }
    }

    private sealed class Link
    {
        public JobCoveragePoint? Cause { get; set; }

        public Instant CauseUntil { get; set; }

        public Instant ApartUntil { get; set; }

        public Instant BadSince { get; set; } = SimWorld.Origin;

        public Instant BadAt { get; set; }
    }
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Jobs;

/// <summary>
/// Records which running nodes have given each other up, and which fault of the simulator has caused that. A cut or a
/// frozen node alone is no rift: it must lead to a member event, or last as long as the work queue waits for a silent
/// member.
/// </summary>
/// <param name="agents">By slot; null where none runs.</param>
internal sealed class JobLinks(SimWorld world, JobLife?[] agents)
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

    // The manual's "first seconds" of a partition, and its minute of waiting.
    private static readonly TimeSpan _firstSeconds = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan _waitTime = TimeSpan.FromMinutes(1);

    // Members have told each other their handlers after this time.
    private static readonly TimeSpan _helloTime = TimeSpan.FromSeconds(3);

    private readonly Link?[,] _links = new Link[agents.Length, agents.Length];

    // The last agent of each slot, also after its end.
    private readonly JobLife?[] _last = new JobLife[agents.Length];

    /// <summary>A node takes a running one for failed.</summary>
    public void NoteVerdict(int judge, int judged)
    {
        Link link = Between(judge, judged);
        link.Cause ??= JobExcuses.AgainAfterFalseVerdict;
        link.CauseUntil = world.Now + _verdictTime;
        link.ApartUntil = Instant.Max(link.ApartUntil, world.Now + _claimTime);
    }

    public void Look()
    {
        List<JobLife> running = [.. agents.OfType<JobLife>()];
        int[] sides = SidesOf(running);
        for (int first = 0; first < running.Count; first++)
        {
            _last[running[first].Slot] = running[first];
            for (int second = 0; second < first; second++)
            {
                Look(running[first], running[second], isParted: sides[first] != sides[second]);
            }
        }
    }

    /// <summary>One of the two does not count on the other, or did not a moment ago.</summary>
    public bool AreApart(int first, int second) => world.Now < Between(first, second).ApartUntil;

    /// <summary>Their link was cut, or one was frozen or taken for failed, at some time from this one on.</summary>
    public bool WereTroubled(int first, int second, Instant since) =>
        first != second && since + _verdictTime <= Between(first, second).CauseUntil + Interval;

    /// <summary>From this time on, the two were members of one cluster, and nothing disturbed their link.</summary>
    public bool WereWhole(int first, int second, Instant since) =>
        Between(first, second).BadAt < since && !WereTroubled(first, second, since);

    /// <returns>Null unless a fault has parted the two.</returns>
    public Excuse? RiftOf(int first, int second) => AreApart(first, second) ? Between(first, second).Cause : null;

    /// <summary>
    /// Whether a node is on the smaller side of a partition whose first seconds are over, and whose minute is not. A
    /// node that has started or ended meanwhile counts for this side, because the others cannot be sure of it.
    /// </summary>
    /// <returns>When the partition began; null if the node need not wait.</returns>
    public Instant? WaitingSince(JobLife agent)
    {
        Instant noticedFrom = world.Now + -_firstSeconds;
        if (!agent.KeepsJobs || noticedFrom <= agent.FrozenUntil)
        {
            return null;
        }

        List<JobLife> away = [];
        List<JobLife> here = [];
        foreach (JobLife other in _last.OfType<JobLife>().Where(one => noticedFrom < one.EndedAt))
        {
            Instant parted = other == agent ? Instant.Never : Between(agent.Slot, other.Slot).PartedSince;
            bool isAway = parted < noticedFrom && world.Now < parted + _waitTime && other is { IsRunning: true, IsEnding: false }
                && Instant.Max(agent.StartedAt, other.StartedAt) < parted;
            (isAway ? away : here).Add(other);
        }

        if (away.Count == 0)
        {
            return null;
        }

        Instant since = away.Min(other => Between(agent.Slot, other.Slot).PartedSince);
        bool isSmaller = here.Count == away.Count
            ? away.Min(static one => one.Host.Name) < here.Min(static one => one.Host.Name)
            : here.Count < away.Count;
        return isSmaller && away.Exists(other => other.WorkerSince < since + -_helloTime) ? since : null;
    }

    /// <summary>
    /// The turn began before the first seconds of a partition were over, and that partition has cut its node off from
    /// one with which it had shared the job.
    /// </summary>
    public bool HasLostSharer(JobTurn turn) => turn.Job.Arrivals.Exists(news =>
    {
        Instant parted = Between(turn.Agent.Slot, news.Agent.Slot).PartedSince;
        return parted != Instant.Never && turn.Job.SentAt < parted && turn.GivenAt < parted + _firstSeconds;
    });

    // Nodes between which a path leads, in any direction, get the same number.
    private int[] SidesOf(List<JobLife> running)
    {
        int[] sides = [.. Enumerable.Range(0, running.Count)];
        for (int first = 0; first < running.Count; first++)
        {
            for (int second = 0; second < first; second++)
            {
                (SimHost one, SimHost other) = (running[first].Host, running[second].Host);
                if (sides[first] != sides[second] && (world.Network.Passes(one, other) || world.Network.Passes(other, one)))
                {
                    sides.AsSpan().Replace(sides[first], sides[second]);
                }
            }
        }

        return sides;
    }

    private Link Between(int first, int second) => _links[Math.Min(first, second), Math.Max(first, second)] ??= new Link();

    private void Look(JobLife first, JobLife second, bool isParted)
    {
        Link link = Between(first.Slot, second.Slot);
        (SimHost one, SimHost other, Instant now) = (first.Host, second.Host, world.Now);
        bool isFrozen = one.IsPaused || other.IsPaused;
        bool isCut = !world.Network.Passes(one, other) || !world.Network.Passes(other, one);
        bool areStrangers = !one.WasToldAlive(other.Name) || !other.WasToldAlive(one.Name);
        world.Report.Excuses.Count(JobExcuses.CutLinks, isCut && !link.IsCut ? 1 : 0);

        // Only a partition between members counts: a node cannot miss one that it has never met.
        if (!isParted)
        {
            link.PartedSince = Instant.Never;
        }
        else if (!link.IsParted && !areStrangers)
        {
            link.PartedSince = now;
        }

        (link.IsCut, link.IsParted) = (isCut, isParted);
        if (isCut || isFrozen || areStrangers)
        {
            // A short break in a cut does not end a member's silence if nobody asks it meanwhile.
            link.BadSince = now < link.BadAt + _silenceMemory ? link.BadSince : now;
            link.BadAt = now;
            TimeSpan memory = areStrangers ? _claimTime : default;
            link.ApartUntil = Instant.Max(link.ApartUntil, now + (link.BadSince + _silenceTime <= now ? _silenceMemory : memory));
        }

        if (isFrozen)
        {
            (link.Cause, link.CauseUntil) = (JobExcuses.AgainAfterFreeze, now + _verdictTime);
        }
        else if (isCut || (areStrangers && world.Network.Rejects(one, other, Rejected.Connections)))
        {
            (link.Cause, link.CauseUntil) = (isParted ? JobExcuses.AgainAfterCut : JobExcuses.AgainAfterBrokenLink, now + _verdictTime);
        }
        else if (link.CauseUntil <= now && link.ApartUntil <= now)
        {
            link.Cause = null;
        }
    }

    private sealed class Link
    {
        public bool IsCut { get; set; }

        /// <summary>No path leads from one to the other, or back.</summary>
        public bool IsParted { get; set; }

        public Instant PartedSince { get; set; } = Instant.Never;

        public Excuse? Cause { get; set; }

        public Instant CauseUntil { get; set; }

        public Instant ApartUntil { get; set; }

        public Instant BadSince { get; set; } = SimWorld.Origin;

        public Instant BadAt { get; set; }
    }
}

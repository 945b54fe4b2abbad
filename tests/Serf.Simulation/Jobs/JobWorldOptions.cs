using System;
using System.Globalization;
using Serf.Cluster;
using Serf.Swim;

namespace Serf.Simulation.Jobs;

/// <summary>The settings of a world of the work queue, beside those of its network. Rates are per second.</summary>
internal sealed record JobWorldOptions
{
    public const ulong FirstSeed = 3_000_000;
    public const ulong LastSeed = 3_999_999;

    /// <summary>The most packets that a gentle world loses.</summary>
    private const double GentleLossMax = 0.15;

    /// <summary>Nodes only join, leave and restart in order, and packets get lost. No job may run twice.</summary>
    public bool IsGentle { get; init; }

    /// <summary>The first nodes. They have stores, and the others join later.</summary>
    public required int FounderCount { get; init; }

    /// <summary>The founders and the late nodes. All further machines replace earlier ones.</summary>
    public required int OriginalCount { get; init; }

    /// <summary>By slot, for a <see cref="JobScript"/>; null to draw them.</summary>
    public JobRole[]? Roles { get; init; }

    /// <summary>No agent has a setting for its store.</summary>
    public bool HasDefaultStores { get; init; }

    /// <summary>No node has a handler when the first jobs are sent.</summary>
    public bool HasLateWorkers { get; init; }

    /// <summary>The machine on which all runs fail; -1 for none.</summary>
    public int BrokenSlot { get; init; } = -1;

    /// <summary>Probability that a job kills each agent that runs it.</summary>
    public double Poison { get; init; }

    public double FullDisks { get; init; }

    /// <summary>An operator retries a failed job.</summary>
    public double Retries { get; init; }

    public double Jobs { get; init; }

    /// <summary>The number of jobs that are sent at once, one time.</summary>
    public int Backlog { get; init; }

    /// <summary>Most runs take up to this time.</summary>
    public required TimeSpan RunTime { get; init; }

    /// <summary>Probability that a run takes some seconds.</summary>
    public double LongRuns { get; init; }

    /// <summary>Probability that a run fails.</summary>
    public double FailingRuns { get; init; }

    /// <summary>Two nodes send equal jobs at the same time.</summary>
    public double Twins { get; init; }

    public double Reloads { get; init; }

    /// <summary>All nodes restart at once, one time.</summary>
    public bool RestartsAll { get; init; }

    /// <summary>Probability that a job has a delay.</summary>
    public double Delays { get; init; }

    /// <summary>The first of the long pauses between retries, which most workers then have; 0 for none.</summary>
    public int BackoffSeconds { get; init; }

    /// <summary>One of so many jobs has a payload that travels as a file; 0 for none.</summary>
    public int LargeJobInterval { get; init; }

    /// <summary>A client sends a keyed job, cancels it, and sends it again.</summary>
    public double Moves { get; init; }

    /// <summary>One of a minority of the clocks jumps. Some of them are wrong from the start, and stay so.</summary>
    public double ClockJumps { get; init; }

    /// <returns>Null for the seed of another kind of world.</returns>
    public static SimOptions? Draw(SimRandom random, ulong seed)
    {
        if (seed is < FirstSeed or > LastSeed)
        {
            return null;
        }

        bool isGentle = random.Below(3) == 0;
        double rough = isGentle ? 0 : 1;
        int founderCount = (isGentle ? 3 : 2) + random.Below(3);
        int backlog = random.Below(40) == 0 ? 1200 + random.Below(1000) : random.Below(3) * random.Below(40);
        double latency = random.Between(0.0001, 0.002);
        int originalCount = founderCount + random.Below(4);

        // In half of the worlds, all machines are replaced: once, or twice if they are few.
        int generationCount = random.Below(2) == 0 ? 1 : originalCount <= 4 ? 2 + random.Below(2) : 2;
        return new SimOptions
        {
            NodeCount = originalCount * generationCount,
            Swim = SwimOptions.Lan with { Compression = false },
            Serf = new SerfOptions { HasSeeds = true },
            Chaos = TimeSpan.FromSeconds(random.Between(20, 45)),
            LatencyMin = TimeSpan.FromSeconds(latency),
            LatencyMax = TimeSpan.FromSeconds(latency + random.Between(0, 0.005)),
            IgnoresOld = random.Below(4) != 0,
            HasSnapshots = random.Below(2) == 0,
            NotesLag = true,
            Loss = random.Swarm(0.02, isGentle ? GentleLossMax : 0.3),
            Duplication = random.Swarm(0.01, 0.2),
            Reordering = random.Swarm(0.02, 0.3),
            Delay = random.Swarm(0.005, isGentle ? 0.02 : 0.1),
            Leaves = random.Swarm(0.1, 0.4) + (isGentle ? 0.1 : 0),
            OneWayCuts = rough * random.Swarm(0.05, 0.4),
            Partitions = rough * random.Swarm(0.04, 0.1),
            Pauses = rough * random.Swarm(0.05, 0.2),
            Crashes = rough * random.Swarm(0.1, 0.4),
            PowerFailures = random.Between(0, 1),
            Jobs = new JobWorldOptions
            {
                IsGentle = isGentle,
                FounderCount = founderCount,
                OriginalCount = originalCount,
                HasLateWorkers = random.Below(5) == 0,
                BrokenSlot = random.Below(4) == 0 ? random.Below(originalCount * generationCount) : -1,
                Poison = rough * random.Swarm(0.002, 0.01) / (backlog > 1000 ? 10 : 1),
                FullDisks = rough * random.Swarm(0.02, 0.1),
                Retries = random.Swarm(0.1, 1),
                Jobs = random.Between(0.5, 8),
                Backlog = backlog,
                RunTime = TimeSpan.FromMilliseconds(backlog > 1000 ? 2 << (2 * random.Below(3)) : 2 << (3 * random.Below(4))),
                LongRuns = backlog > 1000 ? 0.001 : random.Swarm(0.01, 0.05),
                FailingRuns = random.Swarm(0.02, backlog > 1000 ? 0.03 : 0.2),
                Twins = random.Swarm(0.2, 1),
                Reloads = random.Swarm(0.1, 0.5),
                RestartsAll = random.Below(5) == 0,
                Delays = random.Below(4) == 0 ? 0 : random.Between(0.05, 0.8),
                ClockJumps = random.Swarm(0.05, 0.5),

                // By the seed, so that the other settings of a world stay what they have been.
                HasDefaultStores = seed % 5 == 2,
                BackoffSeconds = seed % 3 == 0 ? 1 + (int)(seed / 3 % 40) : 0,
                Moves = seed % 5 < 2 ? 0.5 : 0,
                LargeJobInterval = backlog < 1000 && seed % 4 != 0 ? 2 + (int)(seed / 4 % 9) : 0,
            },
            SendsFail = random.Below(2) == 0,
        };
    }

    public string Describe(SimOptions world) => string.Create(
        CultureInfo.InvariantCulture,
        $"nodes={FounderCount}/{OriginalCount}/{world.NodeCount} gentle={IsGentle} chaos={world.Chaos.TotalSeconds:F1}s items={Jobs:F1} "
        + $"backlog={Backlog} run={RunTime.TotalMilliseconds}ms long={LongRuns:F3} failing={FailingRuns:F3} "
        + $"late-workers={HasLateWorkers} broken={BrokenSlot} poison={Poison:F4} full-disks={FullDisks:F3} retries={Retries:F2} "
        + $"twins={Twins:F3} reloads={Reloads:F3} restart-all={RestartsAll} loss={world.Loss:F3} "
        + $"delayed-items={Delays:F2} clock-jumps={ClockJumps:F2} backoff={BackoffSeconds}s large={LargeJobInterval} moves={Moves:F1} "
        + $"delay={world.Delay:F3} cuts={world.OneWayCuts:F3} partitions={world.Partitions:F3} "
        + $"pauses={world.Pauses:F3} crashes={world.Crashes:F3} leaves={world.Leaves:F3} "
        + $"snapshots={world.HasSnapshots} ignore-old={world.IgnoresOld} sends-fail={world.SendsFail} default-stores={HasDefaultStores}");
}

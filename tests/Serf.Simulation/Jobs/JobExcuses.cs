using Serf.Simulation.Reports;

namespace Serf.Simulation.Jobs;

/// <summary>
/// When a job may run twice, or not at all. Each limit is about three times the rate that job worlds show.
/// </summary>
internal static class JobExcuses
{
    public const string Jobs = "jobs";
    public const string FailedRuns = "failed runs of jobs";
    public const string GivenBackRuns = "runs that gave their job back";
    public const string Kills = "killed agents";
    public const string Ends = "ended agents";
    public const string Freezes = "frozen agents";
    public const string CutLinks = "cut links";

    private const string Manual = "docs/jobs.md";
    private const string Protocol = "docs/protocol/queue.md";
    private const string Crash =
        "a node crashes, or seems to: it freezes or loses its packets for several seconds | Other workers start its jobs again";

    private const string Survival =
        "An accepted job runs until it succeeds or fails permanently, as long as one node that has it survives.";

    /// <summary>Its run had failed, and its node gave it back before the next try.</summary>
    public static readonly Excuse AgainAfterFailedRun =
        new(nameof(AgainAfterFailedRun), Manual, "A failed job runs again up to `retries` times", FailedRuns, 1);

    public static readonly Excuse AgainAfterGivingBack =
        new(nameof(AgainAfterGivingBack), Protocol, "a client gives the job back | the job waits", GivenBackRuns, 1);

    /// <summary>The agent that ran it was killed.</summary>
    public static readonly Excuse AgainAfterDeath = new(nameof(AgainAfterDeath), Manual, Crash, Kills, 1);

    /// <summary>A frozen node made the nodes concerned give each other up.</summary>
    public static readonly Excuse AgainAfterFreeze = new(nameof(AgainAfterFreeze), Manual, Crash, Freezes, 0.3);

    /// <summary>An agent was frozen during its stop, and so its waits for runs and members have timed out.</summary>
    public static readonly Excuse UnfinishedAfterFreeze = new(nameof(UnfinishedAfterFreeze), Manual, Crash, Freezes, 0.03);

    /// <summary>It was done, its agent has ended, and no running node must have learned that.</summary>
    public static readonly Excuse AgainAsNobodyKnew = new(
        nameof(AgainAsNobodyKnew), Manual, "The jobs that it has finished alone run again if the others go on without it",
        Ends, 0.2);

    /// <summary>No path was left between the nodes concerned. See <see cref="JobLinks.WaitingSince"/> for the limit.</summary>
    public static readonly Excuse AgainAfterCut = new(
        nameof(AgainAfterCut), Manual, "Jobs that run on the smaller side in the first seconds can run twice", CutLinks, 0.2);

    /// <summary>Their link was cut in one direction, or they still reached each other through a third node.</summary>
    public static readonly Excuse AgainAfterBrokenLink = new(
        nameof(AgainAfterBrokenLink), Protocol, "if a member has not answered in time for 10 s, claims wait only 100 ms for it",
        CutLinks, 0.03);

    /// <summary>Lost packets made one of the nodes concerned take another for failed.</summary>
    public static readonly Excuse AgainAfterFalseVerdict = new(nameof(AgainAfterFalseVerdict), Manual, Crash, Jobs, 0.0001);

    public static readonly Excuse GivenUpAfterCrashes = new(
        nameof(GivenUpAfterCrashes), Manual, "when three agents have died while they held it, a job has *failed permanently*",
        Kills, 0.15);

    /// <summary>No machine that must have it on its disk runs any more.</summary>
    public static readonly Excuse UnrunWithItsMachines = new(nameof(UnrunWithItsMachines), Manual, Survival, Ends, 0.15);

    /// <inheritdoc cref="PayloadChecker.MayBeStranded"/>
    public static readonly Excuse UnrunWithItsPayload = new(
        nameof(UnrunWithItsPayload), Manual, "If all of them are down, a large job waits for them, and fails once you remove them",
        Ends, 0.015);

    /// <summary>Its sender keeps no jobs, for lack of a store, and no node that does has received it.</summary>
    public static readonly Excuse UnrunWithoutStore = new(
        nameof(UnrunWithoutStore), Manual, "an event that it sends before it knows the queue can be lost", Ends, 0.01);
}

using Serf.Simulation.Reports;

namespace Serf.Simulation.Verdicts;

/// <summary>
/// When a wait may fail in a calm cluster, although no run has failed. Each limit is at least twice the rate that full
/// worlds show.
/// </summary>
internal static class VerdictExcuses
{
    public const string CalmWaits = "waits in calm";

    /// <summary>Files or results were still crossing a thin link, or a worker was backing off.</summary>
    public static readonly Excuse WaitReachedItsLimit = new(
        nameof(WaitReachedItsLimit), "docs/event-handlers.md", "has a failed or unfinished handler | a failure",
        CalmWaits, 0.012);

    /// <summary>The command or its files have reached the node after its signature had expired.</summary>
    public static readonly Excuse CommandExpiredOnItsWay = new(
        nameof(CommandExpiredOnItsWay), "docs/protocol/run.md",
        "the time of signing differs from its clock by more than the signature's time limit", CalmWaits, 0.005);

    public static readonly Excuse EventsOutOfOrder = new(
        nameof(EventsOutOfOrder), "docs/protocol/commands.md",
        "ran two events with different payloads [out of order](#simultaneous-events) | a failure of both commands",
        CalmWaits, 0.005);
}

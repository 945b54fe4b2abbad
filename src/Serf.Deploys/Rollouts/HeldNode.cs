using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Primitives;

namespace Serf.Deploys.Rollouts;

/// <summary>A node whose run is over, and that has neither succeeded nor failed yet.</summary>
/// <param name="batch">The event of its run.</param>
internal sealed class HeldNode(string name, EventId batch, EventReport report)
{
    public string Name => name;

    public EventId Batch => batch;

    /// <summary>The node's report on the run.</summary>
    public EventReport Report { get; set; } = report;

    /// <summary>The start of its timeout.</summary>
    public Instant BegunAt { get; set; } = Instant.Never;

    /// <summary>Its success before the pause, if this is the check after that; otherwise null.</summary>
    public EventReport? Earlier { get; set; }

    /// <summary>The last line of a failed check that the user has seen.</summary>
    public string ShownLine { get; set; } = "";

    /// <summary>It was seen to leave since its run.</summary>
    public bool HasLeft { get; set; }

    /// <summary>When the client saw that the restart or the reboot has happened; null before.</summary>
    public Instant? ReturnedAt { get; set; }

    public bool IsCutOff { get; set; }

    /// <summary>Why it has not succeeded so far.</summary>
    public string Status { get; set; } = HealthWait.NotBack;

    /// <summary>That of the last failed check.</summary>
    public byte[] Output { get; set; } = [];

    /// <summary>The node has answered in the last round, and will give its own verdict at the timeout.</summary>
    public bool IsJudging { get; set; }

    /// <summary>Why a run has not succeeded, in a few words.</summary>
    /// <param name="report">Null for none.</param>
    public static string FailureOf(EventReport? report) => report switch
    {
        { State: RunState.Ended } when report.LastResults.Find(static one => !one.IsSuccess) is { } run => run.Failure,
        { State: RunState.Waiting } => "not finished",
        { State: RunState.Down } => "down",
        _ => "no answer",
    };

    /// <param name="detail">Empty for none.</param>
    public void Explain(string reason, string detail = "") =>
        Status = detail.Length > 0 ? $"{reason} ({detail})" : reason;
}

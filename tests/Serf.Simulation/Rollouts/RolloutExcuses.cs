using Serf.Simulation.Reports;

namespace Serf.Simulation.Rollouts;

/// <summary>When a rollout may break a promise. Each limit is at least twice the rate that full worlds show.</summary>
internal static class RolloutExcuses
{
    public const string Clients = "clients of rollouts";

    /// <summary>It was only cut off or restarting, so it was out of service, or has kept its version.</summary>
    public static readonly Excuse ShortLivedNodeNotCounted = new(
        nameof(ShortLivedNodeNotCounted), "docs/protocol/rollouts.md",
        "is ephemeral, and vanishes in its batch before it reports anything", Clients, 0.005);

    /// <summary>A cut, a freeze or a restart has come between the servers that are out of service, or their clients.</summary>
    public static readonly Excuse TurnUnreachable = new(
        nameof(TurnUnreachable), "docs/protocol/turns.md", "Those that cannot reach each other take no turns", Clients, 0.01);

    /// <summary>Without the batches of rollbacks and of <c>-overlap</c>, few enough servers are out of service.</summary>
    public static readonly Excuse TurnNotAwaited = new(
        nameof(TurnNotAwaited), "docs/protocol/turns.md",
        "Rollbacks, and those that never wait, add their batch to that of a rollout under way.", Clients, 0.02);

    /// <summary>A batch has begun after its client had ended, or after a newer one of its name had started.</summary>
    public static readonly Excuse BatchOutlivesTurn = new(
        nameof(BatchOutlivesTurn), "docs/protocol/turns.md",
        "The batch of a client that has ended, or is being displaced, counts only from its start.", Clients, 0.02);

    /// <summary>The disk of the client's agent was full, and no other node has confirmed the record.</summary>
    public static readonly Excuse RecordUnconfirmed = new(
        nameof(RecordUnconfirmed), "docs/protocol/kept.md",
        "Without any, the client exits with 1, although the version may yet be kept.", Clients, 0.002);

    /// <summary>A node has succeeded, begun a newer rollout, and then not answered the client's last question.</summary>
    public static readonly Excuse NewerRolloutUnseen = new(
        nameof(NewerRolloutUnseen), "docs/protocol/rollouts.md",
        "and then no longer answers, may begin a newer rollout unnoticed", Clients, 0.005);
}

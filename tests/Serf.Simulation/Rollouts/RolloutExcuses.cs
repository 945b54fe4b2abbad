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

    /// <summary>Nodes that had a version catch up beside each other, or beside a batch.</summary>
    public static readonly Excuse CatchUpsIgnoreBatch = new(
        nameof(CatchUpsIgnoreBatch), "docs/protocol/kept.md", "returning nodes do not catch up in batches", Clients, 0.01);

    /// <summary>A node has succeeded, begun a newer rollout, and then not answered the client's last question.</summary>
    public static readonly Excuse NewerRolloutUnseen = new(
        nameof(NewerRolloutUnseen), "docs/protocol/rollouts.md",
        "and then no longer answers, may begin a newer rollout unnoticed", Clients, 0.005);
}

namespace Serf.Deploys.Rollouts;

/// <summary>Why a rollout has ended before its last step.</summary>
internal enum StopReason : byte
{
    /// <summary>More nodes have failed than the user allows.</summary>
    TooManyFailures,

    /// <summary>The version has taken a batch of servers out of service, and has passed nowhere since.</summary>
    NoSuccessSinceFailure,

    /// <summary>An automatic rollback has found that a server in service fails its check too.</summary>
    Outage,

    /// <summary>Too many nodes could not fetch the files.</summary>
    FilesMissing,

    /// <summary>The command of <c>-before</c> has failed, or its result is unknown.</summary>
    BeforeFailed,

    /// <summary>Nodes without a result fill the batch.</summary>
    BatchFull,

    /// <summary>An event that has failed is not left for the nodes that are down.</summary>
    WithheldFromDown,

    /// <summary>The command of an older rollout has not ended in time.</summary>
    OlderCommandRuns,

    /// <summary>Somebody else has sent something to the same nodes.</summary>
    Conflict,

    /// <summary>The client's agent has not come back from its batch.</summary>
    AgentLost,

    /// <summary>The host could not finish a step, as after a signal.</summary>
    Abandoned,

    /// <summary>No node has succeeded, as <c>-expect=0</c> allows, so the version is not kept.</summary>
    NothingToKeep,

    /// <summary>A node has not confirmed the record or the deletion.</summary>
    Unconfirmed,
}

/// <param name="Explanation">For the user; null if the nodes' results or the host's own error say enough.</param>
internal sealed record RolloutStop(StopReason Reason, string? Explanation = null)
{
    /// <summary>For <see cref="StopReason.NoSuccessSinceFailure"/>: a lower <c>-expect</c> could help.</summary>
    public bool HasWayPast { get; init; }
}

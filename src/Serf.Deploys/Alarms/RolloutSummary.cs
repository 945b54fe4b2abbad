using System.Collections.Generic;
using Serf.Cluster;
using Serf.Deploys.Records;

namespace Serf.Deploys.Alarms;

/// <summary>The part of a node's answer to <see cref="RecordProbe.Summary"/> that is about rollouts.</summary>
/// <param name="Records">The most important first, because an answer has a limited size.</param>
/// <param name="NewSince">The node knows nothing of rollouts before this Lamport time.</param>
internal record RolloutSummary(List<RecordSummary> Records, ulong NewSince = 0)
{
    /// <summary>It may have run a rollout of which it has no record, as before an upgrade.</summary>
    public bool MayLackRecords { get; init; }

    /// <summary>The newest first.</summary>
    public List<FailedRollout> FailedRollouts { get; init; } = [];

    public List<PassedTrial> Trials { get; init; } = [];

    public List<BegunRollout> Begun { get; init; } = [];

    /// <inheritdoc cref="NodeContext.IsStopping"/>
    public bool IsStopping { get; init; }

    /// <summary>It has run for so long that it has had the time to catch up.</summary>
    public bool HasSettled { get; init; }
}

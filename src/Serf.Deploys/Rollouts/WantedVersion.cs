using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys.Kept;

namespace Serf.Deploys.Rollouts;

/// <summary>A version that a client is about to roll out.</summary>
/// <param name="Payload">That of an event, or the command of a deploy; null for none.</param>
/// <param name="Target">The filters, the files, and the options of a deploy's command.</param>
internal sealed record WantedVersion(byte[]? Payload, EventTarget Target, KeptDetails Details)
{
    /// <summary>The command of <c>-before</c>; empty for none. It is no part of the version.</summary>
    public string Before { get; init; } = "";

    /// <summary>The cluster has this version, and its files.</summary>
    public bool IsRemembered { get; init; }

    /// <summary>For a rollback: the version's own details, whatever the flags make of this rollout's.</summary>
    public KeptDetails? Restored { get; init; }

    /// <inheritdoc cref="RolloutOptions.IsWayBack"/>
    public bool IsWayBack { get; init; }

    /// <summary>The version before, if the client signs the kept one again and takes that over too.</summary>
    public RememberedVersion? AlsoSigns { get; init; }
}

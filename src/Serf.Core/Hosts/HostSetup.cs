using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Signing;
using Serf.Cluster.Snapshot;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Once;
using Serf.Swim;

namespace Serf.Hosts;

/// <summary>What a <see cref="NodeHost"/> builds its node from.</summary>
/// <param name="Network">Also has the log and the metrics of the host.</param>
internal sealed record HostSetup(SerfOptions Serf, SwimOptions Swim, ISwimEffects Network)
{
    /// <summary>Null for a random one.</summary>
    public ulong? Seed { get; init; }

    public SnapshotLog? Snapshot { get; init; }

    public (EventStore Store, IStoreRunner Runner)? Store { get; init; }

    public VoteStore? Votes { get; init; }

    /// <inheritdoc cref="ISerfEffects.Gate"/>
    public SignatureGate? Gate { get; init; }

    /// <inheritdoc cref="ISerfEffects.FileHost"/>
    public IFileHost? Files { get; init; }
}

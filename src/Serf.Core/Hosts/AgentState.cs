using Serf.Cluster.Handlers;
using Serf.Cluster.Persistence;
using Serf.Cluster.Results.Failed;
using Serf.Deploys.Kept;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>What an agent keeps beside its event store, and the parts that need the store.</summary>
/// <param name="Directory">Has the table of kept events, and the members that handlers know.</param>
/// <param name="Disk">Writes those files.</param>
/// <param name="Tags">Shows the node's versions.</param>
internal sealed record AgentState(IStateDirectory Directory, DiskRunner Disk, IKeptHost Tags)
{
    /// <inheritdoc cref="KeptEvents.Cluster"/>
    public ByteString Cluster { get; init; }

    /// <summary>For the list of failed events. Null if the host has only one thread.</summary>
    public IExclusion? Exclusion { get; init; }

    /// <summary>For the records of rollouts. Null if the host starts no commands.</summary>
    public (IStateDirectory Directory, string BootId)? Records { get; init; }

    /// <summary>Null if clients cannot be handlers.</summary>
    public (ClientRuns Jobs, ApplicationRuns Events, IApplicationCheckpoints Checkpoints)? Clients { get; init; }
}

using System.Collections.Generic;
using Serf.Cluster.Members;

namespace Serf.Deploys.Rollouts;

/// <summary>The members that get one event together.</summary>
internal sealed class PlannedBatch
{
    public List<RpcMember> Members { get; } = [];

    /// <summary>Members that are down do not count toward the batch size.</summary>
    public int AliveCount { get; set; }

    /// <summary>The bytes that the members take in a message.</summary>
    public int Size { get; set; }

    /// <summary>It has fewer members than it may, because their names fill a message.</summary>
    public bool IsCut { get; set; }
}

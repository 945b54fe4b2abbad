using System.Collections.Generic;
using Serf.Deploys.Alarms;
using Serf.Once;

namespace Serf.Cluster.Health;

/// <summary>What one node can tell without asking another, for its own metrics.</summary>
internal sealed record OwnAlarms
{
    public OwnRollouts Rollouts { get; init; } = new();

    public List<OnceEnd> OnceEnds { get; init; } = [];

    public List<OnceJob> OnceJobs { get; init; } = [];

    /// <summary>These are whole, because each node has the jobs of all.</summary>
    public List<Alarm> Queues { get; init; } = [];
}

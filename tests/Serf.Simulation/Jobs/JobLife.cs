using Serf.Primitives;
using Serf.Simulation.Nodes;

namespace Serf.Simulation.Jobs;

/// <summary>What the simulator has done to one agent, from its start to its end.</summary>
internal sealed class JobLife(SimHost host, bool hasStore, Instant startedAt)
{
    public SimHost Host { get; } = host;

    public int Slot => Host.Slot;

    /// <summary>It writes its job table to its disk.</summary>
    public bool KeepsJobs { get; } = hasStore;

    public Instant StartedAt { get; } = startedAt;

    /// <summary>Since when it has had a <c>one:</c> handler without a break.</summary>
    public Instant WorkerSince { get; set; } = Instant.Never;

    /// <summary>It has got its signal.</summary>
    public bool IsEnding { get; set; }

    public Instant EndedAt { get; set; } = Instant.Never;

    public bool IsKilled { get; set; }

    /// <summary>The end of its last freeze.</summary>
    public Instant FrozenUntil { get; set; } = Instant.LongAgo;

    public bool IsRunning => EndedAt == Instant.Never;

    public override string ToString() => Host.ToString();
}

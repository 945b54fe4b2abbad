using System;
using Serf.Cluster;

namespace Serf.Simulation.Agents;

/// <summary>Clients of one feature, and the programs that its handlers run. It brings its own checker.</summary>
internal abstract class Workload : AgentObserver
{
    protected Workload(SimCluster cluster)
    {
        Cluster = cluster;
        cluster.Observers.Add(this);
    }

    public SimCluster Cluster { get; }

    /// <summary>Is told of each event that an agent has accepted from <see cref="SendAny"/>; null for nobody.</summary>
    public Action<SimAgent, ISentEvent, EventId>? Accepted { get; set; }

    protected SimRandom Random => Cluster.Random;

    /// <summary>Draws the settings that a new machine needs for this workload.</summary>
    public abstract void Equip(Machine machine);

    /// <summary>Keeps the clients busy until the chaos ends.</summary>
    /// <param name="pace">Multiplies its usual rates.</param>
    public abstract void Begin(double pace = 1);

    /// <summary>A client makes one random request.</summary>
    public abstract void SendAny(SimAgent agent);

    /// <returns>Null if all work is done that a calm cluster must do, or else some of the rest.</returns>
    public abstract string? Unfinished();

    /// <summary>Makes the last checks, in a calm cluster without work.</summary>
    /// <returns>Null, or what went wrong.</returns>
    public virtual string? Examine() => null;
}

using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;
using Serf.Swim;

namespace Serf.Simulation.Jobs;

/// <summary>What a machine of a <see cref="JobScript"/> is.</summary>
internal enum JobRole
{
    /// <summary>It runs one job at a time, and gives it up at its first failure.</summary>
    Worker,
    Store,
    WithoutStore,

    /// <summary>It has a store, but shows no release, as if its tags left no room. So it shares no work.</summary>
    WithoutRelease,
}

/// <summary>
/// A <see cref="JobWorld"/> in which nothing happens by itself: a test starts the agents and causes the faults, and the
/// checkers watch as usual. Machines are named by their slots, and times are in seconds.
/// </summary>
internal sealed class JobScript
{
    private readonly JobWorld _jobs;

    /// <param name="hasLateWorkers">The workers get their handlers only in <see cref="Finish"/>.</param>
    public JobScript(JobRole[] roles, bool hasLateWorkers = false)
    {
        World = new SimWorld(seed: 1, new SimOptions
        {
            NodeCount = roles.Length,
            Swim = SwimOptions.Lan with { Compression = false },
            Serf = new SerfOptions { HasSeeds = true },
            Chaos = TimeSpan.Zero,
            IgnoresOld = true,
            LatencyMin = TimeSpan.FromMilliseconds(0.2),
            LatencyMax = TimeSpan.FromMilliseconds(1),
        });
        World.Log = (host, level, text) => Log.Add($"{(World.Now - SimWorld.Origin).TotalSeconds:F4} {host} [{level}] {text}");
        _jobs = new JobWorld(World, new JobWorldOptions
        {
            Roles = roles,
            FounderCount = roles.Length,
            OriginalCount = roles.Length,
            HasLateWorkers = hasLateWorkers,
            RunTime = TimeSpan.FromMilliseconds(10),
        });
    }

    public SimWorld World { get; }

    public List<string> Log { get; } = [];

    public JobRecorder Record => _jobs.Jobs.Record;

    public List<AgentObserver> Observers => _jobs.Cluster.Observers;

    public Machine Machine(int slot) => _jobs.Cluster.Machines[slot];

    public SimAgent Agent(int slot) => Machine(slot).Agent!;

    public SimHost Host(int slot) => Agent(slot).Host;

    /// <summary>Starts the first machines, and lets them settle.</summary>
    public JobScript Found(int count)
    {
        for (int slot = 0; slot < count; slot++)
        {
            Start(slot);
            Run(0.1);
        }

        Run(8);
        return this;
    }

    /// <param name="joins">False to wait for <see cref="Join"/>.</param>
    public void Start(int slot, bool joins = true) => _jobs.Start(Machine(slot), isLoner: !joins);

    /// <summary>Starts a machine whose configuration has no join address.</summary>
    public void StartAlone(int slot) => _jobs.Start(Machine(slot), isLoner: true, mayWorkAlone: true);

    public void Join(int slot) => _jobs.Join(Agent(slot));

    /// <inheritdoc cref="JobRecorder.Send"/>
    public SimJob Send(int slot, SimJob? twin = null) => _jobs.Jobs.Send(Agent(slot), TimeSpan.Zero, twin);

    public SimJob Send(int slot, TimeSpan delay) => _jobs.Jobs.Send(Agent(slot), delay);

    public void Retry(int slot) => _jobs.RetryOne(Agent(slot));

    public void CallOnce(int slot) => _jobs.CallOnce(Agent(slot));

    /// <summary>Cuts both directions between these machines and all others.</summary>
    public void Isolate(double seconds, params int[] slots)
    {
        _jobs.Cluster.Isolate(slots, seconds);
        Record.Links.Look();
    }

    public void Run(double seconds) => World.RunUntil(World.Now + TimeSpan.FromSeconds(seconds));

    /// <summary>Stops right after the step of the world that brings a situation about.</summary>
    /// <exception cref="SimFailureException">It has not occurred within a minute.</exception>
    public void RunUntil(Func<bool> hasOccurred)
    {
        for (Instant end = World.Now + TimeSpan.FromMinutes(1); !hasOccurred(); World.Step())
        {
            if (World.Now > end)
            {
                throw new SimFailureException("the situation of the script has not occurred");
            }
        }
    }

    /// <summary>Ends all faults, and waits until all jobs have ended.</summary>
    /// <returns>Null, or what went wrong.</returns>
    public string? Finish() => _jobs.Finish();
}

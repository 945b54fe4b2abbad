using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Simulation.Handlers;

namespace Serf.Simulation.Jobs;

/// <summary>The files, processes and configuration of one node, through all lives of its agent.</summary>
internal sealed class JobMachine
{
    private static readonly ProgramRelease[] _earlier = [Releases.V1_1, Releases.V1_12, Releases.V1_18];

    // How often the command of each handler was edited.
    private readonly int[] _versions;

    private readonly int _concurrency;

    public JobMachine(SimWorld world, int slot, JobWorldOptions options)
    {
        SimRandom random = world.Random;
        Slot = slot;
        IsReplacement = slot >= options.OriginalCount;
        IsBroken = slot == options.BrokenSlot;
        AwaitsHandlers = options.HasLateWorkers;
        Snapshot = world.Options.HasSnapshots ? new SimDisk(world) : null;
        Processes = new SimProcesses(world);
        if (options.Roles?[slot] is { } role)
        {
            Release = role == JobRole.FirstRelease ? Releases.V1_1 : ProgramRelease.Current;
            Disk = role == JobRole.WithoutStore ? null : new JobDisk(random);
            (_versions, _concurrency) = (new int[role == JobRole.Worker ? 1 : 0], 1);
            Retries = new HandlerRetryPolicy(0, KeepsOrder: false, TimeSpan.Zero);
            return;
        }

        int kind = slot < options.FounderCount || IsReplacement ? random.Below(6) : random.Below(options.HasLateWorkers ? 9 : 10);
        Release = kind == 9 ? _earlier[random.Below(_earlier.Length)] : ProgramRelease.Current;
        Disk = kind == 8 || (!SharesWork && random.Below(2) == 0) ? null : new JobDisk(random);
        _versions = new int[kind == 8 || !SharesWork || (kind == 0 && slot > 0 && !IsReplacement) ? 0 : kind == 1 ? 2 : 1];
        _concurrency = random.Below(4) == 0 ? 2 : 1;
        Retries = new HandlerRetryPolicy(random.Below(3), KeepsOrder: random.Below(2) == 0, TimeSpan.Zero);
    }

    public int Slot { get; }

    /// <summary>Every write to it is synced.</summary>
    public byte[] VoteFile { get; set; } = [];

    /// <summary>It starts empty when an older machine is about to go.</summary>
    public bool IsReplacement { get; }

    /// <summary>It is being removed for good, with its disk.</summary>
    public bool IsRetired { get; set; }

    /// <summary>All its runs fail until the faults stop.</summary>
    public bool IsBroken { get; }

    /// <summary>No handler is configured yet.</summary>
    public bool AwaitsHandlers { get; set; }

    public ProgramRelease Release { get; }

    /// <summary>False for a release that does not know the work queue.</summary>
    public bool SharesWork => Release.IsAtLeast112;

    /// <summary>Null without an event store.</summary>
    public JobDisk? Disk { get; }

    public SimDisk? Snapshot { get; }

    public SimProcesses Processes { get; }

    public SimCheckpoints Checkpoints { get; } = new(static () => null, static () => false);

    public HandlerRetryPolicy Retries { get; }

    public bool HasHandlers => _versions.Length > 0;

    /// <summary>The first handler is not configured at present.</summary>
    public bool IsHandlerRemoved { get; set; }

    /// <summary>Null while the node is down.</summary>
    public JobAgent? Agent { get; set; }

    public int LifeCount { get; set; }

    public void EditHandler() => _versions[^1]++;

    public List<HandlerRule> Rules()
    {
        List<HandlerRule> rules = [];
        for (int index = IsHandlerRemoved ? 1 : 0; index < _versions.Length && !AwaitsHandlers; index++)
        {
            rules.AddRange(HandlerRule.Parse($"one:{SimJob.Name},concurrency:{_concurrency}=work{index} {_versions[index]}"));
        }

        return rules;
    }

    public override string ToString() => SimHost.NameOf(Slot).ToString();
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Jobs;

/// <summary>
/// The settings of one machine in a world of the work queue. Each change of its handlers is reloaded.
/// </summary>
internal sealed class JobSettings
{
    private readonly Machine _machine;

    // How often the command of each handler was edited.
    private readonly int[] _versions;

    private readonly int _concurrency;
    private readonly string _backoff;

    public JobSettings(Machine machine, JobWorldOptions options)
    {
        (_machine, machine.Concurrency) = (machine, 2);
        if (options.Roles?[machine.Slot] is { } role)
        {
            machine.AnnouncedRelease = role == JobRole.WithoutRelease ? default : ProgramRelease.Current;
            machine.Store = role == JobRole.WithoutStore ? null : machine.Store;
            machine.Retries = new HandlerRetryPolicy(0, KeepsOrder: false, TimeSpan.Zero);
            (_versions, _concurrency) = (new int[role == JobRole.Worker ? 1 : 0], 1);
        }
        else
        {
            _versions = new int[Draw(machine, options)];
            _concurrency = machine.Cluster.Random.Below(4) == 0 ? 2 : 1;
            machine.HasPersistentHandlers = machine.Slot % 3 == 1;
        }

        int seconds = machine.Slot % 4 == 3 ? 0 : options.BackoffSeconds;
        _backoff = seconds == 0 ? "" : $",backoff:{seconds}s-70s";
        AwaitsHandlers = options.HasLateWorkers;
    }

    public bool HasHandlers => _versions.Length > 0;

    /// <summary>No handler is configured yet.</summary>
    public bool AwaitsHandlers
    {
        get;
        set
        {
            field = value;
            Apply();
        }
    }

    /// <summary>The first handler is not configured at present.</summary>
    public bool IsHandlerRemoved
    {
        get;
        set
        {
            field = value;
            Apply();
        }
    }

    public void EditHandler()
    {
        _versions[^1]++;
        Apply();
    }

    /// <returns>The number of its handlers.</returns>
    private static int Draw(Machine machine, JobWorldOptions options)
    {
        SimRandom random = machine.Cluster.Random;
        bool isReplacement = machine.Slot >= options.OriginalCount;
        bool isLate = machine.Slot >= options.FounderCount && !isReplacement;
        int kind = random.Below(isLate ? 9 : 6);
        machine.Retries = new HandlerRetryPolicy(random.Below(3), KeepsOrder: random.Below(2) == 0, TimeSpan.Zero);

        // A sender without options has the default store, unless it has turned that off.
        machine.HasDefaultStore = kind == 8 || options.HasDefaultStores;
        machine.Store = kind == 8 && machine.Slot % 2 == 0 ? null : machine.Store;
        if (kind == 8 || (kind == 0 && machine.Slot > 0 && !isReplacement))
        {
            return 0;
        }

        return kind == 1 ? 2 : 1;
    }

    private void Apply()
    {
        List<string> handlers = [];
        for (int index = IsHandlerRemoved ? 1 : 0; index < _versions.Length && !AwaitsHandlers; index++)
        {
            handlers.Add($"one:{SimJob.Name},concurrency:{_concurrency}{_backoff}=work{index} {_versions[index]}");
        }

        if (!handlers.SequenceEqual(_machine.Handlers))
        {
            _machine.Handlers.Clear();
            _machine.Handlers.AddRange(handlers);
            _machine.Agent?.Reload();
        }
    }
}

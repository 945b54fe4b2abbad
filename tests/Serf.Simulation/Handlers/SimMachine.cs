using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Simulation.Checkers;
using Serf.Simulation.Events;

namespace Serf.Simulation.Handlers;

/// <summary>The files, processes and configuration of the handlers of one node, through all lives of its agent.</summary>
internal sealed class SimMachine
{
    public const string WorkerName = "prefetching";

    private const ulong Salt = 0x4A4D_1E25_4A4D_1E25;

    // By the first word of their commands. The last one must not be repeated.
    private static readonly string[] _names = ["all", "some", "once"];
    private static readonly string[] _filters = ["user", "user:deploy-1,user:deploy-2", "user,no-repeat"];

    private List<HandlerRule> _rules = [];
    private readonly int[] _versions = new int[_names.Length];

    // The option of a further, persistent handler; 0 if the machine has none.
    private readonly int _prefetch;
    private int _workerVersion;

    public SimMachine(SimWorld world, ulong seed, Func<string?> fault, Func<bool> syncFault)
    {
        Random = new SimRandom(seed ^ Salt);
        Processes = new SimProcesses(world);
        Checker = new HandlerChecker(world.Report.Excuses);
        Checkpoints = new SimCheckpoints(fault, FailsToSync) { Synced = key => Checker.Sync(NameOf(key.Command)) };
        Retries = new HandlerRetryPolicy(Random.Below(3), KeepsOrder: Random.Below(2) == 0, TimeSpan.Zero);
        _prefetch = Random.Below(2) == 0 ? 0 : 2 << Random.Below(5);
        PrefetchChecker = new PrefetchChecker(_prefetch, Retries);

        bool FailsToSync()
        {
            bool fails = syncFault();
            if (fails)
            {
                Checker.FailSync();
            }

            return fails;
        }
    }

    /// <summary>Apart from the world's, so that worlds without handlers stay as they were.</summary>
    public SimRandom Random { get; }

    public SimProcesses Processes { get; }

    public SimCheckpoints Checkpoints { get; }

    public HandlerChecker Checker { get; }

    public PrefetchChecker PrefetchChecker { get; }

    public HandlerRetryPolicy Retries { get; }

    public static string NameOf(string command) => command.Split(' ')[0];

    /// <summary>All handlers, one of them perhaps with an edited command.</summary>
    public IReadOnlyList<HandlerRule> DrawRules()
    {
        _versions[Random.Below(_names.Length)] += Random.Below(2);
        List<HandlerRule> rules = [];
        for (int index = 0; index < _names.Length; index++)
        {
            rules.AddRange(HandlerRule.Parse($"{_filters[index]}={_names[index]} {_versions[index]}"));
        }

        if (_prefetch > 0)
        {
            _workerVersion += Random.Below(2);
            rules.AddRange(HandlerRule.Parse(
                $"user,prefetch:{_prefetch},fatal:{SimWorker.FatalCode}={WorkerName} {_workerVersion}", isWorker: true));
        }

        _rules = rules;
        return rules;
    }

    public void Owe(UserEvent userEvent)
    {
        foreach (HandlerRule rule in _rules)
        {
            if (rule.Filter.Matches(userEvent))
            {
                Checker.Owe(NameOf(rule.Command), SimEvents.NumberOf(userEvent));
            }
        }
    }

    public void LosePower()
    {
        Processes.LosePower();
        Checkpoints.LosePower(() => Random.Below(2) == 0);
        Checker.LosePower();
        PrefetchChecker.LosePower();
    }
}

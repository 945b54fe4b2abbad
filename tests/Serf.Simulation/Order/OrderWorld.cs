using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Order;

/// <summary>
/// Members come and go, and clients send events and queries, while three machines run scripts for them: one with a single
/// process, one with several, and one without the setting. Times are in seconds.
/// </summary>
internal sealed class OrderWorld
{
    private const int MachineCount = 6;
    private const int ScriptedCount = 3;

    private static readonly string[] _names = ["deploy", "restart"];

    // Some commands stand twice, so that their place in the configuration depends on the event.
    private static readonly string[] _handlers =
    [
        "member-join=add", "member-leave,member-failed=remove", "member-join,member-failed=notify", "member-leave=notify",
        "member-join,user:restart=mixed", "user:deploy=app", "user:restart=app", "user=audit", "user:deploy=audit",
        "query=answer", "*=log",
    ];

    private readonly ulong _seed;
    private readonly SimCluster _cluster;
    private int _sentCount;

    public OrderWorld(ulong seed, SortedDictionary<string, int> sights, bool logs = false)
    {
        _seed = seed;
        _cluster = new SimCluster(SimCluster.NewWorld(seed, MachineCount, drawsFaults: false, logs))
        {
            Sights = sights,
            DefaultStores = new(seed),
        };
    }

    private SimRandom Random => _cluster.Random;

    private Machine Serial => _cluster.Machines[0];

    private Machine Parallel => _cluster.Machines[1];

    private Machine Plain => _cluster.Machines[2];

    private IEnumerable<OrderChecker> Checkers =>
        _cluster.Machines.Take(ScriptedCount).Select(static machine => machine.Scripts!.Checker);

    private bool HasStores => _seed % 3 > 0;

    // Handlers read from the store after a restart or a burst. They do not coalesce those events.
    private bool HasBacklogs => _seed % 3 == 2;

    /// <returns>Null, or what went wrong.</returns>
    public string? Run() => Scenarios.Run("-order", _seed, Play);

    private void Play()
    {
        while (_cluster.Machines.Count < MachineCount)
        {
            _cluster.Add();
        }

        Equip(Serial, concurrency: 1);
        Equip(Parallel, concurrency: 2 + Random.Below(8));
        Equip(Plain, concurrency: null);
        _cluster.Form(MachineCount);
        int burstSecond = HasBacklogs ? Random.Below(200) : -1;
        for (int second = 0; second < 90; second++)
        {
            if (second == burstSecond)
            {
                _cluster.See("burst");
                Send(count: Limits.StoredQueueCountMax * 3 / 2);
            }

            Act();
            RunSecond();
        }

        while (Checkers.Any(static checker => checker.DueCount > 0))
        {
            RunSecond();
        }
    }

    private void Equip(Machine machine, int? concurrency)
    {
        machine.Concurrency = concurrency;
        machine.Retries = machine.Retries with { Count = 0 };
        machine.Handlers.AddRange(Random.Shuffled([.. _handlers]).Skip(Random.Below(4)));
        machine.Scripts = new OrderedScripts(machine);
        if (!HasStores)
        {
            machine.Store = null;
        }
    }

    private void Act()
    {
        switch (Random.Below(12))
        {
            case 0 or 1:
                ChangeMember(_cluster.Machines[ScriptedCount + Random.Below(MachineCount - ScriptedCount)]);
                break;
            case 2:
                Send(count: 1 + Random.Below(2));
                break;
            case 3:
                SimAgent asked = _cluster.Machines[Random.Below(ScriptedCount)].Agent!;
                QueryEvent query = new(1, 1, ByteString.FromText("load"), null, default, default, 0, Instant.Never);
                asked.Enter(_ => asked.Link.Deliver(query));
                break;
            case 4:
                _cluster.Machines[Random.Below(ScriptedCount)].Agent!.Reload();
                break;
            case 5 when HasBacklogs && Random.Below(3) == 0 && Serial.Scripts!.Checker.RunsNoStoredEvent:
                Serial.Agent!.Stop();
                Serial.Scripts.Checker.OnStop();
                _cluster.See("restart with a backlog", Serial.Scripts.Checker.DueCount > 0);
                _cluster.Start(Serial);
                break;
            case 6 when HasStores && Random.Below(3) == 0 && !Plain.Scripts!.Checker.HasStoredEvents:
                Plain.Agent!.Stop();
                Plain.Scripts.Checker.OnStop();
                ChangeMember(_cluster.Machines[^1]);
                _cluster.Start(Plain);
                break;
        }
    }

    private void ChangeMember(Machine machine)
    {
        if (machine.Agent is not { } agent)
        {
            _cluster.Start(machine);
        }
        else if (agent.IsEnding || Random.Below(2) == 0)
        {
            agent.Kill(isPowerLost: false);
        }
        else
        {
            agent.Terminate(leaves: true, static () => { });
        }
    }

    private void Send(int count)
    {
        SimAgent sender = Parallel.Agent!;
        for (int index = 0; index < count; index++)
        {
            ByteString name = ByteString.FromText(_names[Random.Below(_names.Length)]);
            bool coalesce = !HasBacklogs && Random.Below(2) == 0;
            sender.Send(name, BitConverter.GetBytes(_sentCount++), coalesce, static (_, error) => Scenarios.Require(error));
        }
    }

    private void RunSecond()
    {
        _cluster.Run(1);
        foreach (OrderChecker checker in Checkers)
        {
            Scenarios.Require(checker.FindNeedlessWait());
        }
    }
}

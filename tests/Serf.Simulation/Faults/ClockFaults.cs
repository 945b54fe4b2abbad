using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Events;

namespace Serf.Simulation.Faults;

/// <summary>Wall clocks are hours ahead or behind, from a boot or from a step, and are corrected after a while.</summary>
internal static class ClockFaults
{
    private const double WrongSecondsMax = 40;

    /// <summary>Some machines have a wrong clock from their first boot until <see cref="End"/> at the latest.</summary>
    public static void Equip(List<Machine> machines) =>
        machines.FindAll(static machine => machine.Cluster.Random.Below(5) == 0).ForEach(SetWrong);

    /// <summary>Chooses the machines whose clocks may be wrong in a world with delayed jobs.</summary>
    /// <param name="memberCount">The cluster never has fewer members.</param>
    public static Machine[] DrawMinority(SimCluster cluster, Machine[] machines, int memberCount) =>
        cluster.Random.Shuffled(machines)[..((memberCount - 1) / 2)];

    /// <summary>The clock becomes right, or wrong by seconds or by hours.</summary>
    public static void Jump(Machine machine)
    {
        switch (machine.Cluster.Random.Below(4))
        {
            case 0:
                Correct(machine);
                break;
            case 1:
                Step(machine, (long)machine.Cluster.Random.Between(-20_000, 20_000));
                break;
            default:
                SetWrong(machine);
                break;
        }
    }

    public static void Begin(SimCluster cluster) => Begin(cluster, cluster.Machines);

    /// <param name="machines">Only their clocks go wrong.</param>
    public static void Begin(SimCluster cluster, List<Machine> machines)
    {
        Repeat(cluster.Random.Between(0.05, 0.3), static agent => SetWrongForAWhile(agent.Machine));
        Repeat(cluster.Random.Between(0.05, 0.3), static agent => Correct(agent.Machine));
        Repeat(cluster.Random.Swarm(0.05, 0.2), agent =>
        {
            cluster.See("boot with a wrong clock");
            agent.Kill(isPowerLost: true);
            SetWrongForAWhile(agent.Machine);
            cluster.After(cluster.Random.Between(0, 8), () => cluster.Start(agent.Machine));
        });

        // Fewer machines have as many faults between them.
        void Repeat(double rate, Action<SimAgent> act) =>
            cluster.Repeat(rate * ((double)cluster.Machines.Count / machines.Count), agent =>
            {
                if (machines.Contains(agent.Machine))
                {
                    act(agent);
                }
            });
    }

    /// <summary>The clocks that are still wrong outlast the other faults for a while.</summary>
    public static void End(SimCluster cluster)
    {
        if (cluster.Machines.Exists(static machine => machine.ClockError != 0))
        {
            cluster.Run(cluster.Random.Between(0, WrongSecondsMax));
            cluster.Machines.ForEach(Correct);
        }
    }

    /// <summary>No simulated handler answers queries, so this asks the part that would let one run.</summary>
    /// <returns>Null if the node admits a query that is signed now.</returns>
    public static string? ExamineQuery(SimAgent agent)
    {
        ByteString name = ByteString.FromText(SentEvent.Signed);
        SignedContent content = new(SignedKind.Query, name);
        QueryEvent query = new(1, 1, name, null, default, default, 0, default)
        {
            Signature = SimSigner.Sign(content, agent.WallTime, TimeSpan.FromMinutes(10), SimSigner.Key),
        };
        return agent.Gate.Admit(query, target: default, agent.WallTime)?.Rejection is { } rejection
            ? $"{agent} refuses a signed query: {rejection}"
            : null;
    }

    private static void SetWrongForAWhile(Machine machine)
    {
        SetWrong(machine);
        machine.Cluster.After(machine.Cluster.Random.Between(0, WrongSecondsMax), () => Correct(machine));
    }

    // Some clocks are so far ahead that a signature for a day has expired, or that its record is due to be dropped.
    private static void SetWrong(Machine machine)
    {
        SimRandom random = machine.Cluster.Random;
        double hours = random.Below(5) switch
        {
            0 or 1 => -random.Between(1, 12),
            2 or 3 => random.Between(1, 12),
            _ => random.Between(26, 60),
        };
        machine.Cluster.See(hours > 0 ? "clock ahead" : "clock behind");
        Step(machine, (long)TimeSpan.FromHours(hours).TotalMilliseconds);
    }

    public static void Correct(Machine machine)
    {
        if (machine.ClockError != 0)
        {
            machine.Cluster.See(machine.ClockError > 0 ? "clock set back" : "clock set forward");
            Step(machine, error: 0);
        }
    }

    private static void Step(Machine machine, long error)
    {
        machine.Agent?.Note($"has a clock that is {error / 1000}s ahead");
        machine.ClockError = error;
    }
}

using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Faults;

/// <summary>
/// Machines go for good, with their disks. Those of the cluster that have never started replace them.
/// </summary>
internal static class MachineFaults
{
    public static void Begin(SimCluster cluster) => cluster.Repeat(cluster.Random.Swarm(0.05, 0.2), agent =>
    {
        if (cluster.Machines.Find(static machine => machine.LifeCount == 0) is not { } spare
            || agent.Machine.ChangesName)
        {
            return;
        }

        cluster.See("machine replaced");
        cluster.Start(spare);
        agent.Machine.IsRetired = true;
        if (cluster.Random.Below(2) == 0)
        {
            agent.Kill(isPowerLost: true);
            cluster.See("short-lived machine vanished", agent.Machine.Lifetime == NodeLifetime.Ephemeral);
            if (agent.Machine.Lifetime != NodeLifetime.Ephemeral && cluster.Random.Below(2) == 0)
            {
                cluster.After(cluster.Random.Between(0, 15), () => Remove(cluster, agent.Machine, isCalm: false));
            }
        }
        else
        {
            cluster.See("machine retired");
            agent.Terminate(leaves: true, static () => { });
        }
    });

    /// <summary>
    /// An operator removes the lasting machines that are gone, unless any node has heard that. Meanwhile one node may
    /// be down, and the others restart afterwards.
    /// </summary>
    public static void End(SimCluster cluster)
    {
        List<Machine> gone = cluster.Machines.FindAll(machine => machine.IsRetired && machine.Lifetime != NodeLifetime.Ephemeral
            && !cluster.Agents.Any(agent => agent.Host.Serf.Absent.IsRetired(ByteString.FromText(machine.Name))));
        SimAgent? down = gone.Count > 0 && cluster.Random.Below(2) == 0 ? cluster.AnyAgent() : null;
        down?.Stop();
        gone.ForEach(machine => Remove(cluster, machine, isCalm: true));
        if (down is not null)
        {
            cluster.See("removal while a node is down");
            cluster.Run(3);
            cluster.Agents.ToList().ForEach(agent => cluster.Restart(agent, isOrderly: true, downSeconds: 1));
            cluster.Start(down.Machine);
            cluster.Run(2);
        }
    }

    private static void Remove(SimCluster cluster, Machine machine, bool isCalm)
    {
        bool prune = cluster.Random.Below(2) == 0;
        ByteString name = ByteString.FromText(machine.Name);

        // On a node that has not joined yet, the command says that there is no such member.
        if (cluster.AnyAgent() is { } agent
            && (isCalm || agent.Host.Serf.Absent.Of(name, agent.Now) != Presence.Gone))
        {
            agent.Note($"removes {machine}, prune={prune}");
            cluster.See("machine pruned", prune);
            (machine.HasLeft, machine.IsDismissed) = (true, true);
            agent.Host.ForceLeave(name, prune);
        }
    }
}

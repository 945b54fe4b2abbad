using System.Linq;
using Serf.Simulation.Agents;
using Serf.Simulation.Nodes;

namespace Serf.Simulation.Faults;

/// <summary>
/// Machines go for good, with their disks. Those of the cluster that have never started replace them.
/// </summary>
internal static class MachineFaults
{
    public static void Begin(SimCluster cluster) => cluster.Repeat(cluster.Random.Swarm(0.05, 0.2), agent =>
    {
        if (cluster.Machines.Find(static machine => machine.LifeCount == 0) is not { } spare)
        {
            return;
        }

        cluster.See("machine replaced");
        cluster.Start(spare);
        agent.Machine.IsRetired = true;
        if (cluster.Random.Below(2) == 0)
        {
            agent.Kill(isPowerLost: true);
        }
        else
        {
            agent.Terminate(leaves: true, static () => { });
        }
    });

    /// <summary>An operator removes the retired machines, which would fail every wait for results.</summary>
    public static void End(SimCluster cluster)
    {
        foreach (Machine machine in cluster.Machines.Where(static machine => machine.IsRetired))
        {
            machine.HasLeft = true;
            cluster.AnyAgent()!.Host.ForceLeave(SimHost.NameOf(machine.Slot), prune: false);
        }
    }
}

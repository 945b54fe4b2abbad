using System.Linq;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Faults;

/// <summary>Machines are shut down in order, and boot again: one of them, or all in any order.</summary>
internal static class PlannedShutdowns
{
    public static void Begin(SimCluster cluster)
    {
        SimRandom random = cluster.Random;
        cluster.Repeat(random.Swarm(0.05, 0.2), agent =>
        {
            cluster.See("machine rebooted");
            Reboot(agent, random.Between(1, 12));
        });
        cluster.Repeat(random.Below(4) == 0 ? 0.07 : 0, _ =>
        {
            cluster.See("all machines shut down");
            foreach (SimAgent agent in cluster.Agents.ToList())
            {
                double delay = random.Between(0, 4);
                cluster.After(delay, () => Reboot(agent, random.Between(6, 10) - delay));
            }
        });
    }

    private static void Reboot(SimAgent agent, double downSeconds)
    {
        SimCluster cluster = agent.Machine.Cluster;
        if (agent.IsAvailable && cluster.World.Chaos.IsOn)
        {
            agent.Terminate(leaves: true, () =>
            {
                agent.Machine.Reboot();
                cluster.After(downSeconds, () => cluster.Start(agent.Machine));
            });
        }
    }
}

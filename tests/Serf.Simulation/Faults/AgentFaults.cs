using System.Linq;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Faults;

/// <summary>Agents crash, lose power, freeze, and are restarted by their service manager.</summary>
internal static class AgentFaults
{
    public static void Begin(SimCluster cluster)
    {
        SimRandom random = cluster.Random;
        double DownSeconds() => random.Below(2) * random.Between(0, 12);
        cluster.Repeat(random.Swarm(0.1, 0.5), agent => Crash(cluster, agent, DownSeconds()));
        cluster.Repeat(random.Swarm(0.05, 0.2), agent => cluster.Restart(agent, isOrderly: true, DownSeconds()));
        cluster.Repeat(random.Swarm(0.05, 0.3), agent =>
        {
            bool leaves = random.Below(4) > 0;
            cluster.See(leaves ? "agent left" : "agent stopped");
            agent.Terminate(leaves, () => cluster.After(DownSeconds(), () => cluster.Start(agent.Machine)));
        });
        cluster.Repeat(random.Swarm(0.05, 0.2), agent =>
        {
            cluster.See("agent frozen");
            agent.Freeze(random.Between(0, random.Below(2) == 0 ? 4 : 20));
        });
        cluster.Repeat(random.Below(8) == 0 ? 0.05 : 0, _ =>
        {
            cluster.See("all agents crashed");
            cluster.Agents.ToList().ForEach(agent => Crash(cluster, agent, random.Between(0, 3)));
        });
    }

    private static void Crash(SimCluster cluster, SimAgent agent, double downSeconds)
    {
        bool isPowerLost = cluster.Random.Below(2) == 0;
        cluster.See(isPowerLost ? "power lost" : "agent killed");
        agent.Kill(isPowerLost);
        cluster.After(downSeconds, () => cluster.Start(agent.Machine));
    }
}

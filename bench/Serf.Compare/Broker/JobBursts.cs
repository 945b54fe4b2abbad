using System;
using Serf.Compare.Agents;
using Serf.Compare.Queue;

namespace Serf.Compare.Broker;

/// <summary>Sends a burst of jobs to a new cluster, which has one worker fewer than it has servers.</summary>
internal static class JobBursts
{
    private const int SmallNodeCountMax = 5;

    // A small cluster gets more than its stores hold.
    private const int SmallTrialCount = 100_000;
    private const int LargeTrialCount = 3000;

    /// <param name="options">What follows the queue among the worker's filters, with its comma.</param>
    public static Burst OfAgents(Binary binary, int nodeCount, string options = "")
    {
        bool isSmall = nodeCount <= SmallNodeCountMax;
        using ProductionSetup setup = new();
        string pipe = setup.PathOf("starts");
        string[] store = isSmall ? [setup.SmallStoreFlag()] : [];
        Func<int, string[]> worker = AgentItems.Install(pipe, options: options);

        // A member gets the full rate only when it has answered a ping.
        using AgentCluster cluster = setup.Init(binary, nodeCount, number => [.. store, .. worker(number)])
            .Settled(seconds: isSmall ? 4 : 10);
        using AgentItems jobs = new(cluster.Nodes[0], pipe, scrambles: true);
        return Loads.Sustained(jobs, isSmall ? SmallTrialCount : LargeTrialCount, cluster.Processes);
    }

    public static Burst OfJetStream()
    {
        using JetStreamCluster cluster = new();
        using JetStreamJobs jobs = new(cluster, JetStreamCluster.ServerCount - 1);
        return Loads.Sustained(jobs, SmallTrialCount, cluster.ServersOf("job"));
    }
}

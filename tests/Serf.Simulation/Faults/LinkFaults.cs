using System;
using System.Linq;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Faults;

/// <summary>Partitions, broken links and firewalls. <see cref="Network.SimNetwork"/> loses and delays packets.</summary>
internal static class LinkFaults
{
    public static void Begin(SimCluster cluster)
    {
        SimRandom random = cluster.Random;
        cluster.Repeat(random.Swarm(0.05, 0.2), _ =>
        {
            cluster.See("partition");
            cluster.Isolate(cluster.AnySlots(), random.Between(0, 25));
        });
        cluster.Repeat(random.Swarm(0.05, 0.2), _ => BlockConnections(cluster, random.Between(0, 15)));
        cluster.Repeat(
            random.Swarm(0.1, 0.6),
            agent => Break(cluster, agent.Machine.Slot, random.Below(cluster.Machines.Count), random.Between(0, 25)));
    }

    /// <summary>Puts some machines behind links of 128 kbit/s to 50 Mbit/s, and up to 800 ms from each other.</summary>
    public static void MixSpeeds(SimCluster cluster)
    {
        SimRandom random = cluster.Random;
        cluster.See("mixed link speeds");
        foreach (Machine machine in cluster.Machines.Where(_ => random.Below(5) < 2))
        {
            double rate = 16_000 * Math.Pow(390, random.Between(0, 1));
            TimeSpan roundTrip = TimeSpan.FromMilliseconds(Math.Max(random.Between(-100, 400), 0));
            cluster.World.Network.Shape(machine.Slot, rate, roundTrip);
            cluster.Agents.First().Note(
                $"the link of {machine} has {rate / 125:F0} kbit/s and {roundTrip.TotalMilliseconds:F0} ms");
        }
    }

    /// <summary>Cuts a link in either direction, or in both.</summary>
    public static void Break(SimCluster cluster, int one, int other, double seconds)
    {
        cluster.See("link broken");
        foreach ((int from, int to) in cluster.Random.Shuffled([(one, other), (other, one)])
            .Take(1 + cluster.Random.Below(2)))
        {
            cluster.Cut(from, to, seconds);
        }
    }

    /// <summary>Only packets pass between any two machines.</summary>
    public static void BlockConnections(SimCluster cluster, double seconds)
    {
        Instant until = cluster.World.Now + TimeSpan.FromSeconds(seconds);
        cluster.See("connections blocked");
        cluster.NoteCut(until);
        foreach (Machine from in cluster.Machines)
        {
            from.Agent?.Note($"has no connections for {seconds:F3}s");
            cluster.Machines.ForEach(
                to => cluster.World.Network.Reject(from.Slot, to.Slot, until, Rejected.Connections));
        }
    }
}

using System;
using Serf.Cluster;
using Serf.Cluster.Reconnect;
using Serf.Swim;

namespace Serf.Simulation.Network;

/// <summary>How soon a cluster is whole again after a partition.</summary>
internal static class Healing
{
    /// <summary>
    /// The longest time from the end of a partition until a node of one part exchanges states with one of the
    /// other, if no packet is lost (<c>docs/protocol/absence.md#finding-lost-members</c>). It does not depend on
    /// the length of the partition.
    /// </summary>
    /// <param name="partSize">Nodes of one part. To them all others are failed or lost.</param>
    /// <param name="otherSize">Nodes of the other part.</param>
    /// <param name="deadCount">Nodes that are gone for good, and for which both parts look.</param>
    /// <param name="swim">The timings of the gossip layer.</param>
    public static TimeSpan HealingBound(
        this SerfOptions options, int partSize, int otherSize, int deadCount, SwimOptions swim)
    {
        double rounds = Math.Min(
            HealingRounds(partSize, otherSize, deadCount), HealingRounds(otherSize, partSize, deadCount));
        TimeSpan round = options.ReconnectInterval * (1 + ReconnectSchedule.RoundJitter);

        // Attempts on dead nodes may occupy all places until they time out.
        round = round > swim.TcpTimeout ? round : swim.TcpTimeout;

        // Attempts that began before the end of the partition may have to time out first.
        return (round * rounds) + swim.TcpTimeout + swim.ProbeTimeout + swim.TcpTimeout;
    }

    // A node tries every gone node once before it tries any of them again. In the worst case those that are
    // gone for good come first, and the next attempt reaches the other part. If nodes are gone for unequal
    // times, the share of the longest gone counts.
    private static double HealingRounds(int alive, int others, int dead)
    {
        double pause = alive == 1 ? 1 : ReconnectSchedule.DelayRoundsMax;
        double perRound = Math.Min(Reconnector.ReconnectCountMax, (others + dead) / (alive * pause));
        return Math.Ceiling((dead + 1) / perRound);
    }
}

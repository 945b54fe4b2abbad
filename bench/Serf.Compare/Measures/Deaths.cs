using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Posix;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>The time until all living nodes see deaths: of one agent, of one host, and of 17 hosts of 20.</summary>
internal sealed class Deaths : Measure
{
    private const int NodeCount = 10;
    private const int LargeNodeCount = 20;
    private const int SurvivorCount = 3;

    // The time depends on chance: three rounds give 21 values for silent hosts.
    private const int KilledCount = 3;
    private const int SilentCount = 7;

    private static readonly TimeSpan _limit = TimeSpan.FromSeconds(300);
    private static readonly Figure _killed = new("killed agent seen failed by all of 10", "s", new Goal(GoalKind.AtMost, 2));
    private static readonly Figure _silent = new("silent host seen failed by all of 10", "s", new Goal(GoalKind.RatioAtMost, 1));
    private static readonly Figure _many = new("17 of 20 hosts silent: all seen failed", "s", new Goal(GoalKind.AtMost, 15));
    private static readonly Figure _manyKilled = new("17 of 20 agents killed: all seen failed", "s", new Goal(GoalKind.AtMost, 3));

    public override string Name => "failure";

    public override IReadOnlyList<Figure> Figures => [_killed, _silent, _manyKilled, _many];

    public override void Run(Binary binary, Round round)
    {
        for (int number = 0; number < KilledCount; number++)
        {
            using AgentCluster cluster = AgentCluster.Of(binary, NodeCount).Settled();
            round.Add(_killed, Kill(cluster, NodeCount - 1));
        }

        for (int number = 0; number < SilentCount; number++)
        {
            using AgentCluster cluster = AgentCluster.Of(binary, NodeCount).Settled();
            round.Add(_silent, Silence(cluster, NodeCount - 1));
        }

        // HashiCorp Serf needs minutes for these.
        if (round.Number == 1)
        {
            using (AgentCluster cluster = AgentCluster.Of(binary, LargeNodeCount).Settled())
            {
                round.Add(_manyKilled, Kill(cluster, SurvivorCount));
            }

            using (AgentCluster cluster = AgentCluster.Of(binary, LargeNodeCount).Settled())
            {
                round.Add(_many, Silence(cluster, SurvivorCount));
            }
        }
    }

    /// <returns>The seconds until the first nodes have seen all others fail.</returns>
    public static double Kill(AgentCluster cluster, int first)
    {
        long start = Stopwatch.GetTimestamp();
        foreach (Node node in cluster.Nodes.Skip(first))
        {
            node.Process.Send(Libc.SignalKill);
        }

        return Await(cluster, first, start);
    }

    private static double Silence(AgentCluster cluster, int first)
    {
        long start = Stopwatch.GetTimestamp();
        using SilentHosts silent = new(first);
        return Await(cluster, first, start);
    }

    private static double Await(AgentCluster cluster, int first, long start)
    {
        int count = cluster.Nodes.Count - first;
        cluster.AwaitAll("the failures", _limit, members => members.Failed == count, except: first);
        return Stopwatch.GetElapsedTime(start).TotalSeconds;
    }
}

using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Posix;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>The time until all living nodes see the death of one agent, and of one host.</summary>
internal sealed class Deaths : Measure
{
    /// <summary>The time depends on chance: three rounds give 21 values for silent hosts.</summary>
    public const int SilentCount = 7;

    private const int NodeCount = 10;
    private const int KilledCount = 3;

    private static readonly TimeSpan _limit = TimeSpan.FromSeconds(300);
    private static readonly Figure _killed = new("killed agent seen failed by all of 10", "s", new Goal(GoalKind.AtMost, 2));
    private static readonly Figure _silent = new("silent host seen failed by all of 10", "s", new Goal(GoalKind.RatioAtMost, 1));

    public override string Name => "failure-single";

    public override IReadOnlyList<Figure> Figures => [_killed, _silent];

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
    }

    /// <returns>The seconds until the first nodes have seen all others fail.</returns>
    public static double Kill(AgentCluster cluster, int first)
    {
        long start = Stopwatch.GetTimestamp();
        foreach (Node node in cluster.Nodes.Skip(first))
        {
            node.Process.Send(Libc.SignalKill);
        }

        int count = cluster.Nodes.Count - first;
        cluster.AwaitAll("the failures", _limit, members => members.Failed == count, except: first);
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        if (cluster.Nodes.Any(node => node.Process.Look() != (node.Number >= first)))
        {
            throw new InvalidOperationException("The agents that have ended are not those that were killed.");
        }

        return seconds;
    }

    /// <summary>The same as after a power cut: no kernel tells the first nodes that the others have ended.</summary>
    public static double Silence(AgentCluster cluster, int first)
    {
        using SilentHosts silent = new(first);
        double seconds = Kill(cluster, first);
        silent.Verify(cluster.Nodes);
        return seconds;
    }
}

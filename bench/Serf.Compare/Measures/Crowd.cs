using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Posix;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Measures;

/// <summary>As many agents as the machine can take, as one cluster.</summary>
/// <param name="nodeCount">Agents of the first program.</param>
/// <param name="peerCount">Agents of the second program.</param>
internal sealed class Crowd(int nodeCount, int peerCount) : Measure
{
    private const int LimitSeconds = 300;
    private const int EventCount = 5;

    // More would only wait for the processors.
    private const int GroupSize = 20;

    private static readonly Figure _count = new("agents", "");
    private static readonly Figure _formed = new("all know all, after the first start", "s", new Goal(GoalKind.AtMost, 180));
    private static readonly Figure _processor = new("processors that all take together at rest", "", new Goal(GoalKind.AtMost, 0.5));
    private static readonly Figure _memory = new("memory of each, shared pages in parts", "MiB", new Goal(GoalKind.AtMost, 5.5));
    private static readonly Figure _event = new("an event reaches all", "ms", new Goal(GoalKind.AtMost, 1000));
    private static readonly Figure _failed = new("one in 20 is killed: all others know", "s", new Goal(GoalKind.AtMost, 30));
    private static readonly Figure _alarms = new("living nodes that were taken for failed", "", new Goal(GoalKind.AtMost, 0));

    public override string Name => "crowd";

    public override IReadOnlyList<Figure> Figures => [_count, _formed, _processor, _memory, _event, _failed, _alarms];

    public override void Run(Binary binary, Round round)
    {
        int count = binary == round.Peer ? peerCount : nodeCount;
        round.Add(_count, count);
        using AgentCluster cluster = new(
            [.. Enumerable.Repeat(binary, count)], LimitSeconds, "-retry-join", GroupSize,
            _ => [Alarms.Flag, "-retry-interval=2s"]);
        TimeSpan starts = Stopwatch.GetElapsedTime(cluster.Nodes[0].StartedAt, cluster.Nodes[^1].StartedAt);
        round.Add(_formed, (starts + cluster.FormedAfter).TotalSeconds);

        // The news about the start ends.
        Thread.Sleep(TimeSpan.FromSeconds(60));
        MeasureRest(cluster, round);
        MeasureEvents(cluster, round);
        MeasureFailures(cluster, round);
    }

    private static void MeasureRest(AgentCluster cluster, Round round)
    {
        TimeSpan before = Total(cluster);
        long start = Stopwatch.GetTimestamp();
        Thread.Sleep(TimeSpan.FromSeconds(30));
        round.Add(_processor, (Total(cluster) - before) / Stopwatch.GetElapsedTime(start));
        round.Add(_memory, cluster.Nodes.Average(node => Memory.Of(node.Process.Id).Proportional) / Memory.Mebibyte);

        static TimeSpan Total(AgentCluster cluster) =>
            cluster.Nodes.Aggregate(TimeSpan.Zero, (sum, node) => sum + node.Process.ProcessorTime);
    }

    private static void MeasureEvents(AgentCluster cluster, Round round)
    {
        using EventLoad load = new(cluster.Nodes);
        load.Begin(EventCount);
        Samples slowest = new();
        for (int number = 0; number < EventCount; number++)
        {
            load.Send(number);
            load.Await((number + 1) * cluster.Nodes.Count, TimeSpan.FromSeconds(10));
            slowest.Add(Enumerable.Range(0, cluster.Nodes.Count)
                .Where(node => load.Tally.HasArrived(node, number))
                .Max(node => load.Tally.LatencyOf(node, number).TotalMilliseconds));
            load.Linger(TimeSpan.FromSeconds(1));
        }

        round.RemarkLosses(load, EventCount);
        round.Add(_event, slowest.Median);
    }

    private static void MeasureFailures(AgentCluster cluster, Round round)
    {
        int killed = Math.Max(cluster.Nodes.Count / 20, 1);
        int alive = cluster.Nodes.Count - killed;
        int alarms = Alarms.CountIn(cluster);
        long start = Stopwatch.GetTimestamp();
        foreach (Node node in cluster.Nodes.Skip(alive))
        {
            node.Process.Send(Libc.SignalKill);
        }

        cluster.AwaitAll("the failures", TimeSpan.FromSeconds(120), members => members.Failed >= killed, except: alive);
        round.Add(_failed, Stopwatch.GetElapsedTime(start).TotalSeconds);
        Thread.Sleep(TimeSpan.FromSeconds(10));
        round.Add(_alarms, alarms + Math.Max(Alarms.CountIn(cluster) - alarms - (alive * killed), 0));
    }
}

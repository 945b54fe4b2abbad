using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net;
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

    private static readonly Figure _count = new("agents", "") { IsContext = true };
    private static readonly Figure _formed = new("all know all, after the first start", "s", new Goal(GoalKind.AtMost, 180));
    private static readonly Figure _processor = new("processors that all take together at rest", "", new Goal(GoalKind.AtMost, 0.5));
    private static readonly Figure _memory = new("memory of each, shared pages in parts", "MiB", new Goal(GoalKind.AtMost, 5.5));
    private static readonly Figure _event = new("an event reaches all", "ms", new Goal(GoalKind.AtMost, 1000));
    private static readonly Figure _wait = new("`event -wait -coalesce=false`, handler `true`", "s", new Goal(GoalKind.AtMost, 3));
    private static readonly Figure _merged = new("the same with coalescing", "s");
    private static readonly Figure _drops = new("the same: datagrams dropped at the asking agent, in all", "", new Goal(GoalKind.AtMost, 0));
    private static readonly Figure _failed = new("one in 20 is killed: all others know", "s", new Goal(GoalKind.AtMost, 30));
    private static readonly Figure _alarms = new("living nodes that were taken for failed", "", new Goal(GoalKind.AtMost, 0));

    public override string Name => "crowd";

    public override IReadOnlyList<Figure> Figures =>
        [_count, _formed, _processor, _memory, _event, _wait, _merged, _drops, _failed, _alarms];

    public override void Run(Binary binary, Round round)
    {
        int count = binary == round.Peer ? peerCount : nodeCount;
        round.Add(_count, count);
        string settings = Path.Combine(Node.OutputFolder, "crowd.json");
        File.WriteAllText(settings, "{}");
        using AgentCluster cluster = new(
            [.. Enumerable.Repeat(binary, count)], LimitSeconds, "-retry-join", GroupSize,
            _ => [Alarms.Flag, "-retry-interval=2s", $"-config-file={settings}"]);
        TimeSpan starts = Stopwatch.GetElapsedTime(cluster.Nodes[0].StartedAt, cluster.Nodes[^1].StartedAt);
        round.Add(_formed, (starts + cluster.FormedAfter).TotalSeconds);

        // The news about the start ends.
        Thread.Sleep(TimeSpan.FromSeconds(60));
        MeasureRest(cluster, round);
        MeasureEvents(cluster, round);
        if (binary.IsNative)
        {
            AddHandler(cluster, settings);
            MeasureWaits(cluster, round);
        }

        MeasureFailures(cluster, round);
    }

    // By a reload, so that the figures before are those of agents without a handler.
    private static void AddHandler(AgentCluster cluster, string settings)
    {
        File.WriteAllText(settings, """{ "event_handlers": ["user:wait=true"] }""");
        foreach (Node node in cluster.Nodes)
        {
            node.Process.Send(Libc.SignalHangup);
        }

        for (int attempt = 1; !TryWait(cluster, coalesce: false, out CommandResult result); attempt++)
        {
            if (attempt == 10)
            {
                throw new InvalidOperationException($"Not all agents run the handler: {LastLine(result)}");
            }
        }
    }

    private static void MeasureWaits(AgentCluster cluster, Round round)
    {
        long drops = DropsAt(cluster.Nodes[0]);
        foreach ((Figure figure, bool coalesce) in new[] { (_wait, false), (_merged, true) })
        {
            Samples seconds = new();
            for (int number = 0; number < EventCount; number++)
            {
                // The gossip about the event before ends.
                Thread.Sleep(TimeSpan.FromSeconds(3));
                if (!TryWait(cluster, coalesce, out CommandResult result))
                {
                    round.Remark($"{figure.Name}: {LastLine(result)}");
                }

                seconds.Add(result.Taken.TotalSeconds);
            }

            round.Add(figure, seconds.Median);
            round.Remark($"{figure.Name}: from {Table.Format(seconds.Least)} to {Table.Format(seconds.Most)} s");
        }

        round.Add(_drops, DropsAt(cluster.Nodes[0]) - drops);
    }

    /// <returns>Whether the handler has succeeded on all agents.</returns>
    private static bool TryWait(AgentCluster cluster, bool coalesce, out CommandResult result)
    {
        Node asking = cluster.Nodes[0];
        int count = cluster.Nodes.Count;
        result = Command.Run(
            TimeSpan.FromSeconds(90),
            asking.Binary.Path, "event", $"-rpc-addr={asking.Rpc}", "-wait=60s", $"-coalesce={coalesce}", "wait");
        return result.ExitCode == 0 && LastLine(result).StartsWith($"{count} of {count} ", StringComparison.Ordinal);
    }

    private static string LastLine(CommandResult result) => result.Output.TrimEnd().Split('\n')[^1];

    /// <summary>The datagrams for which the kernel has had no room in the agent's gossip socket.</summary>
    private static long DropsAt(Node node)
    {
        string local = $"{BitConverter.ToUInt32(IPAddress.Parse(node.Address).GetAddressBytes()):X8}:{Node.GossipPort:X4}";
        string[] fields = File.ReadLines("/proc/net/udp")
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).First(line => line[1] == local);
        return long.Parse(fields[^1], CultureInfo.InvariantCulture);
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

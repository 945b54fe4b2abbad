using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Security.Cryptography;
using Serf.Compare.Agents;
using Serf.Compare.Commands;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Measures;

/// <summary>Times a rollout while the event stores are empty, and when they have begun to drop events.</summary>
internal sealed class RolloutWithFullStore : Measure
{
    private const int StepCount = 20_000;

    // In base64, a payload of 400 bytes that cannot be compressed much.
    private const int RandomSize = 300;

    // Several times what a store of the default size holds.
    private const int EventCountMax = 1_000_000;

    private static readonly Figure _empty = new($"`run -batch=1` on {RolloutCluster.NodeCount} nodes, empty stores", "ms");
    private static readonly Figure _full = new("the same with full stores", "ms");
    private static readonly Figure _ratio = new("full stores divided by empty ones", "", new Goal(GoalKind.AtMost, 2));

    public override string Name => "rollout-store";

    public override IReadOnlyList<Figure> Figures => [_empty, _full, _ratio];

    public override bool NeedsNative => true;

    public override void Run(Binary binary, Round round)
    {
        using RolloutCluster cluster = new(binary);
        double empty = MedianTime(cluster);
        Fill(binary, cluster);
        double full = MedianTime(cluster);
        round.Add(_empty, empty);
        round.Add(_full, full);
        round.Add(_ratio, full / empty);
    }

    private static double MedianTime(RolloutCluster cluster)
    {
        Samples times = new();
        for (int trial = 0; trial < RolloutCluster.TrialCount; trial++)
        {
            times.Add(cluster.TimeRollout(cluster.Nodes[0].Rpc));
        }

        return times.Median;
    }

    private static void Fill(Binary binary, RolloutCluster cluster)
    {
        string lines = cluster.PathOf("lines");
        File.WriteAllLines(lines, Enumerable.Range(0, StepCount)
            .Select(static _ => Convert.ToBase64String(RandomNumberGenerator.GetBytes(RandomSize))));

        // A node that has joined has no events from before that.
        int oldestAtStart = cluster.Nodes.Max(OldestTime);
        for (int count = 0; cluster.Nodes.Min(OldestTime) <= oldestAtStart; count += StepCount)
        {
            if (count >= EventCountMax)
            {
                throw new InvalidOperationException($"The stores have dropped none of {count} events.");
            }

            CommandResult result = Command.Run(
                CommandCluster.Limit, "sh", "-c", "exec \"$@\" <\"$0\"", lines,
                binary.Path, "event", $"-rpc-addr={cluster.Nodes[0].Rpc}", "-stdin", "fill");
            if (result.ExitCode != 0)
            {
                throw new InvalidOperationException($"The events were not sent: {CommandCluster.EndOf(result.Output)}");
            }
        }
    }

    private static int OldestTime(Node node)
    {
        using RpcClient client = node.Open();
        return client.OldestTime();
    }
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Commands;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Measures;

/// <summary>Times a rollout while the event stores are empty, and when they have begun to drop events.</summary>
internal sealed class RolloutWithFullStore : Measure
{
    private const int StepCount = 50_000;

    // Several times what a store of the default size holds.
    private const int EventCountMax = 5_000_000;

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
        Fill(cluster.Nodes);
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

    private static void Fill(IReadOnlyList<Node> nodes)
    {
        // A node that has joined has no events from before that.
        int oldestAtStart = nodes.Max(OldestTime);
        using EventLoad load = EventLoad.ToOthers(nodes);
        for (int count = 0; nodes.Min(OldestTime) <= oldestAtStart; count += StepCount)
        {
            if (count >= EventCountMax)
            {
                throw new InvalidOperationException($"The stores have dropped none of {count} events.");
            }

            load.Begin(StepCount);
            _ = load.SendAll(CommandCluster.Limit);
        }
    }

    private static int OldestTime(Node node)
    {
        using RpcClient client = node.Open();
        return client.OldestTime();
    }
}

using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Serf.Compare.Agents;
using Serf.Compare.Report;
using Serf.Compare.Rpc;
using Serf.Native;

namespace Serf.Compare.Measures;

/// <summary>
/// An agent sends events as fast as it accepts them: first to another agent and its client, and then to an embedded
/// node and its subscription. Only delivered events count.
/// </summary>
internal sealed class LibraryRate : Measure
{
    private const int EventCount = 600_000;
    private const double Offered = 1_000_000;

    private static readonly TimeSpan _sendLimit = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan _quiet = TimeSpan.FromSeconds(2);

    private static readonly Figure _agent = new("events that an agent delivers", "1/s");
    private static readonly Figure _embedded = new("events that an embedded node delivers", "1/s");
    private static readonly Figure _ratio = new("embedded node / agent", "", new Goal(GoalKind.AtLeast, 0.5));

    public override string Name => "library";

    public override IReadOnlyList<Figure> Figures => [_agent, _embedded, _ratio, .. LibraryJobs.Figures];

    public override void Run(Binary binary, Round round)
    {
        if (binary.IsNative)
        {
            double agent = MeasureAgent(binary, round);
            double embedded = MeasureEmbeddedAsync(binary, round).GetAwaiter().GetResult();
            round.Add(_agent, agent);
            round.Add(_embedded, embedded);
            round.Add(_ratio, embedded / agent);
            LibraryJobs.MeasureAsync(binary, round).GetAwaiter().GetResult();
        }
    }

    private static double MeasureAgent(Binary binary, Round round)
    {
        using AgentCluster cluster = AgentCluster.Of(binary, 2, GossipRates.Lifted(binary));
        using EventLoad load = new(cluster.Settled().Nodes);
        Send(load);
        return Rate("agent", load.Tally.CountAt(1, EventCount), load.SinceBegin(load.Tally.LastArrivalAt), round);
    }

    private static async Task<double> MeasureEmbeddedAsync(Binary binary, Round round)
    {
        using AgentCluster cluster = AgentCluster.Of(binary, 1, GossipRates.Lifted(binary));
        await using ISerfCluster node = await SerfCluster.StartAsync(new() { Name = "library", Bind = "127.20.0.2:0" });
        await node.JoinAsync([cluster.Nodes[0].Gossip]);
        await using IEventSubscription events = await node.SubscribeAsync();
        using EventLoad load = new(cluster.Settled().Nodes);
        using CancellationTokenSource stop = new();
        int count = 0;
        long lastAt = 0;
        Task reading = ReadAsync();

        // The load blocks its thread, which the reader must not need.
        await Task.Factory.StartNew(() => Send(load), stop.Token, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        for (int before = -1; before != count && !reading.IsCompleted;)
        {
            before = count;
            await Task.WhenAny(reading, Task.Delay(_quiet));
        }

        await stop.CancelAsync();
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Rate("embedded node", count, load.SinceBegin(lastAt), round);

        async Task ReadAsync()
        {
            await foreach (ClusterEvent _ in events.Where(static one => !one.IsGap).Take(EventCount)
                .WithCancellation(stop.Token))
            {
                (count, lastAt) = (count + 1, Stopwatch.GetTimestamp());
            }
        }
    }

    private static void Send(EventLoad load)
    {
        load.Begin(EventCount);
        _ = load.Offer(Offered, _sendLimit);
        _ = load.Await(EventCount * load.Tally.NodeCount, _quiet);
    }

    private static double Rate(string receiver, int count, TimeSpan taken, Round round)
    {
        if (count < EventCount)
        {
            round.Remark($"the {receiver} has delivered only {count} of {EventCount} events");
        }

        return count > 0 ? count / taken.TotalSeconds : throw new InvalidOperationException("No event has arrived.");
    }
}

using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>
/// Events that no handler takes, from one sender to four subscribers: the resident memory that stays when the agents
/// are idle again, and the bytes that a receiver allocates.
/// </summary>
internal sealed class UnhandledEvents : Measure
{
    private const int ReceiverCount = 4;
    private const int EventCount = 100_000;
    private const int PayloadSize = 200;

    // An agent returns memory 5 s after a burst, and again 30 s later. On a busy machine it waits longer.
    private static readonly TimeSpan _restMin = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan _restMax = TimeSpan.FromSeconds(100);

    private static readonly Figure _sender = BrokerFigures.Detail("more memory after 100,000 events, sender", "MiB");
    private static readonly Figure _receiver = BrokerFigures.Detail("more memory after 100,000 events, a receiver", "MiB");
    private static readonly Figure _allocated = BrokerFigures.Detail("allocated for a received event that no handler takes", "bytes");

    public override string Name => "broker-speed-memory";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [BrokerFigures.Growth, _sender, _receiver, _allocated];

    public override void Run(Binary binary, Round round)
    {
        using ProductionSetup setup = new();
        using AgentCluster cluster = setup.Init(binary, ReceiverCount + 1).Settled(5);
        MeasureGrowth(cluster, setup, round);

        // With the small payloads of the other loads.
        using EventLoad events = EventLoad.ToOthers(cluster.Nodes);
        double before = Allocations.Of(cluster.Nodes[1]);
        _ = Loads.AllAtOnce(events, EventCount, []);
        round.Add(_allocated, (Allocations.Of(cluster.Nodes[1]) - before) / EventCount);
    }

    /// <summary>The goal is for the sender or the receiver, whichever has grown more.</summary>
    private static void MeasureGrowth(AgentCluster cluster, ProductionSetup setup, Round round)
    {
        Node[] nodes = [cluster.Nodes[0], cluster.Nodes[1]];
        double[] before = Array.ConvertAll(nodes, ResidentOf);
        using (EventLoad load = new(cluster.Nodes))
        {
            _ = ShellEvents.Send(ShellEvents.Pipe, EventCount, PayloadSize, nodes[0], load, setup);
        }

        long start = Stopwatch.GetTimestamp();
        Thread.Sleep(_restMin);
        double[] growth = Growth();
        while (growth.Max() > BrokerFigures.Growth.Goal.Limit && Stopwatch.GetElapsedTime(start) < _restMax)
        {
            Thread.Sleep(TimeSpan.FromSeconds(1));
            growth = Growth();
        }

        round.Add(_sender, growth[0]);
        round.Add(_receiver, growth[1]);
        round.Add(BrokerFigures.Growth, growth.Max());

        double[] Growth() => [.. nodes.Select((node, index) => ResidentOf(node) - before[index])];
    }

    private static double ResidentOf(Node node) => Memory.Of(node.Process.Id).Resident / Memory.Mebibyte;
}

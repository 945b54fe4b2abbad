using System.Collections.Generic;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Queue;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>
/// One sender, and 29 nodes with a subscriber or a worker: the traffic for events and jobs.
/// </summary>
internal sealed class ThirtyNodes : Measure
{
    private const int ReceiverCount = 29;
    private const int SingleCount = 5;

    public override string Name => "broker-30";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures =>
    [
        BrokerFigures.EventPackets, BrokerFigures.EventBytes, BrokerFigures.JobPackets, BrokerFigures.JobBytes,
    ];

    public override void Run(Binary binary, Round round)
    {
        using TrafficMeter meter = new();
        using ProductionSetup setup = new();
        string pipe = setup.PathOf("starts");
        using AgentCluster cluster = setup.Init(binary, ReceiverCount + 1, AgentItems.Install(pipe));
        using AgentItems jobs = new(cluster.Nodes[0], pipe, scrambles: true);
        using (EventLoad events = EventLoad.ToOthers(cluster.Nodes))
        {
            Loads.WarmUp(events);
            _ = cluster.Settled();
            meter.Calibrate();
            MeasureTraffic(events, meter, BrokerFigures.EventPackets, BrokerFigures.EventBytes, round);
        }

        Loads.WarmUp(jobs);
        Loads.Finish(jobs);
        MeasureTraffic(jobs, meter, BrokerFigures.JobPackets, BrokerFigures.JobBytes, round);
    }

    /// <summary>Divides by the arrivals: an event has one at each receiver, a job one in the whole cluster.</summary>
    private static void MeasureTraffic(CountedLoad load, TrafficMeter meter, Figure packets, Figure bytes, Round round)
    {
        Samples singles = new();
        for (int number = 0; number < SingleCount; number++)
        {
            singles.Add(meter.During(() => Loads.One(load)).Packets / load.Tally.ArrivedCount);
        }

        round.Add(packets, singles.Median);
        round.Add(bytes, meter.During(() => Loads.Steady(load)).Bytes / load.Tally.ArrivedCount);
    }
}

using System.Collections.Generic;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Queue;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>
/// One sender, and 29 nodes with a subscriber or a worker: the traffic for events and jobs, and beside JetStream the
/// delay of events and the rate of jobs.
/// </summary>
internal sealed class ThirtyNodes : Measure
{
    private const int ReceiverCount = 29;
    private const int SingleCount = 5;
    private const int JobCount = 2000;

    private static readonly Figure _delay = BrokerFigures.Detail("median delay of steady events, 30 nodes", "ms");
    private static readonly Figure _peerDelay = BrokerFigures.OfJetStream(_delay);
    private static readonly Figure _peerJobs = BrokerFigures.OfJetStream(BrokerFigures.LargeJobRate);

    public override string Name => "broker-30";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures =>
    [
        BrokerFigures.EventPackets, BrokerFigures.EventBytes, BrokerFigures.Delay, BrokerFigures.JobPackets,
        BrokerFigures.JobBytes, BrokerFigures.LargeJobRate, _delay, _peerDelay, _peerJobs,
    ];

    public override void Run(Binary binary, Round round)
    {
        // JetStream is first, so that the delays have their ratio even if the jobs fail.
        double? peerDelay = MeasureJetStream(round);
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
            double delay = Loads.MedianDelayOf(events.Tally);
            round.Add(_delay, delay);
            if (peerDelay is { } yardstick)
            {
                round.Add(BrokerFigures.Delay, delay / yardstick);
            }
        }

        Loads.WarmUp(jobs);
        Loads.Finish(jobs);
        MeasureTraffic(jobs, meter, BrokerFigures.JobPackets, BrokerFigures.JobBytes, round);
        round.Add(BrokerFigures.LargeJobRate, Loads.Burst(jobs, JobCount));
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

    /// <returns>The median delay; null if NATS is not installed.</returns>
    private static double? MeasureJetStream(Round round)
    {
        if (!JetStreamCluster.IsInstalled)
        {
            round.Remark(JetStreamCluster.Missing);
            return null;
        }

        using JetStreamCluster cluster = new();
        using JetStreamEvents events = new(cluster, ReceiverCount);
        Loads.WarmUp(events);
        Loads.Steady(events);
        double delay = Loads.MedianDelayOf(events.Tally);
        round.Add(_peerDelay, delay);

        using JetStreamJobs jobs = new(cluster, ReceiverCount);
        Loads.WarmUp(jobs);
        round.Add(_peerJobs, Loads.Burst(jobs, JobCount));
        return delay;
    }
}

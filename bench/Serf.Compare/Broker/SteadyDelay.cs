using System.Collections.Generic;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>The delay of steady events from one sender to 29 subscribers, beside JetStream.</summary>
internal sealed class SteadyDelay : Measure
{
    private const int ReceiverCount = 29;

    private static readonly Figure _delay = BrokerFigures.Detail("median delay of steady events, 30 nodes", "ms");
    private static readonly Figure _peerDelay = BrokerFigures.OfJetStream(_delay);

    public override string Name => "broker-speed-delay";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [BrokerFigures.Delay, _delay, _peerDelay];

    public override void Run(Binary binary, Round round)
    {
        double delay = MeasureAgents(binary);
        round.Add(_delay, delay);
        if (!JetStreamCluster.IsInstalled)
        {
            round.Remark(JetStreamCluster.Missing);
            return;
        }

        using JetStreamCluster cluster = new();
        using JetStreamEvents events = new(cluster, ReceiverCount);
        Loads.WarmUp(events);
        Loads.Steady(events);
        double peerDelay = Loads.MedianDelayOf(events.Tally);
        round.Add(_peerDelay, peerDelay);
        round.Add(BrokerFigures.Delay, delay / peerDelay);
    }

    private static double MeasureAgents(Binary binary)
    {
        using ProductionSetup setup = new();
        using AgentCluster cluster = setup.Init(binary, ReceiverCount + 1);
        using EventLoad events = EventLoad.ToOthers(cluster.Nodes);
        Loads.WarmUp(events);
        _ = cluster.Settled(6);
        Loads.Steady(events);
        return Loads.MedianDelayOf(events.Tally);
    }
}

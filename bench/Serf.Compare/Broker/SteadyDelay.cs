using System.Collections.Generic;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>
/// The delay of steady events from one sender to four subscribers, beside the earlier release, JetStream and Valkey
/// or Redis. They are so far apart that each travels alone.
/// </summary>
internal sealed class SteadyDelay(EarlierRelease release) : Measure
{
    // Many more agents on one machine would measure how long they wait for its cores.
    private const int ReceiverCount = 4;

    private static readonly Figure _delay = BrokerFigures.Detail("median delay of steady events, 5 nodes", "ms");
    private static readonly Figure _jetStream = BrokerFigures.OfJetStream(_delay);
    private static readonly Figure _redis = BrokerFigures.OfRedis(_delay);

    public override string Name => "broker-speed-delay";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [BrokerFigures.Delay, _delay, _jetStream, _redis];

    public override void Run(Binary binary, Round round)
    {
        double delay = MeasureAgents(binary);
        round.Add(_delay, delay);
        if (release.Find(round) is { } earlier)
        {
            round.Add(BrokerFigures.Delay, delay / MeasureAgents(earlier));
        }

        if (JetStreamCluster.IsInstalled)
        {
            using JetStreamCluster cluster = new();
            using JetStreamEvents events = new(cluster, ReceiverCount);
            round.Add(_jetStream, DelayOf(events));
        }
        else
        {
            round.Remark(JetStreamCluster.Missing);
        }

        if (RedisCluster.IsInstalled)
        {
            using RedisCluster cluster = new(ReceiverCount + 1);
            using RedisEvents events = new(cluster, ReceiverCount);
            round.Add(_redis, DelayOf(events));
        }
        else
        {
            round.Remark(RedisCluster.Missing);
        }
    }

    private static double MeasureAgents(Binary binary)
    {
        using ProductionSetup setup = new();
        using AgentCluster cluster = setup.Init(binary, ReceiverCount + 1).Settled(ReceiverCount);
        using EventLoad events = EventLoad.ToOthers(cluster.Nodes);
        return DelayOf(events);
    }

    private static double DelayOf(CountedLoad events)
    {
        Loads.WarmUp(events);
        Loads.Steady(events);
        return Loads.MedianDelayOf(events.Tally);
    }
}

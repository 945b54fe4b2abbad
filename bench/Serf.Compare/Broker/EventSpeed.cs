using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>
/// A burst of events from one sender to four subscribers, beside the earlier release, JetStream and Valkey or Redis.
/// </summary>
internal sealed class EventSpeed(EarlierRelease release) : Measure
{
    private const int ReceiverCount = 4;

    // Several times what a store holds.
    private const int TrialCount = 300_000;
    private const string Subject = "events, 5 nodes";

    private static readonly Figure _toRedis = BrokerFigures.Ratio("events a second, 5 nodes / Valkey's or Redis's");
    private static readonly BurstFigures _agents = BurstFigures.OfAgents(Subject);
    private static readonly BurstFigures _jetStream = BurstFigures.OfJetStream(Subject);
    private static readonly BurstFigures _redis = BurstFigures.OfRedis(Subject);

    public override string Name => "broker-speed-events";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures =>
        [BrokerFigures.EventRate, BrokerFigures.EventCost, _toRedis, .. _agents.All, .. _jetStream.All, .. _redis.All];

    public override void Run(Binary binary, Round round)
    {
        Burst ours = MeasureAgents(binary);
        double rate = _agents.Add(round, ours);
        if (release.Find(round) is { } earlier)
        {
            round.Add(BrokerFigures.EventCost, ours.Costs.Sum() / MeasureAgents(earlier).Costs.Sum());
        }

        if (JetStreamCluster.IsInstalled)
        {
            round.Add(BrokerFigures.EventRate, rate / _jetStream.Add(round, MeasureJetStream(round)));
        }
        else
        {
            round.Remark(JetStreamCluster.Missing);
        }

        if (RedisCluster.IsInstalled)
        {
            round.Add(_toRedis, rate / _redis.Add(round, MeasureRedis(round)));
        }
        else
        {
            round.Remark(RedisCluster.Missing);
        }
    }

    private static Burst MeasureAgents(Binary binary)
    {
        using ProductionSetup setup = new();
        string smallStore = setup.SmallStoreFlag();

        // A member gets the full rate only when it has answered a ping.
        using AgentCluster cluster = setup.Init(binary, ReceiverCount + 1, _ => [smallStore])
            .Settled(ReceiverCount);
        using EventLoad events = EventLoad.ToOthers(cluster.Nodes);
        return Loads.Sustained(events, TrialCount, cluster.Processes);
    }

    private static Burst MeasureJetStream(Round round)
    {
        if (round.Number == 1)
        {
            round.Remark($"JetStream is {JetStreamCluster.Version}");
        }

        using JetStreamCluster cluster = new();
        using JetStreamEvents events = new(cluster, ReceiverCount);
        return Loads.Sustained(events, TrialCount, cluster.ServersOf("event"));
    }

    private static Burst MeasureRedis(Round round)
    {
        if (round.Number == 1)
        {
            round.Remark($"Valkey/Redis is {RedisCluster.Version}");
        }

        using RedisCluster cluster = new(ReceiverCount + 1);
        using RedisEvents events = new(cluster, ReceiverCount);
        return Loads.Sustained(events, TrialCount, cluster.Servers);
    }
}

using System.Collections.Generic;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Queue;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>Bursts of events and of jobs from one sender to four subscribers or workers, beside JetStream.</summary>
internal sealed class FiveNodes : Measure
{
    private const int ReceiverCount = 4;
    private const int EventCount = 50_000;
    private const int JobCount = 15_000;

    private static readonly Figure _events = BrokerFigures.Detail("events, 5 nodes", "1/s");
    private static readonly Figure _jobs = BrokerFigures.Detail("jobs, 5 nodes", "1/s");
    private static readonly Figure _peerEvents = BrokerFigures.OfJetStream(_events);
    private static readonly Figure _peerJobs = BrokerFigures.OfJetStream(_jobs);

    public override string Name => "broker-5";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures =>
        [BrokerFigures.EventRate, BrokerFigures.JobRate, _events, _peerEvents, _jobs, _peerJobs];

    public override void Run(Binary binary, Round round)
    {
        (double events, double jobs) = MeasureAgents(binary);
        round.Add(_events, events);
        round.Add(_jobs, jobs);
        if (!JetStreamCluster.IsInstalled)
        {
            round.Remark(JetStreamCluster.Missing);
            return;
        }

        (double peerEvents, double peerJobs) = MeasureJetStream();
        round.Add(_peerEvents, peerEvents);
        round.Add(_peerJobs, peerJobs);
        round.Add(BrokerFigures.EventRate, events / peerEvents);
        round.Add(BrokerFigures.JobRate, jobs / peerJobs);
    }

    private static (double Events, double Jobs) MeasureAgents(Binary binary)
    {
        using ProductionSetup setup = new();
        string pipe = setup.PathOf("starts");

        // A member gets the full rate only when it has answered a ping.
        using AgentCluster cluster = setup.Init(binary, ReceiverCount + 1, AgentItems.Install(pipe)).Settled(ReceiverCount);
        using AgentItems jobs = new(cluster.Nodes[0], pipe, scrambles: true);
        double jobRate = RateOf(jobs, JobCount);
        using EventLoad events = EventLoad.ToOthers(cluster.Nodes);
        return (RateOf(events, EventCount), jobRate);
    }

    private static (double Events, double Jobs) MeasureJetStream()
    {
        using JetStreamCluster cluster = new();
        using JetStreamJobs jobs = new(cluster, ReceiverCount);
        double jobRate = RateOf(jobs, JobCount);
        using JetStreamEvents events = new(cluster, ReceiverCount);
        return (RateOf(events, EventCount), jobRate);
    }

    private static double RateOf(CountedLoad load, int count)
    {
        Loads.WarmUp(load);
        return Loads.Burst(load, count);
    }
}

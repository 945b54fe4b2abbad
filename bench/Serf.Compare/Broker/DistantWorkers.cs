using System;
using System.Collections.Generic;
using Serf.Compare.Agents;
using Serf.Compare.Links;
using Serf.Compare.Measures;
using Serf.Compare.Queue;
using Serf.Compare.Report;

namespace Serf.Compare.Broker;

/// <summary>Whether more workers do more jobs when round trips are the limit, and not the processors.</summary>
internal sealed class DistantWorkers : Measure
{
    private const int WorkerCount = 9;

    // The last round trips of a burst are not full. With fewer jobs for each worker, they would decide the rate.
    private const int JobCountOfOne = 1000;
    private const int JobCountOfAll = 4000;

    private static readonly TimeSpan _roundTrip = TimeSpan.FromMilliseconds(120);
    private static readonly Figure _one = BrokerFigures.Detail("jobs of one worker 120 ms away", "1/s");
    private static readonly Figure _all = BrokerFigures.Detail("jobs of nine workers 120 ms away", "1/s");

    public override string Name => "broker-distance";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [BrokerFigures.Distance, _one, _all];

    public override void Run(Binary binary, Round round)
    {
        using DelayedNetwork network = new(WorkerCount + 1, _roundTrip);
        double one = RateOf(binary, 1, JobCountOfOne);
        round.Add(_one, one);
        double all = RateOf(binary, WorkerCount, JobCountOfAll);
        round.Add(_all, all);
        round.Add(BrokerFigures.Distance, all / one);
    }

    private static double RateOf(Binary binary, int workerCount, int jobCount)
    {
        using ProductionSetup setup = new();
        string pipe = setup.PathOf("starts");
        using AgentCluster cluster =
            setup.Init(binary, workerCount + 1, AgentItems.Install(pipe), DelayedNetwork.AddressesOf).Settled(1);
        using AgentItems jobs = new(cluster.Nodes[0], pipe, scrambles: true);
        return Loads.Sustained(jobs, jobCount, []).PerSecond;
    }
}

using System;
using System.Collections.Generic;
using Serf.Compare.Agents;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Measures;

/// <summary>
/// The time from the call that sends an event to its record in each node's RPC stream. The next event follows when all
/// nodes have the last one, after a random pause, so that it hits the timers of the agents at random.
/// </summary>
internal sealed class EventLatency : Measure
{
    private const int EventCount = 40;

    private static readonly TimeSpan _quiet = TimeSpan.FromSeconds(5);

    private readonly int _nodeCount;
    private readonly bool _isProduction;
    private readonly Figure _half;
    private readonly Figure _most;
    private readonly Figure _last;
    private readonly Figure _spread;

    public EventLatency(int nodeCount, bool isProduction = false)
    {
        _nodeCount = nodeCount;
        _isProduction = isProduction;
        string nodes = $"{nodeCount} nodes{(isProduction ? ProductionSetup.Words : "")}";
        _half = Figure.AtMost($"event to each of {nodes}: p50", "ms", 0.05);
        _most = Figure.AtMost($"event to each of {nodes}: p90", "ms", 0.05);
        _last = Figure.AtMost($"event to each of {nodes}: maximum", "ms", 0.1);
        _spread = new($"event to each of {nodes}: maximum / p50", "", new Goal(GoalKind.AtMost, 3));
    }

    public override string Name => _isProduction ? "production-latency" : $"latency{_nodeCount}";

    public override IReadOnlyList<Figure> Figures =>
        _isProduction ? [_half, _most, _last] : [_half, _most, _last, _spread];

    public override void Run(Binary binary, Round round)
    {
        if (_isProduction && !binary.IsNative)
        {
            return;
        }

        Samples latencies;
        using (ProductionSetup? setup = _isProduction ? new() : null)
        using (AgentCluster cluster = setup?.Init(binary, _nodeCount) ?? AgentCluster.Of(binary, _nodeCount))
        {
            using EventLoad load = new(cluster.Settled().Nodes);
            latencies = LatenciesOf(load, round);
            round.RemarkLosses(load, EventCount);
        }

        round.Add(_half, latencies.Median);
        round.Add(_most, latencies.Quantile(0.9));
        round.Add(_last, latencies.Most);
        if (!_isProduction)
        {
            round.Add(_spread, latencies.Most / latencies.Median);
        }
    }

    private Samples LatenciesOf(EventLoad load, Round round)
    {
        Random random = new(round.Number);
        load.Begin(EventCount);
        Samples latencies = new();

        // The first event also loads the programs' pages, and the client compiles its methods.
        for (int number = 0; number < EventCount; number++)
        {
            int before = load.Tally.ArrivedCount;
            load.Send(number);
            load.Await(before + _nodeCount, _quiet);
            for (int node = 0; node < _nodeCount; node++)
            {
                if (number > 0 && load.Tally.HasArrived(node, number))
                {
                    latencies.Add(load.Tally.LatencyOf(node, number).TotalMilliseconds);
                }
            }

            load.Linger(TimeSpan.FromMilliseconds(random.Next(100, 400)));
        }

        return latencies;
    }
}

using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using Serf.Compare.Agents;
using Serf.Compare.Broker;
using Serf.Compare.Measures;
using Serf.Compare.Posix;
using Serf.Compare.Queue;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Senders;

/// <summary>
/// Jobs from senders that wait for each answer or result, as applications do, beside JetStream and Valkey or Redis.
/// Each system has three servers, and two workers that hold at most 32 jobs.
/// </summary>
internal sealed class WaitingSpeed : Measure
{
    private const int NodeCount = JetStreamCluster.ServerCount;
    private const int WorkerCount = NodeCount - 1;
    private const int HttpPort = 17374;
    private const int Many = WaitingLoad.SenderCountMax;

    private static readonly TimeSpan _time = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _warmUpTime = TimeSpan.FromSeconds(0.3);
    private static readonly Workload _warmUp = new("warm-up", Many, Parcel.Size, AwaitsResult: false);

    private static readonly Row[] _rows =
    [
        new(new("time to a job's result", 1, Parcel.Size, AwaitsResult: true), "ms"),
        new(new("jobs of 1 waiting sender", 1, Parcel.Size, AwaitsResult: false)),
        new(new($"jobs of {Many} waiting senders", Many, Parcel.Size, AwaitsResult: false)),
        new(new($"results for {Many} waiting senders", Many, Parcel.Size, AwaitsResult: true)),
        new(new($"jobs of 4 kB of {Many} waiting senders", Many, 4000, AwaitsResult: false)),
        new(new("time to the result of a job of 50 kB", 1, 50_000, AwaitsResult: true), "ms"),
        new(new($"jobs of 50 kB of {Many} waiting senders", Many, 50_000, AwaitsResult: false)),
    ];

    // In the order of the values of MeasureRows.
    private static readonly Line[] _lines = [.. _rows.SelectMany(row => new[] { row.Speed, row.Cost })];

    public override string Name => "broker-senders";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures =>
        [.. _lines.SelectMany(line => new[] { line.ToJetStream, line.ToRedis, line.Ours, line.JetStream, line.Redis })];

    public override void Run(Binary binary, Round round)
    {
        double[] ours = MeasureAgents(binary);
        foreach ((Line line, double value) in _lines.Zip(ours))
        {
            round.Add(line.Ours, value);
        }

        if (JetStreamCluster.IsInstalled)
        {
            Compare(MeasureJetStream(round), line => line.JetStream, line => line.ToJetStream);
        }
        else
        {
            round.Remark(JetStreamCluster.Missing);
        }

        if (RedisCluster.IsInstalled)
        {
            Compare(MeasureRedis(round), line => line.Redis, line => line.ToRedis);
        }
        else
        {
            round.Remark(RedisCluster.Missing);
        }

        void Compare(double[] theirs, Func<Line, Figure> figure, Func<Line, Figure> ratio)
        {
            for (int index = 0; index < _lines.Length; index++)
            {
                round.Add(figure(_lines[index]), theirs[index]);
                round.Add(ratio(_lines[index]), ours[index] / theirs[index]);
            }
        }
    }

    private static double[] MeasureAgents(Binary binary)
    {
        using ProductionSetup setup = new();
        string pipe = setup.PathOf("starts");
        IPEndPoint http = new(Node.IpOf(0), HttpPort);
        Func<int, string[]> worker = AgentItems.Install(pipe, options: Loads.PrefetchOption);

        // A member gets the full rate only when it has answered a ping.
        using AgentCluster cluster = setup
            .Init(binary, NodeCount, number => number == 0 ? [$"-http-addr={http}"] : worker(number))
            .Settled();
        return MeasureRows(pipe, cluster.Processes, _ => new HttpSender(http));
    }

    private static double[] MeasureJetStream(Round round)
    {
        if (round.Number == 1)
        {
            round.Remark($"JetStream is {JetStreamCluster.Version}");
        }

        using JetStreamCluster cluster = new();
        using JetStreamJobs workers = new(cluster, WorkerCount);
        return MeasureRows(
            JetStreamJobs.PipeOf(cluster), cluster.Servers, number => new JetStreamSender(cluster, number));
    }

    private static double[] MeasureRedis(Round round)
    {
        if (round.Number == 1)
        {
            round.Remark($"Valkey/Redis is {RedisCluster.Version}");
        }

        using RedisCluster cluster = new(NodeCount);
        using RedisWorkers workers = new(cluster, WorkerCount);
        return MeasureRows(workers.PipePath, cluster.Servers, number => new RedisSender(cluster, number));
    }

    private static double[] MeasureRows(string pipe, IReadOnlyList<ChildProcess> servers, Func<int, ISender> open)
    {
        using WaitingLoad load = new(pipe, open);
        ServerTime time = new(servers);
        _ = load.Run(_warmUp, _warmUpTime);
        _ = time.TakeWhenCalm();
        return [.. _rows.SelectMany(row => row.Measure(load, time))];
    }

    /// <summary>What is measured of a workload.</summary>
    private sealed class Row(Workload workload, string unit = "1/s")
    {
        /// <summary>Its rate, or the median wait if the unit is a time.</summary>
        public Line Speed { get; } = new(workload.Name, unit);

        public Line Cost { get; } = new($"{workload.Name}: CPU time of the servers for a job", "µs");

        public double[] Measure(WaitingLoad load, ServerTime time)
        {
            (double perSecond, double milliseconds, int count) = load.Run(workload, _time);
            return [Speed.Ours.IsMoreBetter ? perSecond : milliseconds, time.TakeWhenCalm() / count];
        }
    }

    /// <summary>The figures of one measurement on all systems.</summary>
    private sealed class Line(string name, string unit)
    {
        public Figure Ours { get; } = BrokerFigures.Detail(name, unit);

        public Figure JetStream => BrokerFigures.OfJetStream(Ours);

        public Figure Redis => BrokerFigures.OfRedis(Ours);

        public Figure ToJetStream => BrokerFigures.Ratio($"{name} / JetStream's");

        public Figure ToRedis => BrokerFigures.Ratio($"{name} / Valkey's or Redis's");
    }
}

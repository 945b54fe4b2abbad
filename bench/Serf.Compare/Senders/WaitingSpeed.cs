using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using Serf.Compare.Agents;
using Serf.Compare.Broker;
using Serf.Compare.Measures;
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

    // The large jobs are last, because a system may still be writing them when they have started.
    private static readonly Row[] _rows =
    [
        new(new("time to a job's result", 1, Parcel.Size, AwaitsResult: true), "ms"),
        new(new("jobs of 1 waiting sender", 1, Parcel.Size, AwaitsResult: false)),
        new(new($"jobs of {Many} waiting senders", Many, Parcel.Size, AwaitsResult: false)),
        new(new($"results for {Many} waiting senders", Many, Parcel.Size, AwaitsResult: true)),
        new(new($"jobs of 4 kB of {Many} waiting senders", Many, 4000, AwaitsResult: false)),
    ];

    public override string Name => "broker-senders";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures =>
        [.. _rows.SelectMany(row => new[] { row.ToJetStream, row.ToRedis, row.Ours, row.JetStream, row.Redis })];

    public override void Run(Binary binary, Round round)
    {
        double[] ours = MeasureAgents(binary);
        foreach ((Row row, double value) in _rows.Zip(ours))
        {
            round.Add(row.Ours, value);
        }

        if (JetStreamCluster.IsInstalled)
        {
            Compare(MeasureJetStream(round), row => row.JetStream, row => row.ToJetStream);
        }
        else
        {
            round.Remark(JetStreamCluster.Missing);
        }

        if (RedisCluster.IsInstalled)
        {
            Compare(MeasureRedis(round), row => row.Redis, row => row.ToRedis);
        }
        else
        {
            round.Remark(RedisCluster.Missing);
        }

        void Compare(double[] theirs, Func<Row, Figure> figure, Func<Row, Figure> ratio)
        {
            for (int index = 0; index < _rows.Length; index++)
            {
                round.Add(figure(_rows[index]), theirs[index]);
                round.Add(ratio(_rows[index]), ours[index] / theirs[index]);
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
        return MeasureRows(pipe, _ => new HttpSender(http));
    }

    private static double[] MeasureJetStream(Round round)
    {
        if (round.Number == 1)
        {
            round.Remark($"JetStream is {JetStreamCluster.Version}");
        }

        using JetStreamCluster cluster = new();
        using JetStreamJobs workers = new(cluster, WorkerCount);
        return MeasureRows(JetStreamJobs.PipeOf(cluster), number => new JetStreamSender(cluster, number));
    }

    private static double[] MeasureRedis(Round round)
    {
        if (round.Number == 1)
        {
            round.Remark($"Valkey/Redis is {RedisCluster.Version}");
        }

        using RedisCluster cluster = new(NodeCount);
        using RedisWorkers workers = new(cluster, WorkerCount);
        return MeasureRows(workers.PipePath, number => new RedisSender(cluster, number));
    }

    private static double[] MeasureRows(string pipe, Func<int, ISender> open)
    {
        using WaitingLoad load = new(pipe, open);
        _ = load.Run(_warmUp, _warmUpTime);
        return Array.ConvertAll(_rows, row => row.Measure(load));
    }

    /// <summary>The figures of a workload: its rate, or the median wait if the unit is a time.</summary>
    private sealed class Row(Workload workload, string unit = "1/s")
    {
        public Figure Ours { get; } = BrokerFigures.Detail(workload.Name, unit);

        public Figure JetStream => BrokerFigures.OfJetStream(Ours);

        public Figure Redis => BrokerFigures.OfRedis(Ours);

        public Figure ToJetStream => BrokerFigures.Ratio($"{workload.Name} / JetStream's");

        public Figure ToRedis => BrokerFigures.Ratio($"{workload.Name} / Valkey's or Redis's");

        public double Measure(WaitingLoad load)
        {
            (double perSecond, double milliseconds) = load.Run(workload, _time);
            return Ours.IsMoreBetter ? perSecond : milliseconds;
        }
    }
}

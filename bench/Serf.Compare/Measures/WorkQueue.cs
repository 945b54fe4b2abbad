using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Queue;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>
/// Jobs for <c>one:</c> workers, which HashiCorp Serf lacks, from an agent without a handler: how soon and how many
/// start, and how many packets a job takes in a large cluster.
/// </summary>
internal sealed class WorkQueue : Measure
{
    private const int WorkerCount = 5;
    private const int SingleCount = 100;
    private const int BulkCount = 50_000;
    private const int CrowdCount = 100;
    private const int SteadyCount = 20;

    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(1);

    // Longer than a sender waits for a node that has taken a job: a second start would come in this time.
    private static readonly TimeSpan _aftermath = TimeSpan.FromSeconds(5);

    private static readonly Figure _rate = new("5 nodes: jobs, each done once", "1/s", new Goal(GoalKind.AtLeast, 5000));
    private static readonly Figure _cost = new("5 nodes: processor time for each, without the workers", "µs");
    private static readonly Figure _half = new("5 nodes: from sending to the start, p50", "ms", new Goal(GoalKind.AtMost, 5));
    private static readonly Figure _most = new("5 nodes: from sending to the start, p90", "ms");
    private static readonly Packets _first = new("the first job", Goal.None);
    private static readonly Packets _steady = new("each later job", new Goal(GoalKind.AtMost, 30));

    public override string Name => "queue";

    public override IReadOnlyList<Figure> Figures => [_rate, _cost, _half, _most, .. _first.Figures, .. _steady.Figures];

    public override void Run(Binary binary, Round round)
    {
        if (!binary.IsNative)
        {
            return;
        }

        DirectoryInfo directory = Directory.CreateTempSubdirectory("serf-compare-queue-");
        try
        {
            string pipe = Path.Combine(directory.FullName, "starts");
            _ = Command.Run(_limit, "mkfifo", pipe);
            using (AgentCluster cluster = Start(binary, WorkerCount, directory, pipe))
            {
                using AgentItems load = new(cluster.Nodes[0], pipe);
                MeasureSpeed(load, cluster, round);
            }

            MeasurePackets(binary, directory, pipe, round);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    /// <summary>Starts the sender, and then the nodes with a worker.</summary>
    private static AgentCluster Start(Binary binary, int workerCount, DirectoryInfo directory, string pipe)
    {
        string place = directory.CreateSubdirectory($"{workerCount}").FullName;
        string script = Path.Combine(place, "worker.pl");
        File.WriteAllText(script, AgentItems.Worker);
        string[] worker = [$"-event-worker=one:{AgentItems.Queue}=perl {script} {pipe}"];
        return new AgentCluster(
            [.. Enumerable.Repeat(binary, workerCount + 1)],
            limitSeconds: 120,
            "-join",
            groupSize: 10,
            number => [$"-event-store={Path.Combine(place, $"{number}")}", .. number == 0 ? [] : worker]).Settled();
    }

    private static void MeasureSpeed(ItemLoad load, AgentCluster cluster, Round round)
    {
        Random random = new(round.Number);
        Samples delays = new();
        load.Begin(SingleCount);
        for (int number = 0; number < SingleCount; number++)
        {
            SendOne(load, number, TimeSpan.FromMilliseconds(random.Next(20, 80)));
            delays.Add(load.Tally.LatencyOf(0, number).TotalMilliseconds);
        }

        load.RequireOnce();
        round.Add(_half, delays.Median);
        round.Add(_most, delays.Quantile(0.9));

        load.Begin(BulkCount);
        double before = cluster.ProcessorMicroseconds;
        TimeSpan taken = load.SendAll(_limit);
        load.Linger(_aftermath);
        load.RequireOnce();
        round.Add(_rate, BulkCount / taken.TotalSeconds);
        round.Add(_cost, (cluster.ProcessorMicroseconds - before) / BulkCount);
    }

    private static void MeasurePackets(Binary binary, DirectoryInfo directory, string pipe, Round round)
    {
        if (!Conditions.IsIsolated)
        {
            round.Remark("packets are counted only in a network namespace of this program");
            return;
        }

        using AgentCluster cluster = Start(binary, CrowdCount, directory, pipe);
        using AgentItems load = new(cluster.Nodes[0], pipe);
        CountPackets(load, 1, _aftermath, _first, round);
        CountPackets(load, SteadyCount, TimeSpan.FromSeconds(1), _steady, round);
    }

    private static void CountPackets(ItemLoad load, int jobCount, TimeSpan pause, Packets figures, Round round)
    {
        using PacketCount count = new();
        load.Begin(jobCount);
        for (int number = 0; number < jobCount; number++)
        {
            SendOne(load, number, pause);
        }

        PacketKinds packets = count.End();
        load.RequireOnce();
        round.Add(figures.Leases, packets.Leases / (double)jobCount);
        round.Add(figures.Completions, packets.Completions / (double)jobCount);
        round.Add(figures.Events, packets.Events / (double)jobCount);
    }

    private static void SendOne(ItemLoad load, int number, TimeSpan pause)
    {
        load.Send(number);
        if (!load.Await(number + 1, _limit))
        {
            throw new TimeoutException($"No worker has started job {number}.");
        }

        load.Linger(pause);
    }

    private sealed class Packets(string job, Goal leases)
    {
        public Figure Leases { get; } =
            new($"{CrowdCount} nodes, {job}: lease requests, responses, notifications", "packets", leases);

        public Figure Completions { get; } = new($"{CrowdCount} nodes, {job}: completions, acks", "packets");

        public Figure Events { get; } = new($"{CrowdCount} nodes, {job}: its event, and the tree", "packets");

        public Figure[] Figures => [Leases, Completions, Events];
    }
}

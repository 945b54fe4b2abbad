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
/// start, beside NATS, and how many packets a job takes in a large cluster.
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

    private static readonly Speed _agents =
        new("5 nodes", new Goal(GoalKind.AtLeast, 5000), new Goal(GoalKind.AtMost, 5));

    private static readonly Speed _group = new("NATS queue group of 5", Goal.None, Goal.None);
    private static readonly Speed _stream = new("JetStream work queue with 5", Goal.None, Goal.None);
    private static readonly Figure _ratio = new("jobs a second / those of JetStream", "", new Goal(GoalKind.AtLeast, 0.5));
    private static readonly Packets _first = new("the first job", Goal.None);
    private static readonly Packets _steady = new("each later job", new Goal(GoalKind.AtMost, 30));

    public override string Name => "queue";

    public override IReadOnlyList<Figure> Figures =>
        [.. _agents.Figures, .. _group.Figures, .. _stream.Figures, _ratio, .. _first.Figures, .. _steady.Figures];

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
            double rate;
            using (AgentCluster cluster = Start(binary, WorkerCount, directory, pipe))
            {
                using AgentItems load = new(cluster.Nodes[0], pipe);
                rate = MeasureSpeed(load, () => cluster.ProcessorMicroseconds, _agents, round);
            }

            string[] stored = ["-js", "-sd", Path.Combine(directory.FullName, "nats")];
            if (binary != round.Peer && MeasureNats(_stream, stored, pipe, round) is { } natsRate)
            {
                round.Add(_ratio, rate / natsRate);
                _ = MeasureNats(_group, [], pipe, round);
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
        string[] worker = [$"-event-worker=one:cmp=perl {script} {pipe}"];
        return new AgentCluster(
            [.. Enumerable.Repeat(binary, workerCount + 1)],
            limitSeconds: 120,
            "-join",
            groupSize: 10,
            number => [$"-event-store={Path.Combine(place, $"{number}")}", .. number == 0 ? [] : worker]).Settled();
    }

    /// <returns>Jobs a second; null if NATS is not installed.</returns>
    private static double? MeasureNats(Speed figures, string[] flags, string pipe, Round round)
    {
        using NatsServer? server = NatsServer.TryStart(flags);
        if (server is null)
        {
            round.Remark(NatsServer.Missing);
            return null;
        }

        using NatsItems load = new(server, isStored: figures == _stream, WorkerCount, pipe);
        load.Linger(TimeSpan.FromSeconds(2));
        return MeasureSpeed(load, () => server.ProcessorTime.TotalMicroseconds, figures, round);
    }

    /// <param name="spent">Microseconds of processor time so far, of all agents or of the server.</param>
    /// <returns>Jobs a second.</returns>
    private static double MeasureSpeed(ItemLoad load, Func<double> spent, Speed figures, Round round)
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
        round.Add(figures.Half, delays.Median);
        round.Add(figures.Most, delays.Quantile(0.9));

        load.Begin(BulkCount);
        double before = spent();
        TimeSpan taken = load.SendAll(_limit);
        load.Linger(_aftermath);
        load.RequireOnce();
        round.Add(figures.Rate, BulkCount / taken.TotalSeconds);
        round.Add(figures.Cost, (spent() - before) / BulkCount);
        return BulkCount / taken.TotalSeconds;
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

    private sealed class Speed(string queue, Goal rate, Goal half)
    {
        public Figure Rate { get; } = new($"{queue}: jobs, each done once", "1/s", rate);

        public Figure Cost { get; } = new($"{queue}: processor time for each, without the workers", "µs");

        public Figure Half { get; } = new($"{queue}: from sending to the start, p50", "ms", half);

        public Figure Most { get; } = new($"{queue}: from sending to the start, p90", "ms");

        public Figure[] Figures => [Rate, Cost, Half, Most];
    }

    private sealed class Packets(string job, Goal leases)
    {
        public Figure Leases { get; } =
            new($"{CrowdCount} nodes, {job}: lease requests, responses, notifications", "packets", leases);

        public Figure Completions { get; } = new($"{CrowdCount} nodes, {job}: completions, acks", "packets");

        public Figure Events { get; } = new($"{CrowdCount} nodes, {job}: its event", "packets");

        public Figure[] Figures => [Leases, Completions, Events];
    }
}

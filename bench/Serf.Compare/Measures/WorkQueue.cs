using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Queue;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>
/// Items for <c>one:</c> workers, which HashiCorp Serf lacks, from an agent without a handler: how soon and how many
/// start, beside NATS, and how many packets an item takes in a large cluster.
/// </summary>
internal sealed class WorkQueue : Measure
{
    private const int WorkerCount = 5;
    private const int SingleCount = 100;
    private const int BulkCount = 50_000;
    private const int CrowdCount = 100;
    private const int SteadyCount = 20;

    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(1);

    // Longer than a sender waits for a node that has taken an item: a second start would come in this time.
    private static readonly TimeSpan _aftermath = TimeSpan.FromSeconds(5);

    private static readonly Speed _agents =
        new("5 nodes", new Goal(GoalKind.AtLeast, 5000), new Goal(GoalKind.AtMost, 5));

    private static readonly Speed _group = new("NATS queue group of 5", Goal.None, Goal.None);
    private static readonly Speed _stream = new("JetStream work queue with 5", Goal.None, Goal.None);
    private static readonly Packets _first = new("the first item", Goal.None);
    private static readonly Packets _steady = new("each later item", new Goal(GoalKind.AtMost, 30));

    public override string Name => "queue";

    public override IReadOnlyList<Figure> Figures =>
        [.. _agents.Figures, .. _group.Figures, .. _stream.Figures, .. _first.Figures, .. _steady.Figures];

    public override void Run(Binary binary, Round round)
    {
        if (!binary.IsNative)
        {
            return;
        }

        DirectoryInfo folder = Directory.CreateTempSubdirectory("serf-compare-queue-");
        try
        {
            string pipe = Path.Combine(folder.FullName, "starts");
            _ = Command.Run(_limit, "mkfifo", pipe);
            using (AgentCluster cluster = Start(binary, WorkerCount, folder, pipe))
            {
                using AgentItems load = new(cluster.Nodes[0], pipe);
                MeasureSpeed(
                    load, () => cluster.Nodes.Sum(node => node.Process.ProcessorTime.TotalMicroseconds), _agents, round);
            }

            MeasureNats(_group, [], pipe, round);
            MeasureNats(_stream, ["-js", "-sd", Path.Combine(folder.FullName, "nats")], pipe, round);
            MeasurePackets(binary, folder, pipe, round);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Starts the sender, and then the nodes with a worker.</summary>
    private static AgentCluster Start(Binary binary, int workerCount, DirectoryInfo folder, string pipe)
    {
        string place = folder.CreateSubdirectory($"{workerCount}").FullName;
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

    private static void MeasureNats(Speed figures, string[] flags, string pipe, Round round)
    {
        using NatsServer? server = NatsServer.TryStart(flags);
        if (server is null)
        {
            round.Remark(NatsServer.Missing);
            return;
        }

        using NatsItems load = new(server, isStored: figures == _stream, WorkerCount, pipe);
        load.Linger(TimeSpan.FromSeconds(2));
        MeasureSpeed(load, () => server.ProcessorTime.TotalMicroseconds, figures, round);
    }

    /// <param name="spent">Microseconds of processor time so far, of all agents or of the server.</param>
    private static void MeasureSpeed(ItemLoad load, Func<double> spent, Speed figures, Round round)
    {
        Random random = new(round.Number);
        Samples delays = new();
        load.Begin(SingleCount);
        for (int number = 0; number < SingleCount; number++)
        {
            SendOne(load, number, TimeSpan.FromMilliseconds(random.Next(20, 80)));
            delays.Add(load.Tally.LatencyOf(0, number).TotalMilliseconds);
        }

        RequireOnce(load);
        round.Add(figures.Half, delays.Median);
        round.Add(figures.Most, delays.Quantile(0.9));

        load.Begin(BulkCount);
        double before = spent();
        TimeSpan taken = load.SendAll(_limit);
        load.Linger(_aftermath);
        RequireOnce(load);
        round.Add(figures.Rate, BulkCount / taken.TotalSeconds);
        round.Add(figures.Cost, (spent() - before) / BulkCount);
    }

    private static void MeasurePackets(Binary binary, DirectoryInfo folder, string pipe, Round round)
    {
        if (!Conditions.IsIsolated)
        {
            round.Remark("packets are counted only in a network namespace of this program");
            return;
        }

        using AgentCluster cluster = Start(binary, CrowdCount, folder, pipe);
        using AgentItems load = new(cluster.Nodes[0], pipe);
        CountPackets(load, 1, _aftermath, _first, round);
        CountPackets(load, SteadyCount, TimeSpan.FromSeconds(1), _steady, round);
    }

    private static void CountPackets(ItemLoad load, int itemCount, TimeSpan pause, Packets figures, Round round)
    {
        using PacketCount count = new();
        load.Begin(itemCount);
        for (int number = 0; number < itemCount; number++)
        {
            SendOne(load, number, pause);
        }

        PacketKinds packets = count.End();
        RequireOnce(load);
        round.Add(figures.Questions, packets.Questions / (double)itemCount);
        round.Add(figures.Marks, packets.Marks / (double)itemCount);
        round.Add(figures.Events, packets.Events / (double)itemCount);
    }

    private static void SendOne(ItemLoad load, int number, TimeSpan pause)
    {
        load.Send(number);
        if (!load.Await(number + 1, _limit))
        {
            throw new TimeoutException($"No worker has started item {number}.");
        }

        load.Linger(pause);
    }

    private static void RequireOnce(ItemLoad load)
    {
        if (load.Tally.ArrivedCount < load.Tally.EventCount || load.Tally.RepeatedCount > 0)
        {
            throw new InvalidOperationException(
                $"{load.Tally.ArrivedCount} of {load.Tally.EventCount} items have started, "
                + $"{load.Tally.RepeatedCount} of them again.");
        }
    }

    private sealed class Speed(string queue, Goal rate, Goal half)
    {
        public Figure Rate { get; } = new($"{queue}: items, each done once", "1/s", rate);

        public Figure Cost { get; } = new($"{queue}: processor time for each, without the workers", "µs");

        public Figure Half { get; } = new($"{queue}: from sending to the start, p50", "ms", half);

        public Figure Most { get; } = new($"{queue}: from sending to the start, p90", "ms");

        public Figure[] Figures => [Rate, Cost, Half, Most];
    }

    private sealed class Packets(string item, Goal questions)
    {
        public Figure Questions { get; } =
            new($"{CrowdCount} nodes, {item}: questions, answers, calls", "packets", questions);

        public Figure Marks { get; } = new($"{CrowdCount} nodes, {item}: done marks, receipts", "packets");

        public Figure Events { get; } = new($"{CrowdCount} nodes, {item}: its event", "packets");

        public Figure[] Figures => [Questions, Marks, Events];
    }
}

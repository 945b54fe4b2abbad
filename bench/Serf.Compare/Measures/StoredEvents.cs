using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Measures;

/// <summary>
/// The event store, which HashiCorp Serf lacks: confirmed events a second, events that a worker handles,
/// and a node that has missed a million events.
/// </summary>
internal sealed class StoredEvents : Measure
{
    private const int PublishedCount = 500_000;
    private const int HandledCount = 100_000;
    private const int MissedCount = 1_000_000;

    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(3);
    private static readonly Figure _published = new("events sent and confirmed as stored, one agent", "1/s");
    private static readonly Figure _publishedCost = new("the same: processor time of the agent for each", "µs");
    private static readonly Figure _handledCost = new("the same: processor time of the agent for each event", "µs");
    private static readonly Figure _fetchedCost = new("the same: processor time of both agents", "s");

    private static readonly Figure _handled =
        new("events handled by a worker", "1/s", new Goal(GoalKind.AtLeast, 20_000));

    private static readonly Figure _fetched =
        new("a node fetches 1,000,000 missed events", "s", new Goal(GoalKind.AtMost, 10));

    private static readonly Figure _memory =
        new("the same: more memory than before", "MiB", new Goal(GoalKind.AtMost, 32));

    public override string Name => "store";

    public override IReadOnlyList<Figure> Figures =>
        [_published, _publishedCost, _handled, _handledCost, _fetched, _fetchedCost, _memory];

    public override void Run(Binary binary, Round round)
    {
        if (!binary.IsNative)
        {
            return;
        }

        DirectoryInfo directory = Directory.CreateTempSubdirectory("serf-compare-store-");
        try
        {
            MeasureHandled(binary, directory.CreateSubdirectory("worker"), round);
            MeasureMissed(binary, directory.CreateSubdirectory("missed"), round);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private static void MeasureHandled(Binary binary, DirectoryInfo directory, Round round)
    {
        const string Worker = """-event-worker=user=perl -ne 'BEGIN { $| = 1 } print "ok\n"'""";
        using (Node plain = new(binary, 0, StoreFlag(directory, "published")))
        {
            round.Add(_published, PublishedCount / Publish(plain, PublishedCount).TotalSeconds);
            round.Add(_publishedCost, plain.Process.ProcessorTime.TotalMicroseconds / PublishedCount);
        }

        using Node node = new(binary, 0, StoreFlag(directory, "handled"), Worker);
        using RpcClient client = node.Open();
        long start = Stopwatch.GetTimestamp();
        Publish(node, HandledCount);
        Await("the worker is done", () => client.WaitingEvents() == 0);
        round.Add(_handled, HandledCount / Stopwatch.GetElapsedTime(start).TotalSeconds);
        round.Add(_handledCost, node.Process.ProcessorTime.TotalMicroseconds / HandledCount);
    }

    private static void MeasureMissed(Binary binary, DirectoryInfo directory, Round round)
    {
        string size = Path.Combine(directory.FullName, "size.json");
        File.WriteAllText(size, """{"event_store_size": "256MiB"}""");
        string[] flags = [$"-config-file={size}"];
        using Node first = new(binary, 0, [StoreFlag(directory, "first"), .. flags]);
        using RpcClient sender = first.Open();
        string[] second = [StoreFlag(directory, "second"), $"-join={first.Gossip}", .. flags];
        long before;
        using (Node node = new(binary, 1, second))
        {
            using RpcClient client = node.Open();
            Await("the second node is there", () => sender.Members() is { All: 2, Failed: 0 });
            Thread.Sleep(TimeSpan.FromSeconds(2));
            before = Memory.Of(node.Process.Id).Resident;
        }

        Publish(first, MissedCount);
        TimeSpan spent = first.Process.ProcessorTime;
        using Node late = new(binary, 1, second);
        using RpcClient listener = late.Open();
        long most = before;
        Await("the missed events are there", () =>
        {
            most = Math.Max(most, Memory.Of(late.Process.Id).Resident);
            return listener.FetchedEvents() >= MissedCount;
        });
        round.Add(_fetched, Stopwatch.GetElapsedTime(late.StartedAt).TotalSeconds);
        round.Add(_fetchedCost, (first.Process.ProcessorTime - spent + late.Process.ProcessorTime).TotalSeconds);
        round.Add(_memory, (most - before) / Memory.Mebibyte);
    }

    private static string StoreFlag(DirectoryInfo directory, string name) =>
        $"-event-store={Path.Combine(directory.FullName, name)}";

    private static TimeSpan Publish(Node node, int count)
    {
        using EventLoad load = new([node]);
        load.Begin(count);
        (TimeSpan taken, int accepted) = load.Offer(1e9, _limit);
        return accepted == count
            ? taken
            : throw new InvalidOperationException($"{accepted} of {count} events accepted: {load.Refusal}");
    }

    private static void Await(string what, Func<bool> condition)
    {
        long start = Stopwatch.GetTimestamp();
        while (!condition())
        {
            if (Stopwatch.GetElapsedTime(start) > _limit)
            {
                throw new TimeoutException($"Not in time: {what}.");
            }

            Thread.Sleep(5);
        }
    }
}

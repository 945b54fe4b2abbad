using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>A few worlds that send files; <c>serf-sim -files</c> runs as many as there is time for.</summary>
public sealed class FileWorldTests
{
    [Fact]
    [Trait("Category", "Long")]
    public void The_first_worlds_keep_the_promises_through_all_kinds_of_trouble()
    {
        SortedDictionary<string, int> sights = [];

        Assert.Empty(Enumerable.Range(1, 20).Select(seed => new FileWorld((ulong)seed, sights).Run()).OfType<string>().ToList());
        Assert.All(
            [
                "crash in a disk step", "deploy skipped", "disk full", "encode succeeded", "files dropped", "files lost",
                "handler altered a file", "machine replaced", "prefetch", "signature refused",
            ],
            sight => Assert.True(sights.GetValueOrDefault(sight) > 0, $"{sight} was not seen"));
    }

    [Fact]
    public void A_seed_repeats_its_world()
    {
        (SortedDictionary<string, int> first, SortedDictionary<string, int> second) = ([], []);

        Assert.Equal(new FileWorld(4, first).Run(), new FileWorld(4, second).Run());
        Assert.Equal(first, second);
    }

    // A piece takes two seconds to or from a slow node. The times are virtual.
    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 1)]
    [InlineData(3, 5)]
    [Trait("Category", "Long")]
    public void Slow_receivers_do_not_hold_up_a_fast_one(ulong seed, int slowCount)
    {
        FileWorld world = new(seed, []);
        world.Found(2 + slowCount, static machine => machine.Slot == 0 ? 0 : 1);
        List<Machine> machines = world.Cluster.Machines;
        machines[2..].ForEach(slow => world.Cluster.World.Network.StreamRates[slow.Slot] = 128 * 1024);
        FileSend send = world.Files.Plan(new SentFiles(world.Cluster.Random, 20_000_000));

        Assert.Null(world.Files.SendAndWait(machines[0].Agent!, send));

        world.AwaitSuccess(send, [machines[1]], seconds: 3 + (2 * slowCount));
        world.AwaitSuccess(send, machines, seconds: 120);
        Assert.InRange(machines[0].Agent!.Host.Serf.Files.Server.SentSize, 20_000_000, 39_999_999);
    }

    [Fact]
    public void A_fetch_waits_for_a_sender_that_reboots()
    {
        FileWorld world = new(seed: 1, []);
        world.Found(3, static machine => machine.Slot == 2 ? 1 : 0);
        (SimCluster cluster, FileWorkload files) = (world.Cluster, world.Files);
        cluster.Machines[2].Agent!.Stop();
        cluster.Machines[2].Retries = new(0, KeepsOrder: true, TimeSpan.Zero);
        FileSend send = files.Plan(new SentFiles(cluster.Random, 100));
        Assert.Null(files.SendAndWait(cluster.Machines[0].Agent!, send));
        cluster.Machines[0].Agent!.Terminate(leaves: true, static () => { });
        cluster.Run(10);

        cluster.Start(cluster.Machines[2]);
        cluster.Run(30);
        cluster.Start(cluster.Machines[0]);

        world.AwaitSuccess(send, [cluster.Machines[2]]);
    }

    [Fact]
    public void A_failed_fetch_names_a_sender_that_is_alive_but_out_of_reach()
    {
        FileWorld world = new(seed: 1, []);
        world.Found(3, static machine => machine.Slot == 2 ? 1 : 0);
        (SimCluster cluster, FileWorkload files) = (world.Cluster, world.Files);
        cluster.Cut(from: 2, to: 0, seconds: 200);

        Assert.Null(files.SendAndWait(cluster.Machines[0].Agent!, files.Plan(new SentFiles(cluster.Random, 100))));

        cluster.Run(130);
        Assert.Equal(1, cluster.Sights["silent source named"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_deploy_that_is_replaced_during_its_fetch_has_the_result_of_the_newer_one(bool restarts)
    {
        FileWorld world = new(seed: 1, []);
        world.Found(2, static machine => machine.Slot);
        (SimCluster cluster, FileWorkload files) = (world.Cluster, world.Files);
        (SimAgent sender, Machine receiver) = (cluster.Machines[0].Agent!, cluster.Machines[1]);
        cluster.World.Network.Shape(receiver.Slot, rate: 16_000, TimeSpan.Zero);
        List<EventId> ids = [];
        foreach (int size in (int[])[1_000_000, 100])
        {
            FileSend send = files.Plan(new SentFiles(cluster.Random, size)) with { Coalesces = true };
            files.Send(sender, send, (id, _) => ids.Add(id));
            cluster.Run(5);
        }

        cluster.RunUntil(files.Unfinished);
        if (restarts)
        {
            cluster.Restart(receiver.Agent!, isOrderly: true, downSeconds: 0);
            cluster.Run(1);
        }

        List<EventReport> reports = [];
        receiver.Agent!.Link.Results.Report(ids[0], reports.Add);
        cluster.Run(2);

        Assert.Equal(1, cluster.Sights["deploy skipped"]);
        Assert.Equal((ids[1], true), (Assert.Single(reports).ReplacedBy!.Value, reports[0].IsSuccess));
    }

    [Fact]
    public void The_only_copy_is_not_dropped_for_the_next_upload()
    {
        FileWorld world = new(seed: 1, []);
        world.Found(2, static machine => machine.Slot);
        (SimCluster cluster, FileWorkload files) = (world.Cluster, world.Files);
        SimAgent sender = cluster.Machines[0].Agent!;
        sender.Machine.FileStoreSize = 1_500_000;
        FileSend first = files.Plan(new SentFiles(cluster.Random, 1_000_000));
        SentFiles next = new(cluster.Random, 1_000_000);
        cluster.Isolate([1], seconds: 1);

        Assert.Null(files.SendAndWait(sender, first));
        Assert.StartsWith("no room for", files.SendAndWait(sender, files.Plan(next)));
        world.AwaitSuccess(first, cluster.Machines);
        Assert.Null(files.SendAndWait(sender, files.Plan(next)));
    }
}

using System.Collections.Generic;
using System.Linq;
using Serf.Simulation.Files;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>A few worlds that send files; <c>serf-sim -files</c> runs as many as there is time for.</summary>
public sealed class FileWorldTests
{
    [Fact]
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
    public void Slow_receivers_do_not_hold_up_a_fast_one(ulong seed, int slowCount)
    {
        FileCluster cluster = new(seed, machineCountMax: 2 + slowCount);
        cluster.World.Chaos.Skip();
        FileMachine sender = cluster.Add(static machine => machine.HandlerCount = 0);
        FileMachine fast = cluster.Add();
        for (int index = 0; index < slowCount; index++)
        {
            cluster.World.Network.StreamRates[cluster.Add().Slot] = 128 * 1024;
        }

        cluster.RunUntil(cluster.Unfinished);
        FileSend send = cluster.Plan(new SentFiles(cluster.World.Random, 20_000_000));
        Assert.Null(cluster.SendAndWait(sender.Agent!, send));
        cluster.RunUntil(() => fast.Succeeded.Count > 0 ? null : "the fast node waits for the slow ones", seconds: 2 + (2 * slowCount));
        cluster.RunUntil(() => cluster.Machines.Skip(1).All(one => one.Succeeded.Count > 0) ? null : "a slow node starves", seconds: 120);
        Assert.InRange(sender.Agent!.Host.Serf.Files.Server.SentSize, 20_000_000, 39_999_999);
    }

    [Fact]
    public void A_failed_fetch_names_a_sender_that_is_alive_but_out_of_reach()
    {
        FileCluster cluster = new(seed: 1, machineCountMax: 3);
        cluster.World.Chaos.Skip();
        FileMachine sender = cluster.Add(static machine => machine.HandlerCount = 0);
        cluster.Add(static machine => machine.HandlerCount = 0);
        FileMachine receiver = cluster.Add();
        cluster.Run(5);
        cluster.Cut(receiver.Slot, sender.Slot, seconds: 200);

        Assert.Null(cluster.SendAndWait(sender.Agent!, cluster.Plan(new SentFiles(cluster.World.Random, 100))));
        cluster.Run(130);

        Assert.Equal(1, cluster.Sights["silent source named"]);
    }

    [Fact]
    public void The_only_copy_is_not_dropped_for_the_next_upload()
    {
        FileCluster cluster = new(seed: 1, machineCountMax: 2);
        cluster.World.Chaos.Skip();
        FileMachine sender = cluster.Add(static machine => (machine.HandlerCount, machine.StoreSize) = (0, 1_500_000));
        FileMachine receiver = cluster.Add();
        cluster.Run(5);
        FileSend first = cluster.Plan(new SentFiles(cluster.World.Random, 1_000_000));
        SentFiles next = new(cluster.World.Random, 1_000_000);
        cluster.Isolate([1], seconds: 1);

        Assert.Null(cluster.SendAndWait(sender.Agent!, first));
        Assert.StartsWith("no room for", cluster.SendAndWait(sender.Agent!, cluster.Plan(next)));
        cluster.RunUntil(() => receiver.Succeeded.Count > 0 ? null : "the first files are lost");
        Assert.Null(cluster.SendAndWait(sender.Agent!, cluster.Plan(next)));
    }
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Swim;
using Xunit;

namespace Serf.Cluster.Tests.Health;

/// <summary>Every node names the members with a wrong clock or a failing disk, and only while that lasts.</summary>
public sealed class ClusterHealthTests
{
    private const string Broken = "the event store cannot be written: input/output error";

    private readonly MemoryDirectory _disk = new() { Limits = new StoreOptions { Node = default, SegmentSize = 16 * 1024 } };

    [Theory]
    [InlineData(3, -3600, "1h0m0s behind")]
    [InlineData(4, 3, "3s ahead of")]
    [InlineData(5, 400 * 86400, "400 days ahead of")]
    public void All_nodes_name_a_wrong_clock_once_and_so_does_its_own(int count, int seconds, string text)
    {
        ClusterWorld world = ClusterWorld.Joined(count, seed: 1);
        string fault = $"n1: the clock is {text} that of most members";
        world.Hosts[1].Skew = TimeSpan.FromSeconds(seconds);
        world.Run(30);
        Assert.All(world.Hosts, host => Assert.Equal([fault], WrongClocks(host)));

        world.Hosts[1].Skew = TimeSpan.FromSeconds(2);
        Assert.Empty(WrongClocks(world.Hosts[1]));
        world.Run(30);
        Assert.All(world.Hosts, host => Assert.Empty(WrongClocks(host)));
        Assert.All(world.Hosts, host => Assert.EndsWith(
            "serf: Wrong clock on " + fault,
            Assert.Single(host.Lines, line => line.Contains("Wrong clock", StringComparison.Ordinal)),
            StringComparison.Ordinal));
    }

    [Fact]
    public void Two_nodes_name_each_other_until_one_is_gone()
    {
        ClusterWorld world = ClusterWorld.Joined(2, seed: 2);
        world.Hosts[1].Skew = TimeSpan.FromMinutes(1);
        world.Run(5);
        Assert.Equal(["n1: the clock is 1m0s ahead of that of n0"], WrongClocks(world.Hosts[0]));
        Assert.Equal(["n0: the clock is 1m0s behind that of n1"], WrongClocks(world.Hosts[1]));

        world.Kill(world.Hosts[1]);
        world.Run(30);
        Assert.Empty(WrongClocks(world.Hosts[0]));
    }

    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(long.MinValue)]
    public void An_impossible_time_is_ignored(long time)
    {
        ClusterWorld world = ClusterWorld.Joined(2, seed: 3);
        world.Hosts[0].Serf.Health.Record(ByteString.FromText("n1"), default, new NodeHealth(time, default), world.Now);
        Assert.Empty(WrongClocks(world.Hosts[0]));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_failing_disk_is_named_and_recovers_without_further_events(int sender)
    {
        ClusterWorld world = WithStores();
        _disk.Fault = "input/output error";
        world.Hosts[sender].BeginEvent("deploy", "v1");
        world.Run(5);
        Assert.Equal(Broken, world.Hosts[1].Serf.Health.OwnDiskError);
        Assert.All(world.Hosts, host => Assert.Equal([new("n1", Broken)], host.Serf.Health.DiskErrors()));

        _disk.Fault = null;
        world.Run(5);
        Assert.All(world.Hosts, host => Assert.Empty(host.Serf.Health.DiskErrors()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_time_of_a_refused_event_is_no_loss_unless_its_sender_goes_before_it_can_tell(bool goes)
    {
        ClusterWorld world = WithStores();
        world.Add("n2", store: new MemoryDirectory()).Join([world.Hosts[0]]);
        world.Run(60);
        _disk.Fault = "input/output error";
        world.Hosts[1].BeginEvent("deploy", "refused");
        world.Run(1);
        _disk.Fault = null;
        world.Hosts[1].BeginEvent("deploy", "v1");
        world.Run(1);
        if (goes)
        {
            world.Kill(world.Hosts[1]);
        }

        world.Run(60);

        Assert.Single(world.Hosts[0].Delivered.OfType<UserEvent>());
        Assert.Equal(goes ? 1UL : 0UL, world.Hosts[0].Serf.LostEventCount);
    }

    [Fact]
    public void Failing_syncs_are_named_too()
    {
        ClusterWorld world = WithStores();
        _disk.SyncFault = "input/output error";
        world.Hosts[0].BeginEvent("deploy", "v1");
        world.Run(5);
        Assert.Equal(Broken, world.Hosts[1].Serf.Health.OwnDiskError);

        _disk.SyncFault = null;
        world.Run(2);
        Assert.Null(world.Hosts[1].Serf.Health.OwnDiskError);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_wait_ends_at_once_with_a_disk_error_unless_that_is_over(bool isStillBroken)
    {
        ClusterWorld world = WithStores();
        world.Hosts[0].Runs = new FixedRuns(RunState.Ended);
        world.Hosts[1].Runs = new FixedRuns(RunState.Unknown);
        _disk.Fault = "input/output error";
        world.Hosts[0].BeginEvent("deploy", "v1");
        world.Run(0.5);
        if (!isStillBroken)
        {
            _disk.Fault = null;
        }

        Sink sink = new();
        EventId id = world.Hosts[0].Delivered.OfType<UserEvent>().Single().Id;
        world.Hosts[0].Serf.BeginRunWatch(id, follows: true, default, 0, TimeSpan.FromMinutes(5), sink, world.Now);
        world.Run(0.4);
        Assert.Equal(isStillBroken, sink.IsEnded);
        Assert.Equal(isStillBroken ? [Broken] : [], sink.Reports["n1"].Results.Select(result => result.Failure));
        Assert.Equal(NodeOutcome.Unknown, sink.Reports["n1"].Outcome);
    }

    [Fact]
    public void A_disk_that_was_full_long_ago_drops_nothing_when_it_is_full_for_a_moment()
    {
        ClusterWorld world = WithStores();
        EventStore store = world.Hosts[1].Store!;
        void Send(int count)
        {
            for (int number = 0; number < count; number++)
            {
                world.Hosts[0].BeginEvent("item", new string('x', 400));
                world.Run(0.01);
            }
        }

        Send(100);
        _disk.Capacity = 0;
        Send(1);
        world.Run(15);
        _disk.Capacity = long.MaxValue;
        world.Run(3700);
        Send(100);
        ulong start = store.Start;
        Assert.InRange(start, 1UL, store.End - 100);

        _disk.Capacity = 0;
        Send(1);
        world.Run(5);
        Assert.Equal(start, store.Start);
    }

    private static List<string> WrongClocks(SerfHost host) =>
        host.Serf.Health.WrongClocks(host.Now).ConvertAll(fault => $"{fault.Key}: {fault.Value}");

    private ClusterWorld WithStores()
    {
        ClusterWorld world = new(seed: 4);
        SerfHost first = world.Add("n0", store: new MemoryDirectory());
        world.Add("n1", store: _disk).Join([first]);
        world.Run(10);
        return world;
    }

    private sealed class FixedRuns(RunState state) : IHandlerResultStore
    {
        public void Report(EventId id, Action<EventReport> found) => found(new EventReport(state, [], KeepsEvents: true));

        public void Retry(EventId id, RetryRequest retry, Action<EventReport> found) => throw new NotSupportedException();

        public void Stop(EventId id, Signature signature) => throw new NotSupportedException();

        public void Probe(EventId probe, Action<EventReport> found) => throw new NotSupportedException();
    }

    private sealed class Sink : IResultSink
    {
        public Dictionary<string, EventReport> Reports { get; } = [];

        public bool IsEnded { get; private set; }

        public void Reported(ByteString node, EventReport report) => Reports[node.ToString()] = report;

        public void Ended() => IsEnded = true;
    }
}

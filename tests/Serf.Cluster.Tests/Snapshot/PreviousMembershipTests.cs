using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Fixtures;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Snapshot;

/// <summary>User events for a node without an event store that was down, and joins without replay.</summary>
public sealed class PreviousMembershipTests
{
    private const int MissedCount = 1500;
    private static readonly NodeAddress _own = NodeAddress.FromIPv4(0x0A000063, 7946);
    private readonly MemorySnapshot _file = new();

    public enum End
    {
        Crash,
        Leave,
        LeaveToRejoin,
    }

    [Theory]
    [InlineData(End.Crash, 3)]
    [InlineData(End.Leave, 3)]
    [InlineData(End.LeaveToRejoin, 3)]
    [InlineData(End.Crash, 0)]
    [InlineData(End.Leave, 0)]
    [InlineData(End.LeaveToRejoin, 0)]
    [Trait("Category", "Long")]
    public void A_node_that_returns_gets_exactly_the_events_that_it_has_missed(End end, int oldCount)
    {
        ClusterWorld world = ClusterWorld.Joined(3, seed: 1);
        Send(world, "old", oldCount);
        SerfHost first = Join(world, ignoreOld: true);
        world.Run(2);
        Send(world, "heard", oldCount);
        Assert.Equal(oldCount, UserEvents(first).Count());
        Stop(world, first, end);
        Send(world, "missed", MissedCount);

        SerfHost again = world.Add(
            "n", address: _own, snapshot: _file.Open(rejoinAfterLeave: end == End.LeaveToRejoin));
        if (end == End.Leave)
        {
            again.Join(world.Hosts.Take(1), ignoreOld: true);
        }

        world.Run(40);
        Assert.Equal(
            Enumerable.Range(0, MissedCount).Select(number => $"user missed{number}").Order(),
            UserEvents(again).Order());
        Assert.Empty(again.Serf.Losses());
    }

    [Fact]
    public void A_join_with_replay_brings_all_that_was_missed_and_the_latest_known_events_again()
    {
        ClusterWorld world = ClusterWorld.Joined(3, seed: 6);
        SerfHost first = Join(world, ignoreOld: true);
        Send(world, "heard", 3);
        Stop(world, first, End.Leave);
        Send(world, "missed", 600);
        SerfHost late = Join(world);
        world.Run(5);
        Assert.Equal(600, UserEvents(late).Distinct().Count());
        Stop(world, late, End.Leave);
        Send(world, "missed again", 3);

        SerfHost again = Join(world);
        world.Run(5);

        Assert.Equal(512, UserEvents(again).Distinct().Count());
        Assert.Equal("user missed again2", UserEvents(again).Last());
    }

    [Theory]
    [InlineData(End.Leave, false, 0, true)]
    [InlineData(End.Leave, false, 2, true)]
    [InlineData(End.Leave, true, 0, false)]
    [InlineData(End.Leave, true, 2, false)]
    [InlineData(End.LeaveToRejoin, false, 2, false)]
    [InlineData(End.Crash, false, 2, false)]
    public void A_replay_that_repeats_events_is_logged(End end, bool ignoreOld, int missedCount, bool repeats)
    {
        ClusterWorld world = ClusterWorld.Joined(3, seed: 6);
        SerfHost first = Join(world, ignoreOld: true);
        Send(world, "heard", 3);
        Stop(world, first, end);
        Send(world, "missed", missedCount);

        SerfHost again =
            world.Add("n", address: _own, snapshot: _file.Open(rejoinAfterLeave: end == End.LeaveToRejoin));
        again.Join(world.Hosts.Take(1), ignoreOld);
        world.Run(5);

        Assert.Equal(repeats, UserEvents(again).Contains("user heard0"));
        Assert.Equal(repeats ? 1 : 0, again.Lines.Count(line => line.Contains("Replaying", StringComparison.Ordinal)));
    }

    [Fact]
    public void An_event_that_came_while_the_node_left_is_not_repeated()
    {
        ClusterWorld world = ClusterWorld.Joined(2, seed: 2);
        SerfHost first = Join(world);
        world.Run(2);
        first.Leave();
        world.Hosts[0].SendEvent("late");
        world.Run(10);
        Assert.Equal(["user late"], UserEvents(first));
        first.Serf.Shutdown();
        world.Kill(first);

        SerfHost again = Join(world, ignoreOld: true);
        world.Run(5);

        Assert.Empty(UserEvents(again));
    }

    [Fact]
    public void A_node_that_moves_to_another_cluster_gets_none_of_its_old_events()
    {
        ClusterWorld world = ClusterWorld.Joined(2, seed: 3);
        SerfHost first = Join(world);
        Send(world, "heard", 3);
        Stop(world, first, End.Leave);
        SerfHost other = world.Add("other");
        SerfHost another = world.Add("another");
        another.Join([other]);
        world.Run(2);
        for (int number = 0; number < 20; number++)
        {
            other.SendEvent("theirs" + number);
        }

        world.Run(2);
        SerfHost again = world.Add("n", address: _own, snapshot: _file.Open());
        again.Join([other], ignoreOld: true);
        world.Run(5);
        other.SendEvent("new");
        world.Run(5);

        Assert.Equal(["user new"], UserEvents(again));
    }

    [Fact]
    public void A_cluster_that_begins_anew_is_heard_from_its_first_event_on()
    {
        ClusterWorld world = ClusterWorld.Joined(2, seed: 4);
        SerfHost first = Join(world);
        Send(world, "heard", 10);
        Stop(world, first, End.Leave);
        world.Hosts.ToList().ForEach(world.Kill);
        SerfHost peer = world.Add("n0");

        SerfHost again = world.Add("n", address: _own, snapshot: _file.Open());
        again.Join([peer], ignoreOld: true);
        world.Run(5);
        for (int number = 0; number < 20; number++)
        {
            peer.SendEvent("new" + number);
            world.Run(3);
        }

        Assert.Equal(Enumerable.Range(0, 20).Select(number => $"user new{number}"), UserEvents(again));
    }

    [Fact]
    public void A_start_without_a_join_and_a_new_file_forget_nothing()
    {
        ClusterWorld world = ClusterWorld.Joined(2, seed: 5);
        SerfHost first = Join(world);
        Send(world, "heard", 3);
        Stop(world, first, End.Leave);
        Send(world, "missed", 3);

        // The file is written anew with the first line.
        SerfHost alone = world.Add("n", address: _own, snapshot: _file.Open(compactionSizeMin: 0));
        world.Run(2);
        Assert.NotEqual(0, _file.ReplaceCount);
        world.Kill(alone);
        SerfHost again = Join(world, ignoreOld: true);
        world.Run(5);

        Assert.Equal(["user missed0", "user missed1", "user missed2"], UserEvents(again));
    }

    // The node starts with what its snapshot holds.
    private SerfHost Join(ClusterWorld world, bool ignoreOld = false)
    {
        SerfHost host = world.Add("n", address: _own, snapshot: _file.Open());
        host.Join(world.Hosts.Take(1), ignoreOld);
        return host;
    }

    private static void Stop(ClusterWorld world, SerfHost host, End end)
    {
        if (end != End.Crash)
        {
            host.Leave();
            world.Run(10);
            host.Serf.Shutdown();
        }

        world.Kill(host);
        world.Run(20);
    }

    private static void Send(ClusterWorld world, string name, int count)
    {
        for (int number = 0; number < count; number++)
        {
            Assert.Null(world.Hosts[0].SendEvent(name + number));
            world.Run(0.02);
        }

        world.Run(2);
    }

    private static IEnumerable<string> UserEvents(SerfHost host) =>
        host.Events.Where(line => line.StartsWith("user ", StringComparison.Ordinal));
}

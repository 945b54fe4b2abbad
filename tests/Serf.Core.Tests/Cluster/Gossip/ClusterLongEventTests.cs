using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Stores;
using Serf.Swim;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Cluster.Gossip;

/// <summary>User events that no packet can carry.</summary>
public sealed class ClusterLongEventTests
{
    private static readonly SerfOptions Long = ClusterWorld.Plain with
    {
        UserEventSizeMax = Limits.UserEventSizeMax,
    };

    [Theory]
    [InlineData(2)]
    [InlineData(8)]
    [InlineData(22)]
    public void A_long_event_reaches_everybody_once_and_before_any_replay(int count)
    {
        ClusterWorld world = ClusterWorld.Joined(count, 1, Long);

        // States pass now and then, and this is to be shown without them.
        world.Net.PacketPasses = (_, _) => false;
        Assert.Null(world.Hosts[0].SendEvent("long", new byte[9000]));
        world.Run(0.5);
        Assert.All(world.Hosts, host => Assert.Equal(1, host.CountOf("user long")));
        Assert.All(world.Hosts, host => Assert.Equal("0", host.Stat("event_queue")));
        Assert.All(world.Hosts, host => Assert.Empty(host.Serf.Losses()));
    }

    // A node without a release counts as one of HashiCorp Serf, which would keep the message in its queue.
    [Theory]
    [InlineData(3)]
    [InlineData(40)]
    public void Members_of_the_original_get_long_events_in_state_exchanges(int count)
    {
        ClusterWorld world = new(7);
        for (int number = 0; number < count; number++)
        {
            SerfHost host = world.Add($"n{number}", number % 2 == 0 ? Long : Long with { Release = default });
            if (number > 0)
            {
                host.Join([world.Hosts[0]]);
            }
        }

        world.Run(30);
        world.Net.PacketPasses = (_, _) => false;
        foreach (SerfHost host in world.Hosts)
        {
            host.Metrics.Clear();
        }

        for (int number = 0; number < 20; number++)
        {
            Assert.Null(world.Hosts[0].SendEvent($"long{number}", new byte[2000]));
        }

        world.Run(2);
        Assert.All(world.Hosts, host => Assert.Equal(20, host.Delivered.OfType<UserEvent>().Count()));
        Assert.All(
            world.Hosts.Where((_, number) => number % 2 == 1),
            host => Assert.Empty(host.Metrics[Metric.MessageReceived.Key]));
    }

    [Fact]
    public void The_longest_that_a_packet_carries_is_gossiped_and_a_byte_more_is_not()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 2, Long);
        UserEventMessage sample = new() { LamportTime = 1, Name = "e"u8, Payload = new byte[1000] };
        int largest = SwimOptions.Lan.BroadcastSizeMax - 1 - (WireCodec.SizeOf(sample) - 1000);
        world.Net.StreamPasses = (_, _) => false;
        Assert.Null(world.Hosts[0].SendEvent("e", new byte[largest]));
        Assert.Equal("1", world.Hosts[0].Stat("event_queue"));
        Assert.Null(world.Hosts[0].SendEvent("e", new byte[largest + 1]));
        Assert.Equal("1", world.Hosts[0].Stat("event_queue"));
        world.Run(3);
        Assert.Equal(1, world.Hosts[1].CountOf("user e"));
    }

    [Fact]
    public void An_event_that_a_node_with_a_store_accepts_is_not_too_long_for_others()
    {
        ClusterWorld world = new(9);
        SerfHost sender = world.Add("n0", Long, store: new MemoryDirectory());
        SerfHost receiver = world.Add("n1", Long);
        receiver.Join([sender]);
        world.Run(6);
        List<long> calls = [];
        for (int size = Limits.UserEventSizeMax - 120; size < Limits.UserEventSizeMax; size++)
        {
            calls.Add(sender.BeginEvent("e", new string('x', size)));
        }

        world.Run(1);
        int accepted = calls.Count(call => sender.Completed[call].Error is null);
        Assert.InRange(accepted, 1, calls.Count - 1);
        Assert.Equal(accepted, receiver.CountOf("user e"));
    }

    [Fact]
    public void What_fails_is_tried_once_more_and_no_further()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 3, Long);
        SerfHost sender = world.Hosts[0];
        world.Kill(world.Hosts[1]);
        Assert.Null(sender.SendEvent("long", new byte[5000]));
        world.Run(0.1);
        Assert.All(world.Hosts, host => Assert.Equal(1, host.CountOf("user long")));
        Assert.Equal(
            2, sender.Lines.Count(line => line.Contains("failed to send a long user event to 10.0.0.2:7946")));
    }

    [Fact]
    public void What_fails_goes_to_somebody_else_where_there_is_one()
    {
        ClusterWorld world = ClusterWorld.Joined(18, 6, Long);
        SerfHost sender = world.Hosts[0];
        while (world.Hosts.Count > 2)
        {
            world.Kill(world.Hosts[1]);
        }

        // The event is sent to 16 of 17 members. If the living one is not among them, it gets the event when
        // the others fail.
        for (int number = 0; number < 100; number++)
        {
            Assert.Null(sender.SendEvent("e" + number, new byte[2000]));
        }

        world.Run(0.5);
        Assert.Equal(100, world.Hosts[1].Delivered.OfType<UserEvent>().Count());
    }

    [Fact]
    public void Streams_at_a_time_and_events_that_wait_are_bounded()
    {
        ClusterWorld world = ClusterWorld.Joined(6, 4, Long);
        SerfHost sender = world.Hosts[0];
        int dials = 0;
        world.Net.StreamPasses = (from, _) =>
        {
            dials += from == sender ? 1 : 0;
            return true;
        };
        for (int number = 0; number < LongEventSender.WaitingCountMax; number++)
        {
            Assert.Null(sender.SendEvent("e" + number, new byte[2000]));
        }

        // This sender gets the error. The sender of a received event cannot get one.
        Assert.Contains("event queue is full", sender.SendEvent("refused", new byte[2000]));
        Assert.Empty(sender.Serf.Losses());
        sender.HearEvent("heard", 5000, new byte[2000]);
        Assert.Equal([new("broadcasts", "1")], sender.Serf.Losses());
        Assert.Equal(0, dials);
        world.Run(0.001);
        Assert.Equal(LongEventPushPull.StreamCountMax, dials);
        world.Run(10);
        Assert.Equal(
            LongEventSender.WaitingCountMax,
            world.Hosts[5].Delivered.OfType<UserEvent>().Count(one => one.Name.ToString() != "heard"));
    }

    [Fact]
    public void Nothing_longer_than_any_sender_makes_is_taken_or_passed_on()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 5, Long);
        SerfHost host = world.Hosts[0];
        bool isDialled = false;
        world.Net.StreamPasses = (_, _) => isDialled = true;
        host.HearEvent("huge", 9, new byte[20_000]);
        world.Run(0.5);
        Assert.False(isDialled);
        Assert.Equal(0, host.CountOf("user huge"));
    }
}

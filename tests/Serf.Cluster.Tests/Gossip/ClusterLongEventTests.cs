using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Stores;
using Serf.Swim;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Gossip;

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
    [Trait("Category", "Long")]
    public void Members_of_the_original_get_long_events_in_state_exchanges(int count)
    {
        ClusterWorld world = new(7);
        for (int number = 0; number < count; number++)
        {
            SerfHost host = world.Add($"n{number}", number % 2 == 0 ? Long : Long with { AnnouncedRelease = default });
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
    public void Requests_at_a_time_and_unsent_events_are_bounded()
    {
        ClusterWorld world = ClusterWorld.Joined(20, 4, Long);
        SerfHost sender = world.Hosts[0];
        sender.Records = sender.DropsStreams = true;
        for (int number = 0; number < LongEventSender.UnsentCountMax; number++)
        {
            Assert.Null(sender.SendEvent("e" + number, new byte[2000]));
        }

        Assert.Contains("event queue is full", sender.SendEvent("refused", new byte[2000]));
        world.Run(0.5);
        Assert.Equal(LongEventSender.TargetCount, sender.SentOnStreams.Count);

        // The sender of a received event cannot get an error.
        for (int number = LongEventSender.UnsentCountMax; number < LongEventSender.WaitingCountMax; number++)
        {
            sender.HearEvent("heard" + number, 5000, new byte[2000]);
        }

        Assert.Empty(sender.Serf.Losses());
        sender.HearEvent("one more", 5001, new byte[2000]);
        Assert.Equal([new("broadcasts", "1")], sender.Serf.Losses());
    }

    [Fact]
    public void A_member_gets_all_events_in_order_over_one_connection()
    {
        ClusterWorld world = ClusterWorld.Joined(2, 4, Long, SwimOptions.Lan with { PushPullInterval = default });
        world.Hosts[1].Metrics.Clear();
        string[] names = [.. Enumerable.Range(0, 200).Select(static number => $"e{number}")];
        Assert.All(names, name => Assert.Null(world.Hosts[0].SendEvent(name, new byte[9000])));
        world.Run(1);

        Assert.Equal(names, world.Hosts[1].Delivered.OfType<UserEvent>().Select(static one => one.Name.ToString()));
        Assert.Single(world.Hosts[1].Metrics[Metric.StreamAccepted.Key]);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_member_that_confirms_nothing_does_not_hold_up_the_others()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 4, Long);
        world.Hosts[1].DropsStreams = true;
        const int Count = 2 * LongEventSender.WaitingCountMax;
        for (int number = 0; number < Count; number++)
        {
            Assert.Null(world.Hosts[0].SendEvent("e", new byte[2000]));
            world.Run(0.001);
        }

        world.Run(0.1);
        Assert.Equal(Count, world.Hosts[2].CountOf("user e"));
        Assert.Empty(world.Hosts[0].Serf.Losses());
    }

    [Theory]
    [InlineData("1.24.0")]
    public void An_outdated_member_gets_each_event_as_a_message_of_its_own(string release)
    {
        ClusterWorld world = new(9);
        SerfHost sender = world.Add("n0", Long);
        SerfHost earlier = world.Add("n1", Long with { AnnouncedRelease = ProgramRelease.Parse(release) });
        earlier.Join([sender]);
        world.Run(6);
        earlier.Metrics.Clear();
        for (int number = 0; number < 20; number++)
        {
            Assert.Null(sender.SendEvent("e", new byte[2000]));
        }

        world.Run(0.5);
        Assert.Equal(20, earlier.CountOf("user e"));
        Assert.InRange(earlier.Metrics[Metric.StreamAccepted.Key].Count, 20, 22);
    }

    [Theory]
    [InlineData("020380" + "0103", true)]
    [InlineData("020380" + "0100", false)]
    [InlineData("020380" + "0203", false)]
    [InlineData("020380" + "00", false)]
    public void A_batch_has_only_whole_user_events(string content, bool isValid)
    {
        using ByteBuffer batch = new();
        using ByteBuffer unpacked = new();
        EventBatch.Write(Convert.FromHexString(content), batch);

        Assert.Equal(isValid, EventBatch.TryUnpack(batch.Written[1..], unpacked));
        Assert.False(EventBatch.TryUnpack(batch.Written[1..^1], unpacked));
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

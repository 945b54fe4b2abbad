using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Gossip;
using Serf.Swim.Gossip.Eager;
using Serf.Swim.Membership;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Gossip.Tests.Swim.Gossip;

/// <summary>
/// Waiting messages end also if their receivers are gone, and the node never wakes up for nothing.
/// </summary>
public sealed class EagerAudienceTests
{
    private static readonly SwimOptions Quiet = EagerGossipTests.Quiet;
    private readonly List<bool> _ended = [];

    [Theory]
    [InlineData(3, 1)]
    [InlineData(1, 3)]
    public void Nothing_waits_for_the_only_one_of_its_kind_when_that_is_long_dead(int eagerCount, int otherCount)
    {
        SwimHost host = EagerGossipTests.Recorder(Quiet, eagerCount, otherCount, out SwimWorld world);
        string rare = eagerCount == 1 ? "m1" : "m4";
        host.Node.Receive(host.Node.Find("m2"u8)!.Address, SwimMessage.Dead(rare, 1, "m2"), world.Now);
        world.Run(Quiet.GossipToTheDeadTime + TimeSpan.FromSeconds(1));

        GossipQueue queue = host.Node.CreateQueue(10, 1300);
        host.Queue = queue;
        for (int number = 1; number <= 20; number++)
        {
            queue.Add(new byte[60], onCompleted: _ended.Add);
            world.Run(TimeSpan.FromSeconds(3));
            Assert.Equal(number, _ended.Count);
            Assert.True(_ended[^1]);
        }

        Assert.Equal((0, 0L), (queue.Count, queue.DroppedCount));
        Assert.False(queue.IsFullOfUnsent);
    }

    [Fact]
    public void Whoever_waits_need_not_wait_for_one_that_died_a_moment_ago()
    {
        SwimHost host = EagerGossipTests.Recorder(Quiet, 3, 1, out SwimWorld world);
        host.Node.Receive(host.Node.Find("m2"u8)!.Address, SwimMessage.Dead("m4", 1, "m2"), world.Now);
        host.Queue = host.Node.CreateQueue(10, 1300);
        host.Queue.Add(new byte[60], onCompleted: _ended.Add);
        world.Run(TimeSpan.FromMilliseconds(100));
        Assert.Equal([true], _ended);

        // It is notified anyway: if it lives, it can say so.
        Assert.Contains(host.Sent, packet => packet.Target == host.Node.Find("m4"u8)!.Address);
    }

    [Fact]
    public void A_few_eager_members_among_many_that_left_are_told_as_often_as_the_limit_says()
    {
        SwimHost host = EagerGossipTests.Recorder(Quiet, 70, 0, out SwimWorld world);
        for (int number = 4; number <= 70; number++)
        {
            host.Node.Receive(
                host.Node.Find("m1"u8)!.Address, SwimMessage.Dead("m" + number, 1, "m" + number), world.Now);
        }

        world.Run(TimeSpan.FromSeconds(3));
        Assert.Equal(0, host.Node.Broadcasts.Count);
        host.Queue = host.Node.CreateQueue(10, 1300);
        host.Sent.Clear();
        host.Queue.Add(new byte[60], onCompleted: _ended.Add);
        world.Run(TimeSpan.FromSeconds(1));
        Assert.Equal([true], _ended);
        Assert.Equal(BroadcastQueue.RetransmitLimit(Quiet.RetransmitMultiplier, 71), host.Sent.Count);
    }

    [Fact]
    public void Whoever_waits_for_the_last_that_is_told_by_ticks_is_done_when_that_one_leaves()
    {
        SwimHost host = EagerGossipTests.Recorder(Quiet, 3, 1, out SwimWorld world);
        host.Queue = host.Node.CreateQueue(10, 1300);
        host.Queue.Add(new byte[60], onCompleted: _ended.Add);
        host.Node.Receive(host.Node.Find("m2"u8)!.Address, SwimMessage.Dead("m4", 1, "m4"), world.Now);
        world.Run(TimeSpan.FromSeconds(1));
        Assert.Equal([true], _ended);
        Assert.Equal(0, host.Queue.Count);
    }

    [Fact]
    public void A_stream_for_a_few_among_many_that_left_does_not_pile_up()
    {
        SwimHost host = EagerGossipTests.Recorder(Quiet, 2, 200, out SwimWorld world);
        for (int number = 3; number <= 202; number++)
        {
            host.Node.Receive(
                host.Node.Find("m1"u8)!.Address, SwimMessage.Dead("m" + number, 1, "m" + number), world.Now);
        }

        world.Run(TimeSpan.FromSeconds(3));
        GossipQueue queue = host.Node.CreateQueue(10_000, 1300);
        host.Queue = queue;
        for (int number = 0; number < 2000; number++)
        {
            queue.Add(new byte[60]);
            world.Run(TimeSpan.FromMilliseconds(1));
        }

        // Less than a second of ticks is enough, and no more is used.
        Assert.InRange(queue.Count, 1, 1000);
    }

    [Theory]
    [InlineData(1400, 1_000_000)]
    [InlineData(1_000_000, 1400)]
    [InlineData(1, 1)]
    public void A_low_rate_does_not_wake_the_node_while_it_may_send_nothing(int rate, int peerRate)
    {
        SwimHost host = EagerGossipTests.Recorder(
            Quiet with { GossipRateMax = rate, GossipPeerRateMax = peerRate }, 0, 0, out SwimWorld world);
        EagerGossipTests.Add(host, world, "m1", isEager: true);
        for (int number = 0; number < 1000; number++)
        {
            host.Queue!.Add(new byte[600]);
        }

        int count = 0;
        Instant end = world.Now + TimeSpan.FromSeconds(10);
        for (Instant next = host.Node.NextDeadline; next <= end; next = host.Node.NextDeadline)
        {
            host.Node.Advance(next);
            count++;
        }

        Assert.InRange(count, 1, 100);
        Assert.InRange(host.Sent.Count, 1, 15);
    }

    [Fact]
    public void A_member_that_can_take_no_more_holds_up_nobody_else()
    {
        SwimHost host = EagerGossipTests.Recorder(
            Quiet with { GossipPeerRateMax = 14_000 }, 2, 0, out SwimWorld world);
        NodeAddress fast = host.Node.Find("m2"u8)!.Address;
        for (uint number = 1; number <= 2; number++)
        {
            // For the first member only, which may be sent a packet each 100 ms.
            host.Node.Receive(
                fast, SwimMessage.Alive("m2", fast, number + 1, EagerFlag.AddTo([0xFF, 0x80])), world.Now);
            world.Run(TimeSpan.FromMilliseconds(3));
        }

        Assert.DoesNotContain(host.Sent, packet => packet.Target == fast);
        host.Queue!.Add(new byte[60]);
        world.Run(TimeSpan.FromMilliseconds(2));
        Assert.Contains(host.Sent, packet => packet.Target == fast && packet.Has(MessageType.User));
    }

    [Fact]
    public void Each_message_is_sent_once_at_least()
    {
        SwimHost host = EagerGossipTests.Recorder(
            Quiet with { RetransmitMultiplier = 0 }, 3, 0, out SwimWorld world);
        host.Queue!.Add(new byte[60]);
        world.Run(TimeSpan.FromSeconds(1));
        Assert.Equal(3, host.Sent.Select(packet => packet.Target).Distinct().Count());
        Assert.Equal(3, host.Sent.Count);
    }

    [Fact]
    public void Who_doubts_this_node_is_among_the_first_to_hear_that_it_lives()
    {
        SwimHost host = EagerGossipTests.Recorder(Quiet, 3, 0, out SwimWorld world);
        NodeAddress accuser = host.Node.Find("m2"u8)!.Address;
        host.Node.Receive(accuser, SwimMessage.Suspect("n0", host.Node.Self.Incarnation, "m2"), world.Now);
        world.Run(TimeSpan.FromMilliseconds(5));
        Assert.Contains(host.Sent, packet => packet.Target == accuser && packet.Has(MessageType.Alive));
    }

    [Fact]
    public void Two_ticks_are_never_closer_than_the_interval()
    {
        SwimHost host = EagerGossipTests.Recorder(Quiet, 0, 1, out SwimWorld world);
        for (int pause = 1; pause < 400; pause += 20)
        {
            world.Run(TimeSpan.FromMilliseconds(600 + pause));
            host.Sent.Clear();
            host.Queue!.Add(new byte[60]);
            world.Run(TimeSpan.FromMilliseconds(190));
            Assert.Single(host.Sent);
        }
    }

    [Fact]
    public void A_node_without_ticks_ends_with_messages_left()
    {
        SwimHost host = EagerGossipTests.Recorder(
            Quiet with { GossipInterval = TimeSpan.Zero }, 0, 0, out SwimWorld world);
        EagerGossipTests.Add(host, world, "m1", isEager: true);
        host.Queue!.Add(new byte[60]);
        host.Node.Shutdown();
        Assert.Equal(Instant.Never, host.Node.NextDeadline);
    }

    [Fact]
    public void Where_a_cluster_shrinks_each_member_has_a_place_of_its_own_again()
    {
        MemberTable table = new(knowsEager: true);
        Prng prng = new(1);
        Instant now = new(1_000_000_000);
        SwimMember[] all = [.. Enumerable.Range(0, 200)
            .Select(number => new SwimMember(ByteString.FromText("m" + number)))];
        foreach (SwimMember member in all)
        {
            table.Add(member, ref prng);
            table.SetState(member, MemberState.Alive, now);
        }

        foreach (SwimMember member in all.Where((_, index) => index % 4 != 0))
        {
            table.SetState(member, MemberState.Dead, now);
        }

        table.Reap(
            all[0], TimeSpan.FromSeconds(1), now + TimeSpan.FromSeconds(2));
        Assert.Equal(50, table.Count);
        Assert.Equal(50, table.List.Select(member => member.SentBit).Distinct().Count());
    }
}

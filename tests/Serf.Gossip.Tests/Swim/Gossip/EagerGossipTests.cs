using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Gossip;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Gossip.Tests.Swim.Gossip;

/// <summary>Messages that a node sends at once: the receivers, the repetitions and the rate.</summary>
public sealed class EagerGossipTests
{
    internal static readonly SwimOptions Quiet = SwimOptions.Lan with
    {
        PushPullInterval = TimeSpan.Zero, ProbeInterval = TimeSpan.Zero, Compression = false,
    };

    [Theory]
    [InlineData(3, 3)]
    [InlineData(8, 8)]
    [InlineData(31, 31)]
    [InlineData(40, 11)]
    [InlineData(63, 14)]
    public void A_message_is_sent_as_often_as_the_limit_says_and_to_nobody_twice_before_all(
        int memberCount, int firstCount)
    {
        SwimHost host = Recorder(Quiet, memberCount, otherCount: 0, out SwimWorld world);
        Tell(host);
        world.Run(TimeSpan.Zero);
        Assert.Equal(firstCount, host.Sent.Count);
        world.Run(TimeSpan.FromSeconds(2));

        int limit = Math.Max(
            firstCount, BroadcastQueue.RetransmitLimit(Quiet.RetransmitMultiplier, memberCount + 1));
        List<NodeAddress> targets = [.. host.Sent.Select(packet => packet.Target)];
        Assert.Equal(limit, targets.Count);
        Assert.Equal(Math.Min(limit, memberCount), targets.Take(memberCount).Distinct().Count());
        Assert.Equal(0, host.Node.Broadcasts.Count);
    }

    [Fact]
    public void Some_hear_it_at_once_others_after_short_pauses_and_the_last_by_ticks()
    {
        SwimHost host = Recorder(Quiet, memberCount: 300, otherCount: 0, out SwimWorld world);
        Tell(host);
        int[] counts = new int[4];
        double[] until = [0.0, 0.011, 0.041, 1];
        for (int part = 0; part < until.Length; part++)
        {
            int before = host.Sent.Count;
            world.Run(TimeSpan.FromSeconds(until[part]));
            counts[part] = host.Sent.Count - before;
        }

        Assert.Equal([3, 3, 3, 3], counts);
    }

    [Fact]
    public void Who_brought_a_message_is_not_told_it_again_before_the_others()
    {
        SwimHost host = Recorder(Quiet, memberCount: 7, otherCount: 0, out SwimWorld world);
        NodeAddress source = host.Node.Find("m3"u8)!.Address;
        NodeAddress subject = host.Node.Find("m1"u8)!.Address;
        byte[] message = SwimMessage.Alive("m1", subject, incarnation: 2, EagerFlag.AddTo([0xFF, 0x80]));
        host.Node.Receive(source, message, world.Now);
        world.Run(TimeSpan.FromSeconds(2));
        Assert.Equal(4, host.Sent.Count);
        Assert.DoesNotContain(host.Sent, packet => packet.Target == source);
    }

    [Fact]
    public void A_burst_is_gathered_and_fills_packets_within_the_rate_for_a_member()
    {
        SwimOptions options = Quiet with { GossipPeerRateMax = 1_000_000 };
        SwimHost host = Recorder(options, memberCount: 2, otherCount: 0, out SwimWorld world);
        for (int number = 0; number < 3000; number++)
        {
            Tell(host);
        }

        host.Sent.Clear();
        world.Run(TimeSpan.FromSeconds(0.1));
        foreach (IGrouping<NodeAddress, SentPacket> packets in host.Sent.GroupBy(packet => packet.Target))
        {
            // The rate, and what may be sent ahead of it.
            Assert.InRange(packets.Sum(packet => packet.Size), 90_000, 106_000);
            Assert.InRange(packets.Average(packet => packet.Size), 1300, 1400);
        }
    }

    [Fact]
    public void The_rate_for_the_node_holds_for_all_members_together()
    {
        SwimOptions options = Quiet with { GossipRateMax = 1_000_000 };
        SwimHost host = Recorder(options, memberCount: 5, otherCount: 0, out SwimWorld world);
        for (int number = 0; number < 3000; number++)
        {
            Tell(host);
        }

        host.Sent.Clear();
        world.Run(TimeSpan.FromSeconds(0.1));
        Assert.InRange(host.Sent.Sum(packet => packet.Size), 90_000, 106_000);
        Assert.Equal(5, host.Sent.Select(packet => packet.Target).Distinct().Count());
    }

    [Fact]
    public void Where_pings_are_lost_less_is_sent()
    {
        SwimOptions options = Quiet with
        {
            ProbeInterval = TimeSpan.FromSeconds(1), GossipPeerRateMax = 1_000_000, SuspicionMultiplier = 1000,
        };
        SwimHost host = Recorder(options, memberCount: 1, otherCount: 0, out SwimWorld world);

        // Nobody is at the member's address, so its pings stay unanswered.
        world.Run(TimeSpan.FromSeconds(2.9));
        for (int number = 0; number < 3000; number++)
        {
            Tell(host);
        }

        host.Sent.Clear();
        world.Run(TimeSpan.FromSeconds(0.1));
        Assert.InRange(host.Sent.Sum(packet => packet.Size), 10_000, 56_000);
    }

    [Fact]
    public void Members_without_the_mark_get_no_more_than_the_original_sends()
    {
        SwimHost host = Recorder(Quiet, memberCount: 5, otherCount: 5, out SwimWorld world);
        HashSet<NodeAddress> others = [.. host.Node.Members.Where(member => !member.IsEager)
            .Select(member => member.Address)];
        for (int round = 0; round < 500; round++)
        {
            Tell(host);
            world.Run(TimeSpan.FromMilliseconds(4));
        }

        // Two seconds: ten ticks and the one at once. The original would send half of the packets to the
        // five with the mark.
        Assert.InRange(host.Sent.Count(packet => others.Contains(packet.Target)), 10, 24);
        Assert.InRange(host.Sent.Count(packet => !others.Contains(packet.Target)), 1500, 2500);
    }

    [Fact]
    public void Both_kinds_together_are_told_as_often_as_one_kind_alone()
    {
        SwimHost host = Recorder(Quiet, memberCount: 10, otherCount: 10, out SwimWorld world);
        Tell(host);
        world.Run(TimeSpan.FromSeconds(2));
        int limit = BroadcastQueue.RetransmitLimit(Quiet.RetransmitMultiplier, 21);
        int eagerCount = host.Sent.Count(packet => host.Node.Members.Any(
            member => member.IsEager && member.Address == packet.Target));

        // This node sends to all members with the mark first, which is more than their half of the limit. Ticks draw
        // the others.
        Assert.Equal(10, eagerCount);
        Assert.InRange(host.Sent.Count - eagerCount, 1, limit - 1);
    }

    [Fact]
    public void After_a_pause_a_message_does_not_wait_for_a_tick()
    {
        SwimHost host = Recorder(Quiet, memberCount: 0, otherCount: 5, out SwimWorld world);
        world.Run(TimeSpan.FromSeconds(1));
        host.Sent.Clear();
        Tell(host);
        world.Run(TimeSpan.Zero);
        Assert.Equal(3, host.Sent.Count);
        world.Run(TimeSpan.FromMilliseconds(199));
        Assert.Equal(3, host.Sent.Count);
    }

    [Fact]
    public void What_waited_for_the_first_member_reaches_it_whatever_its_kind()
    {
        foreach (bool isEager in (bool[])[true, false])
        {
            SwimHost host = Recorder(Quiet, memberCount: 0, otherCount: 0, out SwimWorld world);
            world.Run(TimeSpan.FromSeconds(1));
            Assert.Empty(host.Sent);
            Add(host, world, "late", isEager);
            world.Run(TimeSpan.FromSeconds(2));
            Assert.Contains(host.Sent, packet => packet.Has(MessageType.Alive));
            Assert.Equal(0, host.Node.Broadcasts.Count);
        }
    }

    [Fact]
    public void A_node_that_is_told_by_ticks_only_takes_nobody_for_eager()
    {
        SwimHost host = Recorder(
            Quiet with { EagerGossip = false }, memberCount: 5, otherCount: 0, out SwimWorld world);
        Assert.All(host.Node.Members, member => Assert.False(member.IsEager));
        Tell(host);
        world.Run(TimeSpan.FromMilliseconds(10));
        Assert.Equal(3, host.Sent.Count);
    }

    private static void Tell(SwimHost host) => host.Queue!.Add(new byte[60]);

    internal static void Add(SwimHost host, SwimWorld world, string name, bool isEager)
    {
        NodeAddress address = NodeAddress.FromIPv4(0x0A000100 + (uint)host.Node.Members.Count, 7946);
        byte[] meta = isEager ? EagerFlag.AddTo([0xFF, 0x80]) : [0xFF, 0x80];
        host.Node.Receive(address, SwimMessage.Alive(name, address, meta: meta), world.Now);

        // Nobody is there to answer.
        host.Node.Find(Encoding.UTF8.GetBytes(name))!.IsUnverified = false;
    }

    /// <summary>A node that knows this many members, and has no gossip about them left to send.</summary>
    internal static SwimHost Recorder(SwimOptions options, int memberCount, int otherCount, out SwimWorld world)
    {
        world = new SwimWorld(1);
        SwimHost host = world.Add("n0", options);
        host.Queue = host.Node.CreateQueue(10_000, 1300);
        for (int number = 1; number <= memberCount + otherCount; number++)
        {
            Add(host, world, "m" + number, isEager: number <= memberCount);
        }

        if (memberCount + otherCount > 0)
        {
            world.Run(TimeSpan.FromSeconds(options.ProbeInterval > TimeSpan.Zero ? 0.6 : 20));
            Assert.Equal(0, host.Node.Broadcasts.Count);
        }

        host.Records = true;
        return host;
    }
}

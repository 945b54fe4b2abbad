using System;
using System.Linq;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Gossip.Tests.Swim.Gossip;

/// <summary>News about members is gathered while there is much of it. Nothing else waits for it.</summary>
public sealed class GossipBatchDelayTests
{
    private static readonly byte[] _meta = EagerFlag.AddTo([0xFF, 0x80]);
    private static readonly NodeAddress _teller = NodeAddress.FromIPv4(0x0A000101, 7946);

    [Theory]
    [InlineData(40, 130)]
    [InlineData(300, 60)]
    [Trait("Category", "Long")]
    public void A_hundred_joins_a_second_fill_packets_and_all_are_told(int memberCount, int firstSecondMax)
    {
        SwimHost host = EagerGossipTests.Recorder(
            EagerGossipTests.Quiet, memberCount, otherCount: 0, out SwimWorld world);
        for (int second = 0; second < 3; second++)
        {
            host.Sent.Clear();
            for (int number = 0; number < 100; number++)
            {
                Join(host, $"j{second}-{number}", world.Now);
                world.Run(TimeSpan.FromMilliseconds(10));
            }

            // Up to 64 members, a node may send more.
            int packetCountMax = second == 0 ? firstSecondMax : 60;
            Assert.InRange(host.Sent.Count(packet => packet.Has(MessageType.Alive)), 10, packetCountMax);
        }

        world.Run(TimeSpan.FromSeconds(20));
        Assert.Equal(0, host.Node.Broadcasts.Count);
        Assert.Equal(0, host.Node.Broadcasts.DroppedCount);
    }

    [Fact]
    public void A_lone_piece_of_news_leaves_at_once_and_is_repeated_in_time()
    {
        SwimHost host = EagerGossipTests.Recorder(
            EagerGossipTests.Quiet, memberCount: 300, otherCount: 0, out SwimWorld world);
        host.Node.Receive(_teller, SwimMessage.Suspect("m7", 1, "m1"), world.Now);
        foreach ((int milliseconds, int count) in ((int, int)[])[(0, 3), (11, 6), (41, 9)])
        {
            // One more goes to the neighbour, with a ping.
            world.Run(TimeSpan.FromMilliseconds(milliseconds));
            Assert.Equal(count, host.Sent.Count(packet => !packet.Has(MessageType.Ping)));
        }
    }

    [Fact]
    public void An_event_does_not_wait_for_news_about_members()
    {
        SwimHost host = EagerGossipTests.Recorder(
            EagerGossipTests.Quiet, memberCount: 300, otherCount: 0, out SwimWorld world);
        for (int number = 0; number < 1000; number++)
        {
            Join(host, "j" + number, world.Now);
            world.Run(TimeSpan.FromMilliseconds(1));
        }

        host.Sent.Clear();
        host.Queue!.Add(new byte[60]);
        world.Run(TimeSpan.Zero);
        Assert.Equal(3, host.Sent.Count(packet => packet.Has(MessageType.User)));
    }

    [Fact]
    public void A_node_that_lags_sends_less()
    {
        int inTime = PacketsOf(delay: TimeSpan.Zero);
        int late = PacketsOf(delay: TimeSpan.FromMilliseconds(40));
        int later = PacketsOf(delay: TimeSpan.FromMilliseconds(150));
        Assert.InRange(late, 1, inTime * 9 / 10);
        Assert.InRange(later, 1, late * 9 / 10);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    public void An_original_gets_no_more_packets_than_among_its_like(int otherCount)
    {
        SwimHost host = EagerGossipTests.Recorder(
            EagerGossipTests.Quiet, 40 - otherCount, otherCount, out SwimWorld world);
        for (int number = 0; number < 1000; number++)
        {
            host.Queue!.Add(new byte[60]);
            world.Run(TimeSpan.FromMilliseconds(200));
        }

        // A thousand ticks, each to 3 of 40.
        ILookup<bool, SentPacket> sent = host.Sent.ToLookup(
            packet => host.Node.Members.First(member => member.Address == packet.Target).IsEager);
        Assert.InRange(sent[false].Count() / otherCount, 50, 100);

        // Each message is sent eight times in all.
        int messageCount = sent[false].Sum(packet => packet.Messages.Count);
        Assert.InRange(messageCount / otherCount, 150, 250);
    }

    // In one second with a hundred joins, if the node's timers fire so late.
    private static int PacketsOf(TimeSpan delay)
    {
        SwimHost host = EagerGossipTests.Recorder(
            EagerGossipTests.Quiet, memberCount: 300, otherCount: 0, out SwimWorld world);
        Instant now = world.Now;
        for (int time = 0; time < 1000; time++)
        {
            now += TimeSpan.FromMilliseconds(1);
            if (time % 10 == 0)
            {
                Join(host, "j" + time, now);
            }

            if (host.Node.NextDeadline + delay <= now)
            {
                host.Node.Advance(now);
            }
        }

        return host.Sent.Count;
    }

    private static void Join(SwimHost host, string name, Instant now)
    {
        NodeAddress address = NodeAddress.FromIPv4(0x0B000000 + (uint)host.Node.Members.Count, 7946);
        host.Node.Receive(_teller, SwimMessage.Alive(name, address, meta: _meta), now);
    }
}

using System;
using System.Text;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Gossip.Tests.Swim.Gossip;

/// <summary>A node that lags leaves repetitions out if it hears that others make them.</summary>
public sealed class EagerEchoTests
{
    private static readonly TimeSpan _late = TimeSpan.FromMilliseconds(20);

    [Fact]
    public void A_late_node_leaves_repetitions_to_others_that_make_them()
    {
        Assert.Equal(3, PacketsOf(300, _late, echoCount: 2));
        Assert.Equal(12, PacketsOf(300, _late, echoCount: 1));
    }

    [Theory]
    [InlineData(300, 0)]
    [InlineData(40, 20)]
    public void Others_count_neither_for_a_node_in_time_nor_in_a_small_cluster(int memberCount, int milliseconds)
    {
        TimeSpan delay = TimeSpan.FromMilliseconds(milliseconds);
        Assert.Equal(PacketsOf(memberCount, delay, echoCount: 0), PacketsOf(memberCount, delay, echoCount: 5));
    }

    [Fact]
    public void Messages_that_were_heard_before_count()
    {
        byte[][] messages =
        [
            Encoded(new JoinIntent { LamportTime = 5, Node = "m7"u8 }),
            Encoded(new UserEventMessage { LamportTime = 5, Name = "deploy"u8 }),
            Encoded(new QueryMessage { LamportTime = 5, Id = 7, Name = "load"u8, Timeout = 1_000_000_000 }),
        ];
        Assert.All(messages, message => Assert.Equal(3, PacketsOf(message, echoCount: 2)));

        // The neighbour gets each new member once more.
        byte[] meta = EagerFlag.AddTo([0xFF, 0x80]);
        byte[] alive = SwimMessage.Alive("new", NodeAddress.FromIPv4(0x0A000200, 7946), meta: meta);
        Assert.Equal(PacketsOf(alive, echoCount: 0) - 9, PacketsOf(alive, echoCount: 2));
    }

    // For a message that a node with 100 members hears first, and then so many times again. Its timers fire late.
    private static int PacketsOf(byte[] message, int echoCount)
    {
        ClusterWorld world = new(1);
        SerfHost host = world.Add("n0", swim: EagerGossipTests.Quiet);
        for (int number = 1; number <= 100; number++)
        {
            NodeAddress address = NodeAddress.FromIPv4(0x0A000100 + (uint)number, 7946);
            byte[] meta = EagerFlag.AddTo([0xFF, 0x80]);
            host.Serf.Swim.Receive(address, SwimMessage.Alive("m" + number, address, meta: meta), world.Now);
            host.Serf.Swim.Find(Encoding.UTF8.GetBytes("m" + number))!.IsUnverified = false;
        }

        world.Run(20);
        host.Records = true;
        Instant now = world.Now;
        NodeAddress speaker = NodeAddress.FromIPv4(0x0A000101, 7946);
        host.Serf.Swim.Receive(speaker, message, now);
        host.Serf.Advance(now);
        for (int echo = 0; echo < echoCount; echo++)
        {
            host.Serf.Swim.Receive(speaker, message, now);
        }

        for (int time = 0; time < 100; time++)
        {
            now += _late;
            host.Serf.Advance(now);
        }

        return host.Sent.Count;
    }

    private static byte[] Encoded(in UserEventMessage message)
    {
        byte[] bytes = new byte[WireCodec.SizeOf(message)];
        return [(byte)MessageType.User, .. bytes.AsSpan(0, WireCodec.Write(message, bytes))];
    }

    private static byte[] Encoded(in JoinIntent message)
    {
        byte[] bytes = new byte[WireCodec.SizeOf(message)];
        return [(byte)MessageType.User, .. bytes.AsSpan(0, WireCodec.Write(message, bytes))];
    }

    private static byte[] Encoded(in QueryMessage message)
    {
        byte[] bytes = new byte[WireCodec.SizeOf(message)];
        return [(byte)MessageType.User, .. bytes.AsSpan(0, WireCodec.Write(message, bytes))];
    }

    // For one message, if the node's timers fire so late.
    private static int PacketsOf(int memberCount, TimeSpan delay, int echoCount)
    {
        SwimHost host = EagerGossipTests.Recorder(
            EagerGossipTests.Quiet, memberCount, otherCount: 0, out SwimWorld world);
        byte[] message = new byte[60];
        host.Queue!.Add(message);
        Instant now = world.Now;
        for (int time = 0; time < 2000; time++)
        {
            now += TimeSpan.FromMilliseconds(1);
            if (host.Node.NextDeadline + delay > now)
            {
                continue;
            }

            bool isFirst = host.Sent.Count == 0;
            host.Node.Advance(now);
            for (int echo = 0; isFirst && echo < echoCount; echo++)
            {
                host.Queue.RecordEcho(message);
            }
        }

        return host.Sent.Count;
    }
}

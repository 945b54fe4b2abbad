using System;
using System.Text;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.PushPull;
using Xunit;

namespace Serf.Gossip.Tests.Swim.PushPull;

public sealed class SwimUserMessageTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(100_000)]
    public void A_message_over_a_stream_arrives_when_no_packet_does(int size)
    {
        SwimWorld world = new(1) { PacketPasses = (_, _) => false };
        SwimHost left = world.Add("a");
        SwimHost right = world.Add("b");
        byte[] message = Encoding.ASCII.GetBytes(new string('x', size));
        Assert.NotEqual(StreamId.None, left.SendStream(right.Address, message));
        world.Run(TimeSpan.FromSeconds(1));
        Assert.Equal(message, Assert.Single(right.RawMessages));
        Assert.Equal([null], left.SentMessages);
    }

    [Fact]
    public void A_label_goes_in_front_of_it()
    {
        SwimOptions options = SwimOptions.Lan with { Label = ByteString.FromText("blue") };
        SwimWorld world = new(2);
        SwimHost left = world.Add("a", options);
        SwimHost right = world.Add("b", options);
        left.SendStream(right.Address, "hello"u8);
        world.Run(TimeSpan.FromSeconds(1));
        Assert.Equal(["hello"], right.Messages);
    }

    [Fact]
    public void An_empty_message_delivers_nothing()
    {
        SwimWorld world = new(3);
        SwimHost left = world.Add("a");
        SwimHost right = world.Add("b");
        left.SendStream(right.Address, default);
        world.Run(TimeSpan.FromSeconds(1));
        Assert.Equal([null], left.SentMessages);
        Assert.Empty(right.Messages);
    }

    [Fact]
    public void A_dial_that_fails_or_never_ends_is_reported()
    {
        SwimWorld world = new(4);
        SwimHost left = world.Add("a");
        SwimHost right = world.Add("b");
        left.SendStream(NodeAddress.FromIPv4(0x0A0000FF, 7946), "x"u8);
        world.StreamPasses = (_, _) => false;
        left.SendStream(right.Address, "x"u8);
        world.Run(TimeSpan.FromSeconds(11));
        Assert.Equal(
            ["dial tcp 10.0.0.255:7946: connect: connection refused", "dial tcp 10.0.0.2:7946: i/o timeout"],
            left.SentMessages);
        Assert.Empty(right.Messages);
    }

    [Fact]
    public void What_no_peer_takes_is_not_even_dialled()
    {
        SwimWorld world = new(5);
        SwimHost left = world.Add("a");
        byte[] message = new byte[Limits.StreamSizeMax + 1];
        Assert.Equal(StreamId.None, left.SendStream(left.Address, message));
        Assert.NotEqual(
            StreamId.None, left.SendStream(left.Address, message.AsSpan(1)));
        left.Node.Shutdown();
        Assert.Equal(StreamId.None, left.SendStream(left.Address, "x"u8));
    }
}

using System;
using Serf.Fixtures;
using Serf.Swim;
using Serf.Swim.FailureDetection;
using Serf.Swim.Membership;
using Xunit;

namespace Serf.Gossip.Tests.Swim.FailureDetection;

public sealed class SwimPingTests
{
    private static readonly SwimOptions Options = SwimOptions.Lan with
    {
        ProbeInterval = TimeSpan.Zero, PushPullInterval = TimeSpan.Zero,
    };

    [Fact]
    public void A_ping_that_is_answered_ends_with_its_round_trip_time()
    {
        SwimWorld world = new(1);
        SwimHost left = world.Add("a", Options);
        SwimHost right = world.Add("b", Options);
        Assert.True(left.Ping("b"u8, right.Address));
        world.Run(TimeSpan.FromSeconds(2));
        Assert.Equal([2 * world.Latency], left.EndedPings);
        Assert.Equal(0, left.PingCount);
    }

    [Fact]
    public void A_ping_with_a_wrong_name_ends_without_one_after_the_probe_timeout()
    {
        SwimWorld world = new(2);
        SwimHost left = world.Add("a", Options);
        SwimHost right = world.Add("b", Options);
        left.Ping("c"u8, right.Address);
        world.Run(Options.ProbeTimeout - TimeSpan.FromMilliseconds(1));
        Assert.Empty(left.EndedPings);
        world.Run(TimeSpan.FromMilliseconds(2));
        Assert.Equal([null], left.EndedPings);
    }

    [Fact]
    public void A_member_that_is_taken_for_left_but_pings_is_asked_to_refute()
    {
        SwimWorld world = new(3);
        SwimOptions options = SwimOptions.Lan with { PushPullInterval = TimeSpan.Zero };
        SwimHost first = world.Add("a", options);
        SwimHost second = world.Add("b", options);
        second.Node.PushPull(first.Address, join: true, world.Now);
        world.Run(TimeSpan.FromSeconds(5));

        // The leave of an earlier life of "b" arrives late.
        first.Node.Receive(first.Address, SwimMessage.Dead("b", second.Node.Self.Incarnation, "b"), world.Now);
        Assert.Equal(MemberState.Left, first.StateOf("b"));
        world.Run(TimeSpan.FromSeconds(2));
        Assert.Equal(MemberState.Alive, first.StateOf("b"));
    }

    [Fact]
    public void Calls_are_bounded_and_a_refused_packet_counts_as_lost()
    {
        SwimWorld world = new(3);
        SwimHost host = world.Add("a", Options);
        host.RefusesPackets = true;
        Assert.True(host.Ping("b"u8, host.Address));
        host.RefusesPackets = false;
        for (int count = 1; count < PingRequests.PingCallCountMax; count++)
        {
            Assert.True(host.Ping("b"u8, host.Address));
        }

        Assert.False(host.Ping("b"u8, host.Address));
        world.Run(Options.ProbeTimeout);
        Assert.Equal(PingRequests.PingCallCountMax, host.EndedPings.Count);
        Assert.True(host.Ping("b"u8, host.Address));
        host.Node.Shutdown();
        Assert.False(host.Ping("b"u8, host.Address));
    }
}

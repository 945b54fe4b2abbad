using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Cluster.Tests.PushPull;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Reconnect;

/// <summary>
/// Members that left and come back at the same moment, in a cluster where some receive gossip only in ticks and do
/// nothing for newcomers, as the original.
/// </summary>
public sealed class ClusterMixedReturnTests
{
    private const double SecondsMax = 3;

    private static readonly SwimOptions Original =
        ClusterWorld.ByTicks with { PushPullInterval = TimeSpan.Zero };

    [Theory]
    [InlineData(0.0)]
    [InlineData(0.05)]
    [InlineData(0.3)]
    [Trait("Category", "Long")]
    public void An_original_that_is_back_just_before_one_of_ours_sees_it_soon(double secondsBetween)
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            ClusterWorld world = Mixed(seed, out SwimHost[] originals);
            SerfHost ours = world.Hosts[2];
            Leave(world, ours, originals[2]);

            SwimHost first = AddOriginal(world, 2);
            first.Node.PushPull(world.Hosts[0].Address, join: true, world.Now);
            world.Run(secondsBetween);
            SerfHost second = world.Add("n2", address: ours.Address);
            second.Join(false, SerfHost.Target(originals[0].Address));
            Instant begun = world.Now;
            while (first.StateOf("n2") != MemberState.Alive || second.StatusOf("o2") != MemberStatus.Alive)
            {
                world.Run(0.1);
                Assert.True((world.Now - begun).TotalSeconds < SecondsMax, $"seed {seed}");
            }
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Nobody_hears_that_a_node_joins_before_it_hears_that_the_node_is_alive()
    {
        for (ulong seed = 1; seed <= 100; seed++)
        {
            ClusterWorld world = Mixed(seed, out SwimHost[] originals);
            SerfHost ours = world.Hosts[2];
            Leave(world, ours, originals[2]);
            SerfHost back = world.Add("n2", address: ours.Address);
            back.Records = true;
            back.Join(false, SerfHost.Target(originals[0].Address));
            world.Run(2);

            uint incarnation = world.Hosts[0].Node.Find("n2"u8)!.Incarnation;
            Assert.InRange(incarnation, 2u, 10u);

            // The one that it joins through knows it from the state exchange. Gossip by ticks may leave out an
            // original, which then hears from others that the node is alive.
            HashSet<NodeAddress> told = [originals[0].Address];
            HashSet<NodeAddress> joined = [];
            foreach (SentPacket packet in back.Sent)
            {
                if (packet.Messages.Any(one => IsAlive(one, incarnation)) && told.Add(packet.Target))
                {
                    Assert.False(joined.Contains(packet.Target), $"seed {seed}");
                }

                if (packet.Messages.Any(IsJoin))
                {
                    joined.Add(packet.Target);
                }
            }

            Assert.Superset(
                new HashSet<NodeAddress>([world.Hosts[0].Address, world.Hosts[1].Address]), told);
        }
    }

    [Fact]
    public void A_newcomer_is_told_nothing_twice_while_nothing_else_happens()
    {
        ClusterWorld world = Mixed(1, out _);
        SwimHost late = AddOriginal(world, 9);
        int calls = 0;
        world.Net.StreamPasses = (_, target) =>
        {
            calls += target == late ? 1 : 0;
            return true;
        };
        late.Node.PushPull(world.Hosts[0].Address, join: true, world.Now);
        world.Run(3);
        Assert.Equal(7, late.Node.AliveCount);
        Assert.Equal(0, calls);
    }

    [Fact]
    public void Where_many_start_together_only_some_get_a_second_exchange()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 1);
        List<SwimHost> originals = [.. Enumerable.Range(0, 40).Select(number => AddOriginal(world, number))];
        int calls = 0;
        world.Net.StreamPasses = (source, target) =>
        {
            calls += source is SerfHost && target is SwimHost ? 1 : 0;
            return true;
        };
        originals.ForEach(host => host.Node.PushPull(world.Hosts[0].Address, join: true, world.Now));
        world.Run(3);
        Assert.InRange(calls, 8, 3 * 3 * JoinSync.IntroductionCountMax);
    }

    [Fact]
    public void A_join_that_is_heard_before_the_member_is_there_is_not_told_as_a_leave()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 4);
        SerfHost host = world.Hosts[0];
        SerfHost leaver = world.Hosts[2];
        leaver.Leave();
        world.Run(5);
        world.Kill(leaver);
        Assert.Equal(["n2"], SentState.LeftNames(host.Serf));

        host.HearJoin("n2", 60);
        Assert.Equal(MemberStatus.Left, host.StatusOf("n2"));
        Assert.Empty(SentState.LeftNames(host.Serf));
        host.HearLeave("n2", 61);
        Assert.Equal(["n2"], SentState.LeftNames(host.Serf));

        // It does not come after all.
        host.HearJoin("n2", 62);
        world.Run(4 * 60);
        Assert.Empty(SentState.LeftNames(host.Serf));
        world.Run(2 * 60);
        Assert.Equal(["n2"], SentState.LeftNames(host.Serf));
    }

    [Fact]
    public void A_new_member_that_somebody_calls_leaving_is_asked_whether_it_does()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 5);
        SerfHost late = world.Add("late");
        SerfPushPull state = new()
        {
            LamportTime = 1,
            EventTime = 1,
            QueryTime = 1,
            Statuses = [new(ByteString.FromText("n2"), 40)],
            LeftMembers = [ByteString.FromText("n2")],
        };
        byte[] bytes = new byte[WireCodec.SizeOf(state)];
        WireCodec.Write(state, bytes);
        ((ISwimObserver)late.Serf).MergeRemoteState(bytes, join: false, StreamId.None, world.Now);
        late.Join([world.Hosts[0]]);
        world.Run(0.1);
        Assert.Equal(MemberStatus.Leaving, late.StatusOf("n2"));
        world.Run(2);
        Assert.All(world.Hosts, host => Assert.Equal(MemberStatus.Alive, host.StatusOf("n2")));
    }

    /// <summary>Nodes <c>n0</c> to <c>n2</c>, and <c>o0</c> to <c>o2</c> for the original.</summary>
    private static ClusterWorld Mixed(ulong seed, out SwimHost[] originals)
    {
        ClusterWorld world = ClusterWorld.Joined(3, seed);
        originals = [AddOriginal(world, 0), AddOriginal(world, 1), AddOriginal(world, 2)];
        foreach (SwimHost host in originals)
        {
            host.Node.PushPull(world.Hosts[0].Address, join: true, world.Now);
            world.Run(5);
        }

        for (int minute = 0; minute < 5 && !Array.TrueForAll(originals, host => host.Node.AliveCount == 6); minute++)
        {
            // Gossip by ticks misses somebody now and then. State exchanges mend that.
            world.Run(60);
        }

        Assert.All(world.Hosts, host => Assert.Equal(6, host.Node.AliveCount));
        Assert.All(originals, host => Assert.Equal(6, host.Node.AliveCount));
        return world;
    }

    // Tags first, and no mark after them.
    private static SwimHost AddOriginal(ClusterWorld world, int number)
    {
        NodeAddress address = NodeAddress.FromIPv4(0x0A000100 + (uint)number, 7946);
        SwimOptions options = Original with { AdvertiseAddress = address };
        SwimHost host = new(world.Net, "o" + number, 1000 + number, options)
        {
            Meta = [0xFF, 0x80], KnowsSerfNodes = true,
        };
        world.Net.Attach(host);
        host.Node.Start(world.Now);
        return host;
    }

    private static void Leave(ClusterWorld world, SerfHost ours, SwimHost original)
    {
        original.Node.Leave(world.Now);
        ours.Leave();
        world.Run(4);
        original.Stopped = true;
        world.Kill(ours);
        world.Run(2);
        Assert.All(world.Hosts, host => Assert.Equal(4, host.Node.AliveCount));
    }

    private static bool IsAlive((MessageType Type, byte[] Body) message, uint incarnation) =>
        message.Type == MessageType.Alive
        && WireCodec.Read(message.Body, out Alive alive) == ReadStatus.Ok
        && alive.Node.SequenceEqual("n2"u8) && alive.Incarnation >= incarnation;

    private static bool IsJoin((MessageType Type, byte[] Body) message) =>
        message.Type == MessageType.User && message.Body[0] == (byte)SerfMessageType.Join;
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Xunit;

namespace Serf.Cluster.Tests.Gossip;

public sealed class LongEventTreeTests
{
    private const int PayloadSize = 4000;

    private static readonly SerfOptions _long = ClusterWorld.Plain with { UserEventSizeMax = Limits.UserEventSizeMax };

    [Theory]
    [InlineData(2)]
    [InlineData(17)]
    [InlineData(18)]
    [InlineData(300)]
    public void Each_member_has_one_parent_which_knows_whether_it_is_a_leaf(int count)
    {
        List<ClusterMember> ring =
            [.. Enumerable.Range(0, count).Select(static one => new ClusterMember(ByteString.FromText($"n{one}")))];
        List<ClusterMember> reached = [ring[count / 2]];
        Visit(new LongEventBranch(default, ring, count / 2), reached[0]);

        Assert.Equal(ring, reached.OrderBy(ring.IndexOf));

        void Visit(LongEventBranch branch, ClusterMember member)
        {
            foreach (ClusterMember child in branch.Children)
            {
                LongEventBranch below = new(branch.PlaceOf(child), ring, ring.IndexOf(child));
                Assert.Same(member, below.Parent);
                Assert.Equal(below.Children.Count == 0, branch.IsLeaf(child));
                reached.Add(child);
                Visit(below, child);
            }
        }
    }

    [Theory]
    [InlineData(3, 200)]
    [InlineData(20, 3)]
    public void The_events_of_two_senders_reach_each_member_once(int count, int eventCount)
    {
        ClusterWorld world = Joined(count);
        for (int number = 0; number < eventCount; number++)
        {
            Assert.Null(world.Hosts[0].SendEvent("a", new byte[PayloadSize]));
            Assert.Null(world.Hosts[2].SendEvent("b", new byte[PayloadSize]));
        }

        world.Run(2);
        Assert.All(world.Hosts, host => Assert.Equal(2 * eventCount, host.Delivered.OfType<UserEvent>().Count()));
        Assert.Equal(2 * eventCount * (count - 1), CopiesIn(world));
    }

    [Fact]
    public void Equal_events_of_two_senders_both_run()
    {
        ClusterWorld world = Joined(4);
        Assert.Null(world.Hosts[0].SendEvent("e", new byte[PayloadSize]));
        Assert.Null(world.Hosts[2].SendEvent("e", new byte[PayloadSize]));
        world.Run(2);
        Assert.All(world.Hosts, host => Assert.Equal(2, host.CountOf("user e")));
    }

    [Fact]
    public void A_lost_receipt_costs_only_the_copies_of_one_member()
    {
        ClusterWorld world = Joined(5);
        world.Net.PacketPasses = (from, to) => from != world.Hosts[0] || to != world.Hosts[1];
        Assert.Null(world.Hosts[0].SendEvent("e", new byte[PayloadSize]));
        world.Run(1.5);
        Assert.Equal(4 + 3, CopiesIn(world));
    }

    [Fact]
    public void A_member_that_the_sender_does_not_know_gets_the_event_at_once()
    {
        ClusterWorld world = Joined(3);
        world.Net.PacketPasses = (_, _) => false;
        SerfHost added = world.Add("new", _long);
        added.Join([world.Hosts[1]]);
        world.Run(0.05);
        Assert.Null(world.Hosts[0].StatusOf("new"));

        Assert.Null(world.Hosts[0].SendEvent("e", new byte[PayloadSize]));
        world.Run(0.05);
        Assert.Equal(1, added.CountOf("user e"));
    }

    [Fact]
    public void A_node_that_leaves_spreads_what_it_holds()
    {
        ClusterWorld world = Joined(3);
        (SerfHost sender, SerfHost holder, SerfHost lacking) = (world.Hosts[0], world.Hosts[1], world.Hosts[2]);
        world.Net.StreamPasses = (from, to) => from != sender || to != lacking;
        Assert.Null(sender.SendEvent("e", new byte[PayloadSize]));
        world.Run(0.05);
        Assert.Equal(0, lacking.CountOf("user e"));

        holder.Leave();
        world.Run(0.05);
        Assert.Equal(1, lacking.CountOf("user e"));
    }

    // Otherwise its copies would come when the members have dropped that time from their buffers.
    [Fact]
    [Trait("Category", "Long")]
    public void In_a_fast_stream_a_member_behind_a_cut_link_gets_every_event_in_time()
    {
        const int Count = 1500;
        ClusterWorld world = Joined(3);
        world.Net.StreamPasses = (from, to) => from != world.Hosts[0] || to != world.Hosts[2];
        for (int number = 0; number < Count; number++)
        {
            Assert.Null(world.Hosts[0].SendEvent("e", new byte[9000]));
            world.Run(0.0002);

            // A short event from another sender tells the member how far the clock is.
            if (number % 100 == 0)
            {
                Assert.Null(world.Hosts[1].SendEvent("short"));
            }
        }

        world.Run(1);
        Assert.Equal(Count, world.Hosts[2].CountOf("user e"));
        Assert.All(world.Hosts, static host => Assert.Empty(host.Serf.Losses()));
    }

    [Theory]
    [InlineData("0100000000000000" + "02000000" + "01" + "0380", true)]
    [InlineData("0100000000000000" + "02000000" + "00" + "0380", false)]
    [InlineData("0100000000000000" + "02000000" + "01" + "0480", false)]
    [InlineData("0100000000000000" + "02000000" + "ffffffff0f" + "0380", false)]
    [InlineData("0100000000000000" + "02000000" + "01", false)]
    public void A_place_is_below_the_sender_and_has_a_user_event(string body, bool isValid) =>
        Assert.Equal(isValid, LongEventPlace.TryRead(Convert.FromHexString(body), out _, out _));

    [Theory]
    [InlineData(4 + 8, true)]
    [InlineData(4 + (8 * LongEventReceipt.TokenCountMax), true)]
    [InlineData(4 + (8 * LongEventReceipt.TokenCountMax) + 8, false)]
    [InlineData(4 + 9, false)]
    [InlineData(3, false)]
    public void A_receipt_has_a_bounded_number_of_whole_tokens(int size, bool isValid) =>
        Assert.Equal(isValid, LongEventReceipt.Read(new byte[size]) is not null);

    private static ClusterWorld Joined(int count)
    {
        ClusterWorld world = ClusterWorld.Joined(count, 1, _long);
        world.Hosts.ForEach(static host => host.Metrics.Clear());
        return world;
    }

    private static int CopiesIn(ClusterWorld world) => world.Hosts.Sum(
        static host => host.Metrics[Metric.MessageReceived.Key].Count(static one => one > PayloadSize));
}

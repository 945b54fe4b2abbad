using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Xunit;

namespace Serf.Cluster.Tests.Members;

/// <summary>The machine of a running node gets another address.</summary>
public sealed class ClusterAddressTests
{
    // As the original: the name of a failed member never goes to another address.
    private static readonly SwimOptions _strict = SwimOptions.Lan with
    {
        DeadNodeReclaimTime = TimeSpan.Zero, EagerGossip = false,
    };

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 0)]
    [InlineData(true, 0.2)]
    [InlineData(false, 0.2)]
    [Trait("Category", "Long")]
    public void All_know_the_new_address_within_seconds(bool isStrict, double loss)
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(5, seed, swim: isStrict ? _strict : null);
            SerfHost mover = world.Hosts[4];
            world.Net.Loss = loss;

            Move(world, mover, 99);
            world.Run(loss > 0 ? 15 : 1);

            AssertKnown(world, mover);
            Assert.Contains("member-update n4", mover.Events);
            Assert.DoesNotContain(mover.Events, serfEvent => serfEvent.EndsWith("n0", StringComparison.Ordinal));
            if (loss == 0)
            {
                Assert.All(world.Hosts.SkipLast(1), host => Assert.Equal(
                    ["member-leave n4", "member-join n4"], host.Events));
            }
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void Who_was_given_up_meanwhile_is_back_at_its_new_address(bool isStrict)
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(4, seed, swim: isStrict ? _strict : null);
            SerfHost mover = world.Hosts[3];
            SetReach(world, mover, isReached: false);
            world.Run(60);
            Assert.Equal(MemberStatus.Failed, world.Hosts[0].StatusOf("n3"));

            SetReach(world, mover, isReached: true);
            Move(world, mover, 99);

            // It has given up the others, too, and takes them back one by one.
            world.Run(15);

            AssertKnown(world, mover);
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Who_moves_behind_a_partition_is_not_taken_for_a_rival_when_that_ends()
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            ClusterWorld world = ClusterWorld.Joined(4, seed, swim: _strict);
            SerfHost mover = world.Hosts[3];
            SetReach(world, mover, isReached: false);
            Move(world, mover, 99);
            world.Run(60);
            Assert.Equal(MemberStatus.Failed, world.Hosts[0].StatusOf("n3"));

            SetReach(world, mover, isReached: true);
            world.Run(90);

            AssertKnown(world, mover);
        }
    }

    [Fact]
    public void Tags_that_change_during_the_move_arrive_with_it()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 1);
        SerfHost mover = world.Hosts[2];

        Move(world, mover, 99);
        world.Run(0.3);
        mover.SetTags(("role", "db"));
        world.Run(2);

        AssertKnown(world, mover);
        Assert.All(world.Hosts, host => Assert.Equal("db", RoleOf(host, "n2")));
    }

    [Fact]
    public void Who_leaves_during_the_move_stays_gone()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 1);
        SerfHost mover = world.Hosts[2];

        Move(world, mover, 99);
        world.Run(0.3);
        mover.Leave();
        world.Run(10);

        Assert.Equal(MemberStatus.Left, world.Hosts[0].StatusOf("n2"));
    }

    [Fact]
    public void A_node_may_return_to_an_address_that_it_had_before()
    {
        ClusterWorld world = ClusterWorld.Joined(3, 1);
        SerfHost mover = world.Hosts[2];
        foreach (uint number in (uint[])[99, 3, 99, 98])
        {
            Move(world, mover, number);
            world.Run(5);
            AssertKnown(world, mover);
        }
    }

    [Fact]
    public void Every_member_of_a_large_cluster_is_told()
    {
        ClusterWorld world = new(1);
        SerfHost mover = world.Add("n0", swim: _strict);
        for (int number = 1; number < 20; number++)
        {
            world.Add($"n{number}", swim: _strict).Join([mover]);
        }

        world.Run(20);
        Move(world, mover, 99);
        world.Run(1.5);

        AssertKnown(world, mover);
    }

    private static NodeAddress At(uint number) => NodeAddress.FromIPv4(0x0A000000 + number, 7946);

    private static void SetReach(ClusterWorld world, SerfHost host, bool isReached)
    {
        world.Net.PacketPasses = (from, to) => isReached || from == to || (from != host && to != host);
        world.Net.StreamPasses = world.Net.PacketPasses;
    }

    private static void Move(ClusterWorld world, SerfHost host, uint number)
    {
        host.Address = At(number);
        Assert.True(host.Serf.ChangeAddress(host.Address, world.Now));
    }

    private static void AssertKnown(ClusterWorld world, SerfHost mover)
    {
        foreach (SerfHost host in world.Hosts)
        {
            IEnumerable<string> members = host.Serf.Members().Select(
                member => $"{member.Name} {member.Address} {member.Status}").Order();
            Assert.Equal(
                world.Hosts.Select(other => $"{other.Serf.Name} {other.Address} {MemberStatus.Alive}").Order(),
                members);
        }

        Assert.Equal(0, mover.NameLostCount);
    }

    private static string RoleOf(SerfHost host, string name) =>
        host.Serf.Members().Single(member => member.Name.ToString() == name).Tags["role"u8].ToString();
}

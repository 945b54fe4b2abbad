using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Cluster.Tests.Members;

/// <summary>Whether the first machine knows that no other store gets what it accepts.</summary>
public sealed class OnlyCopyTests
{
    private const int CountMax = 16;

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, CountMax));

    private List<Machine> Machines => _cluster.Machines;

    private SimAgent Sender => Machines[0].Agent!;

    private bool HoldsOnlyCopy => Sender.Host.Serf.OtherStores.HoldsOnlyCopy(Sender.Now);

    [Theory]
    [InlineData(NodeLifetime.Unspecified, NodeLifetime.Unspecified)]
    [InlineData(NodeLifetime.Lasting, NodeLifetime.Lasting)]
    [InlineData(NodeLifetime.Ephemeral, NodeLifetime.Lasting)]
    [InlineData(NodeLifetime.Ephemeral, NodeLifetime.Ephemeral)]
    internal void A_node_knows_it_until_the_network_returns_also_after_a_restart(NodeLifetime own, NodeLifetime others)
    {
        Form(3, own, others);
        Assert.False(HoldsOnlyCopy);

        _cluster.Isolate([0], seconds: 400);
        _cluster.Run(30);
        Assert.True(HoldsOnlyCopy);

        // Short-lived members are reaped meanwhile.
        _cluster.Run(150);
        Assert.True(HoldsOnlyCopy);

        _cluster.Restart(Sender, isOrderly: true, downSeconds: 1);
        _cluster.Run(1.1);
        Assert.True(HoldsOnlyCopy);
        _cluster.Run(150);
        Assert.True(HoldsOnlyCopy);

        _cluster.RunUntil(_cluster.Unsettled, seconds: 300);
        _cluster.Run(3);
        Assert.False(HoldsOnlyCopy);
    }

    [Fact]
    public void A_node_knows_it_before_it_has_declared_each_member_failed()
    {
        Form(CountMax, NodeLifetime.Ephemeral, NodeLifetime.Lasting);

        _cluster.Isolate([0], seconds: 60);
        _cluster.Run(10);

        Assert.True(Sender.Host.Serf.Swim.AliveCount > 1);
        Assert.True(HoldsOnlyCopy);
    }

    [Fact]
    public void One_other_store_is_enough()
    {
        Form(4, NodeLifetime.Lasting, NodeLifetime.Lasting);

        _cluster.Isolate([0, 1], seconds: 120);
        _cluster.Run(60);

        Assert.False(HoldsOnlyCopy);
    }

    [Fact]
    public void A_cluster_of_one_has_no_warning()
    {
        Form(1, NodeLifetime.Lasting, NodeLifetime.Lasting);
        Assert.False(HoldsOnlyCopy);

        _cluster.Restart(Sender, isOrderly: true, downSeconds: 1);
        _cluster.Run(5);
        Assert.False(HoldsOnlyCopy);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_stopped_server_counts_and_a_retired_one_does_not(bool retires)
    {
        Form(2, NodeLifetime.Lasting, NodeLifetime.Lasting);

        Machines[1].Agent!.Terminate(leaves: true, ended: static () => { }, retires);
        _cluster.Run(30);
        Assert.Equal(!retires, HoldsOnlyCopy);

        _cluster.Restart(Sender, isOrderly: true, downSeconds: 1);
        _cluster.Run(5);
        Assert.Equal(!retires, HoldsOnlyCopy);
    }

    [Fact]
    public void A_single_server_does_not_miss_a_killed_container_for_long()
    {
        Form(2, NodeLifetime.Lasting, NodeLifetime.Ephemeral);

        Machines[1].Agent!.Kill(isPowerLost: false);
        _cluster.Run(120);

        Assert.False(HoldsOnlyCopy);
    }

    [Fact]
    public void A_cluster_without_stores_has_no_warning()
    {
        ClusterWorld world = ClusterWorld.Joined(3, seed: 1, new SerfOptions());
        world.Run(10);

        world.Kill(world.Hosts[2]);
        world.Kill(world.Hosts[1]);
        world.Run(60);

        Assert.True(world.Hosts[0].Serf.Absent.ExpectsAny(world.Now));
        Assert.False(world.Hosts[0].Serf.OtherStores.HoldsOnlyCopy(world.Now));
    }

    private void Form(int count, NodeLifetime own, NodeLifetime others)
    {
        for (int index = 0; index < count; index++)
        {
            _cluster.Add().Lifetime = index == 0 ? own : others;
        }

        _cluster.Form(count);
        _cluster.Run(10);
    }
}

using System;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Xunit;

namespace Serf.Cluster.Tests.Operations;

/// <summary>A forced leave that reaches a node which is about to end, and which refutes it.</summary>
public sealed class ForcedLeaveAtStopTests
{
    private readonly ClusterWorld _world =
        ClusterWorld.Joined(4, seed: 1, ClusterWorld.Plain with { Lifetime = NodeLifetime.Lasting });

    private readonly SerfHost _stopping;

    public ForcedLeaveAtStopTests() => _stopping = _world.Hosts[3];

    [Theory]
    [InlineData(false, "member-leave n3")]
    [InlineData(true, "member-leave n3,member-reap n3")]
    public void It_holds_if_it_has_overtaken_the_signal(bool prune, string events)
    {
        ForceOut(prune);

        Shutdown();

        Assert.All(_world.Hosts, host => Assert.Equal(events, string.Join(',', host.Events)));
    }

    [Fact]
    public void It_holds_if_the_node_has_finished_its_work_first()
    {
        _stopping.Serf.FinishWork(TimeSpan.FromSeconds(20), static _ => { }, _world.Now);
        _world.Run(5);
        ForceOut();
        _world.Run(10);

        Shutdown();

        Assert.All(_world.Hosts, host => Assert.Equal(MemberStatus.Left, host.StatusOf("n3")));
    }

    [Fact]
    public void A_lasting_node_that_then_stops_is_not_expected_back()
    {
        ForceOut();

        _stopping.Leave();
        _world.Run(5);
        Shutdown();

        Assert.All(_world.Hosts, host => Assert.True(host.Serf.Absent.IsRetired(_stopping.Serf.LocalMember.Name)));
    }

    [Fact]
    public void It_does_not_hide_the_later_end_of_a_node_that_has_gone_on()
    {
        ForceOut();
        _world.Run(2);

        Shutdown();

        Assert.All(_world.Hosts, host => Assert.Equal(MemberStatus.Failed, host.StatusOf("n3")));
    }

    private void ForceOut(bool prune = false)
    {
        _world.Hosts[0].ForceLeave("n3", prune);
        _world.Run(0.1);
        Assert.All(_world.Hosts, host => Assert.Equal(MemberStatus.Alive, host.StatusOf("n3")));
    }

    private void Shutdown()
    {
        _stopping.Serf.Shutdown(_world.Now);
        _world.Kill(_stopping);
        _world.Run(60);
    }
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Nodes;
using Xunit;

namespace Serf.Cluster.Tests.Members;

/// <summary>A server is missed until somebody removes it, but nothing waits for it for ever.</summary>
public sealed class OverdueServerTests
{
    private const int Count = 4;
    private const double ReapSeconds = 120;

    private static readonly ByteString _name = SimHost.NameOf(Count - 1);

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, Count + 1));

    private List<Machine> Machines => _cluster.Machines;

    private Machine Last => Machines[Count - 1];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void It_is_listed_on_all_nodes_until_it_returns(bool crashes)
    {
        Form(NodeLifetime.Lasting);
        End(Last, crashes);
        Outlast();
        AssertOverdue(crashes);

        foreach (Machine machine in Machines[..(Count - 1)])
        {
            End(machine, crashes: false);
            _cluster.Start(machine);
            _cluster.Run(5);
        }

        _cluster.Start(Add(NodeLifetime.Lasting));
        Outlast();
        AssertOverdue(crashes);

        _cluster.Start(Last);
        _cluster.Run(30);
        Assert.All(_cluster.Agents, agent => Assert.Equal(MemberStatus.Alive, Listed(agent).Single().Status));
    }

    [Fact]
    public void A_node_that_restarts_alone_remembers_it_but_does_not_wait_for_it()
    {
        Form(NodeLifetime.Lasting);
        Machines[1..].ForEach(machine => End(machine, crashes: false));
        Outlast();

        End(Machines[0], crashes: false);
        _cluster.Start(Machines[0]);
        _cluster.Run(1);

        AssertOverdue(hasCrashed: false);
        Assert.False(Machines[0].Agent!.Host.Serf.Absent.IsRejoining);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_that_was_away_during_the_removal_does_not_bring_it_back(bool prunes)
    {
        Form(NodeLifetime.Lasting);
        End(Last, crashes: true);
        Outlast();
        End(Machines[2], crashes: false);

        Machines[0].Agent!.Enter(node => node.BeginForceLeave(_name.Span, prunes, static (_, _, _) => { }, _cluster.World.Now));
        Outlast();
        _cluster.Start(Machines[2]);
        _cluster.Run(60);

        Assert.All(_cluster.Agents, agent => Assert.Empty(Listed(agent)));
    }

    [Theory]
    [InlineData(NodeLifetime.Unspecified, true)]
    [InlineData(NodeLifetime.Ephemeral, true)]
    [InlineData(NodeLifetime.Lasting, false)]
    internal void Other_members_are_reaped_and_so_is_a_server_with_an_explicit_timeout(NodeLifetime lifetime, bool misses)
    {
        Form(lifetime, misses);
        End(Last, crashes: true);

        Outlast();

        Assert.All(_cluster.Agents, agent => Assert.Empty(Listed(agent)));
    }

    private static List<MemberInfo> Listed(SimAgent agent) =>
        [.. agent.Host.Serf.Members().Concat(agent.Host.Serf.FailedBefore(agent.Now)).Where(one => one.Name == _name)];

    private Machine Add(NodeLifetime lifetime, bool misses = true)
    {
        Machine machine = _cluster.Add();
        machine.ReapTime = TimeSpan.FromSeconds(ReapSeconds);
        machine.MemoryTime = machine.ReapTime;
        machine.MissesServers = misses;
        machine.Lifetime = lifetime;
        return machine;
    }

    private void Form(NodeLifetime lifetime, bool misses = true)
    {
        while (Machines.Count < Count)
        {
            Add(lifetime, misses);
        }

        _cluster.Form(Count);
        _cluster.Run(3);
    }

    private void End(Machine machine, bool crashes)
    {
        if (crashes)
        {
            machine.Agent!.Kill(isPowerLost: true);
        }
        else
        {
            machine.Agent!.Terminate(leaves: true, static () => { });
        }

        _cluster.Run(20);
    }

    // Longer than anything else about a member is remembered.
    private void Outlast() => _cluster.Run((2 * ReapSeconds) + 120);

    private void AssertOverdue(bool hasCrashed) => Assert.All(_cluster.Agents, agent =>
    {
        MemberInfo listed = Assert.Single(Listed(agent));
        Assert.Equal(
            (hasCrashed ? MemberStatus.Failed : MemberStatus.Left, true, true, false),
            (listed.Status, listed.IsExpected, listed.IsOverdue, listed.Address.IsNone));

        // Jobs, votes and deploys ask these.
        Assert.Equal(Presence.Gone, agent.Host.Serf.Absent.Of(_name, agent.Now));
        Assert.DoesNotContain(agent.Host.Serf.MembersOfCluster(agent.Now), one => one.Name == _name);
    });
}

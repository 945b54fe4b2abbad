using System;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Nodes;
using Xunit;

namespace Serf.Cluster.Tests.Members;

/// <summary>Wrong state of the members fails an assertion.</summary>
public sealed class MemberInvariantTests
{
    private readonly ClusterMemberTable _table = new(SimHost.NameOf(0));

    [Fact]
    public void A_status_time_that_the_sums_lack_is_found()
    {
        ClusterMember member = Add(1);
        _table.SetStatusTime(member, 5);
        _table.Verify([]);

        member.StatusTime = 6;

        AssertFails("the sums", () => _table.Verify([]));
    }

    [Fact]
    public void A_failed_member_cannot_begin_to_leave_and_a_status_time_cannot_fall()
    {
        ClusterMember member = Add(1);
        _table.SetStatusTime(member, 5);
        _table.SetStatus(member, MemberStatus.Failed);

        AssertFails("only a live member", () => _table.SetStatus(member, MemberStatus.Leaving));
        AssertFails("never falls", () => _table.SetStatusTime(member, 4));
    }

    [Fact]
    public void Verifying_does_not_reorder_the_members()
    {
        ClusterMember[] members = [Add(3), Add(2), Add(1)];

        _table.Verify([]);

        Assert.Equal(members, [_table.At(0), _table.At(1), _table.At(2)]);
    }

    [Fact]
    public void An_intent_that_is_kept_beside_its_member_is_found()
    {
        SimHost host = Form();

        Assert.True(host.Serf.Absent.Intents.Offer(SimHost.NameOf(1).Span, IntentKind.Join, time: 1, default));

        AssertFails("early intent", host.Serf.Verify);
    }

    [Fact]
    public void A_removal_that_the_clock_has_not_passed_is_found()
    {
        SimHost host = Form();

        host.Serf.Absent.Removals.Add(new Removal(SimHost.NameOf(7), Time: 1000, default, IsPruned: false));

        AssertFails("past all removals", host.Serf.Verify);
    }

    private static void AssertFails(string text, Action action) =>
        Assert.Contains(text, Assert.Throws<InvariantException>(action).Message, StringComparison.Ordinal);

    private static SimHost Form()
    {
        SimCluster cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 2));
        _ = cluster.Add();
        _ = cluster.Add();
        cluster.Form(2);
        SimHost host = cluster.Machines[0].Agent!.Host;
        host.Serf.Verify();
        return host;
    }

    private ClusterMember Add(int slot)
    {
        ClusterMember member = new(SimHost.NameOf(slot));
        member.SetStatus(MemberStatus.Alive);
        _table.Add(member);
        return member;
    }
}

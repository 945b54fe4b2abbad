using System;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>A key holds through restarts and new nodes, or its request fails.</summary>
public sealed class LastingKeyTests
{
    private readonly DelayScenario _mail = new();

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public void An_ended_job_holds_its_key_against_another_delay_on_restarted_returning_and_later_nodes(int delay)
    {
        _mail.Form();
        _mail.Third.Agent!.Kill(isPowerLost: false);
        _mail.Run(30);
        EventId first = _mail.Send(Order(1)).Receipt.Id;
        _mail.Run(3);
        _mail.Cluster.Start(_mail.Third);
        Machine later = _mail.Cluster.Add();
        _mail.Cluster.Start(later);
        _mail.Run(20);
        _mail.KillAll();
        _mail.StartAll();
        _mail.Run(10);

        Assert.All([_mail.Sender, _mail.Third, later], machine =>
            Assert.Equal(new EventReceipt(first, IsRepeat: true), _mail.Send(Order(delay), machine).Receipt));
    }

    [Fact]
    public void The_record_of_ended_delays_has_its_format()
    {
        EndedDelays delays = new();
        Assert.True(delays.Read(Convert.FromHexString("0307000000000000000900000000000000"), keys: null));

        Assert.Equal((1, false), (delays.Count, delays.Add(block: 3, hash: 7, digest: 9)));
    }

    [Fact]
    public void A_server_that_returns_alone_takes_no_key_until_another_one_does()
    {
        _mail.Cluster.Machines.ForEach(static machine => machine.Lifetime = NodeLifetime.Lasting);
        _mail.Form();
        _mail.Sender.Agent!.Kill(isPowerLost: false);
        EventId first = _mail.Send(Order(0), _mail.Third).Receipt.Id;
        _mail.KillAll();
        _mail.Cluster.Start(_mail.Sender);
        _mail.Run(90);

        Assert.EndsWith("-prune NAME'", _mail.TrySend(Order(0)).Rejection?.Text, StringComparison.Ordinal);

        _mail.Cluster.Start(_mail.Third);
        _mail.Run(20);
        Assert.Equal(first, _mail.Send(Order(0)).Receipt.Id);
    }

    [Fact]
    public void The_last_server_takes_keys_and_delays_right_after_its_restart()
    {
        _mail.Cluster.Machines.ForEach(static machine => machine.Lifetime = NodeLifetime.Lasting);
        _mail.Form();
        foreach (Machine other in _mail.Cluster.Machines.Where(one => one != _mail.Worker))
        {
            other.IsRetired = true;
            other.Agent!.Terminate(leaves: true, static () => { }, retires: true);
            _mail.Run(20);
        }

        _mail.KillAll();
        _mail.Worker.Start(expectsPeers: true);
        _mail.Run(1);

        Assert.Null(_mail.TrySend(Order(5), _mail.Worker).Rejection);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public void A_node_without_a_lifetime_whose_members_have_left_waits_only_if_it_has_join_addresses(
        bool joins, bool leaves)
    {
        _mail.Cluster.Machines.ForEach(static machine => machine.Lifetime = NodeLifetime.Unspecified);
        _mail.Form();
        foreach (Machine other in _mail.Cluster.Machines.Where(one => one != _mail.Worker))
        {
            other.Agent!.Terminate(leaves: true, static () => { });
            _mail.Run(20);
        }

        _mail.Worker.Agent!.Terminate(leaves, static () => { });
        _mail.Run(20);
        _mail.Worker.Start(expectsPeers: joins);
        _mail.Run(1);

        Assert.Equal(
            joins ? "this node has not heard from its cluster yet: a key needs all earlier jobs. Send it again later" : null,
            _mail.TrySend(Order(0), _mail.Worker).Rejection?.Text);
    }

    private EventOrder Order(int delay) => _mail.Order(delay) with { Key = ByteString.FromText("k"), Payload = [1] };
}

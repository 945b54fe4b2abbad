using System;
using Serf.Cluster;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>A removal of jobs is not confirmed while they may run behind a partition.</summary>
public sealed class CutOffMemberTests
{
    private readonly DelayScenario _mail = new();

    [Theory]
    [InlineData(true, (int)RemovalScope.None, false)]
    [InlineData(true, (int)RemovalScope.Jobs, true)]
    [InlineData(false, (int)RemovalScope.Jobs, false)]
    [InlineData(false, (int)RemovalScope.Backlog, true)]
    public void A_failed_member_counts_if_it_can_defeat_the_removal(bool isWorker, int scope, bool counts)
    {
        _mail.Form();
        _mail.Cluster.Isolate([(isWorker ? _mail.Worker : _mail.Third).Slot], seconds: 40);
        _mail.Run(30);

        Assert.Equal(counts, Confirm((RemovalScope)scope) is not null);
        _mail.Run(90);
        Assert.Null(Confirm((RemovalScope)scope));
    }

    [Fact]
    public void A_cancel_can_be_repeated_until_the_worker_is_back()
    {
        _mail.Form();
        EventId id = _mail.Send(600).Receipt.Id;
        _mail.Cluster.Isolate([_mail.Worker.Slot], seconds: 40);
        _mail.Run(30);

        Assert.Contains("may only be cut off", Cancel(id), StringComparison.Ordinal);
        Assert.Contains("may only be cut off", Cancel(id), StringComparison.Ordinal);
        _mail.Run(90);
        Assert.Null(Cancel(id));
    }

    [Fact]
    public void A_queue_is_not_deleted_while_a_worker_may_be_cut_off()
    {
        ByteString name = ByteString.FromText("idle");
        _mail.Form();
        SimAgent agent = _mail.Sender.Agent!;
        agent.Enter(node => Assert.Null(node.Jobs.Queues.Create(name, _mail.Now)));
        _mail.Cluster.Isolate([_mail.Worker.Slot], seconds: 40);
        _mail.Run(30);

        agent.Enter(node => Assert.Contains("is not deleted", node.Jobs.Queues.Delete(name, _mail.Now), StringComparison.Ordinal));

        Assert.True(agent.Host.Serf.Jobs.Queues.IsQueue(name));
        _mail.Run(90);
        agent.Enter(node => Assert.Null(node.Jobs.Queues.Delete(name, _mail.Now)));
    }

    [Fact]
    public void A_worker_that_has_stopped_runs_no_job_but_may_have_accepted_some()
    {
        _mail.Form();
        _mail.Worker.Agent!.Terminate(leaves: false, static () => { });
        _mail.Run(30);

        Assert.Null(Confirm(RemovalScope.Jobs));
        Assert.Contains("may have further jobs", Confirm(RemovalScope.Backlog), StringComparison.Ordinal);
    }

    [Fact]
    public void A_restart_does_not_hide_a_member_that_is_cut_off()
    {
        _mail.Form();
        _mail.Cluster.Isolate([_mail.Worker.Slot], seconds: 200);
        _mail.Run(30);
        _mail.Sender.Agent!.Kill(isPowerLost: false);
        _mail.Cluster.Start(_mail.Sender);
        _mail.Run(30);

        Assert.StartsWith(_mail.Worker.Name, Confirm(RemovalScope.Jobs), StringComparison.Ordinal);
    }

    private string? Cancel(EventId id)
    {
        _mail.Sender.Agent!.Enter(node => Assert.Null(node.Jobs.Queues.Cancel(id, _mail.Now)));
        return Confirm(RemovalScope.Jobs);
    }

    private string? Confirm(RemovalScope scope)
    {
        (bool hasEnded, string? missing) = (false, null);
        SimAgent agent = _mail.Sender.Agent!;
        agent.Enter(node => node.Jobs.Queues.Confirm(text => (hasEnded, missing) = (true, text), _mail.Now, scope));
        _mail.Cluster.RunUntil(() => hasEnded ? null : "the client gets no answer", seconds: 10);
        return missing;
    }
}

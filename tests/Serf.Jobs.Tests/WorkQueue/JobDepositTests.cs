using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Simulation.Agents;
using Xunit;
using static Serf.Fixtures.DelayScenario;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>A job that is not on its sender's disk succeeds only when it is on a member's.</summary>
public sealed class JobDepositTests
{
    private readonly DelayScenario _mail = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_confirmed_job_survives_a_power_cut_of_all_nodes(bool hasFullDisk)
    {
        Form(hasFullDisk);
        _mail.Worker.Agent!.Enter(node => node.Jobs.Queues.SetDraining(true, _mail.Now));

        SentJob job = _mail.Send(0);
        Assert.InRange((_mail.Now - job.CalledAt).TotalSeconds, 0, 0.5);
        _mail.Cluster.Agents.ToList().ForEach(static agent => agent.Kill(isPowerLost: true));
        _mail.Cluster.Start(_mail.Worker);
        _mail.Cluster.Start(_mail.Third);
        _mail.Run(90);

        Assert.Single(_mail.StartsOf(job));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_job_that_no_member_confirms_fails_and_a_plain_event_does_not_wait(bool hasFullDisk)
    {
        Form(hasFullDisk);
        _mail.Cluster.Isolate([_mail.Sender.Slot], seconds: 60);

        bool isSent = false;
        _mail.Sender.Agent!.Enter(node => node.Send(
            new EventOrder(ByteString.FromText("news"), null), (_, rejection) => isSent = rejection is null, _mail.Now));
        _mail.Run(hasFullDisk ? 0.1 : 0);

        Assert.True(isSent);
        Assert.Equal(EventRejectionKind.Unconfirmed, _mail.TrySend(_mail.Order(0)).Rejection?.Kind);
    }

    [Fact]
    public void A_job_is_not_sent_while_no_store_is_within_reach()
    {
        Form(hasFullDisk: false);
        _mail.Cluster.Isolate([_mail.Sender.Slot], seconds: 40);
        _mail.Run(30);

        SentJob refused = _mail.TrySend(_mail.Order(0));
        _mail.Run(90);
        SentJob accepted = _mail.Send(0);
        _mail.Run(5);

        Assert.Equal(RpcErrorKind.Overload, RpcErrors.KindOf(refused.Rejection?.Text ?? ""));
        Assert.Equal((0, 1), (_mail.StartsOf(refused).Count, _mail.StartsOf(accepted).Count));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Another_member_confirms_while_one_is_frozen(int slot)
    {
        Form(hasFullDisk: false);
        _mail.Worker.Agent!.Enter(node => node.Jobs.Queues.SetDraining(true, _mail.Now));
        _mail.Cluster.Machines[slot].Agent!.Freeze(20);

        SentJob job = _mail.Send(0);

        Assert.InRange((_mail.Now - job.CalledAt).TotalSeconds, 0, 3);
    }

    [Fact]
    public void A_member_that_has_the_job_only_in_memory_does_not_confirm_it()
    {
        (_mail.Worker.HasDefaultStore, _mail.Third.HasDefaultStore) = (true, true);
        Form(hasFullDisk: false);
        _mail.Worker.Agent!.Enter(node => node.Jobs.Queues.SetDraining(true, _mail.Now));
        _mail.Run(2);
        _mail.Worker.FillDisk(DiskParts.Store, 100);
        _mail.Third.FillDisk(DiskParts.Store, 100);

        Assert.Equal(EventRejectionKind.Unconfirmed, _mail.TrySend(_mail.Order(0)).Rejection?.Kind);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_job_needs_no_member_once_its_own_disk_has_taken_it()
    {
        Form(hasFullDisk: true, fullSeconds: 2);
        _mail.Cluster.Isolate([_mail.Sender.Slot], seconds: 60);

        SentJob job = _mail.Send(0);
        Assert.InRange((_mail.Now - job.CalledAt).TotalSeconds, 2, 8);
        _mail.Sender.Agent!.Kill(isPowerLost: true);
        _mail.Cluster.Start(_mail.Sender);
        _mail.Run(150);

        Assert.Single(_mail.StartsOf(job));
    }

    // The repeat of a large job would otherwise be confirmed while only the sender has the payload.
    [Theory]
    [InlineData(10)]
    [InlineData(50_000)]
    public void A_repeat_that_finds_room_on_the_disk_does_not_overtake_the_first_request(int size)
    {
        Form(hasFullDisk: true, fullSeconds: 0.3);
        _mail.Worker.Agent!.Freeze(1.5);
        _mail.Third.Agent!.Freeze(1.5);
        EventOrder order = _mail.Order(0) with { Key = ByteString.FromText("key"), Payload = new byte[size] };
        List<(bool IsRepeat, string? Error)> answers = [];

        for (int count = 0; count < 2; count++)
        {
            _mail.Sender.Agent!.Enter(node => node.Send(
                order, (receipt, rejection) => answers.Add((receipt.IsRepeat, rejection?.Text)), _mail.Now));
            _mail.Run(0.7);
        }

        Assert.True(size < Limits.UserEventSizeMax || answers.Count == 0, "No member has fetched the payload");
        _mail.Run(3);
        Assert.Equal([(false, null), (true, null)], answers);
    }

    [Fact]
    public void A_stop_answers_the_jobs_that_wait()
    {
        Form(hasFullDisk: false);
        _mail.Cluster.Isolate([_mail.Sender.Slot], seconds: 60);
        string? error = null;
        _mail.Sender.Agent!.Enter(node => node.Send(_mail.Order(0), (_, rejection) => error = rejection?.Text, _mail.Now));

        _mail.Sender.Agent.Enter(node => node.CloseEvents(static () => { }, _mail.Now));

        Assert.Contains("no member has confirmed", error, StringComparison.Ordinal);
    }

    private void Form(bool hasFullDisk, double fullSeconds = 300)
    {
        _mail.Sender.HasDefaultStore = hasFullDisk;
        if (!hasFullDisk)
        {
            _mail.Sender.Store = null;
        }

        _mail.Form();
        Assert.True(_mail.Sender.Agent!.Host.Serf.Jobs.Queues.IsQueue(Queue));
        if (hasFullDisk)
        {
            _mail.Sender.FillDisk(DiskParts.Store, fullSeconds);
        }
    }
}

using System;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>What a repeat gets after the first job with its key was cancelled, has expired or has failed.</summary>
public sealed class FreedKeyTests
{
    private readonly DelayScenario _mail = new("one:mail,retries:0=work");

    [Theory]
    [InlineData(30)]
    [InlineData(10)]
    [InlineData(0)]
    public void A_reminder_is_moved_by_a_cancel_and_its_successor_holds_the_key(int delay)
    {
        _mail.Form();
        EventId first = _mail.Send(Order(30)).Receipt.Id;
        Cancel(first);

        SentJob moved = _mail.Send(Order(delay), _mail.Third);
        _mail.Run(1);

        Assert.False(moved.Receipt.IsRepeat);
        Assert.NotEqual(first, moved.Receipt.Id);
        AssertRepeatOf(moved.Receipt.Id, Order(delay), _mail.Sender);
        AssertRepeatOf(moved.Receipt.Id, Order(30), _mail.Third);
        _mail.AssertPunctual(moved);
        AssertRepeatOf(moved.Receipt.Id, Order(delay), _mail.Sender);
    }

    [Fact]
    public void A_key_is_freed_again_and_again()
    {
        _mail.Form();
        EventId[] ids = new EventId[5];

        for (int round = 0; round < ids.Length; round++)
        {
            ids[round] = _mail.Send(Order(600 + (round % 2))).Receipt.Id;
            AssertRepeatOf(ids[round], Order(5), _mail.Sender);
            Cancel(ids[round]);
        }

        Assert.Equal(ids, ids.Distinct());
    }

    [Fact]
    public void A_key_stays_free_after_a_restart_and_its_successor_keeps_it()
    {
        _mail.Form();
        Cancel(_mail.Send(Order(30)).Receipt.Id);
        Restart();

        SentJob moved = _mail.Send(Order(30));

        _mail.AssertPunctual(moved);
        Restart();
        AssertRepeatOf(moved.Receipt.Id, Order(30), _mail.Third);
    }

    [Fact]
    public void A_cancel_leaves_its_mark_among_the_tombstones_of_all_nodes()
    {
        _mail.Form();
        EventId first = _mail.Send(Order(30)).Receipt.Id;
        Cancel(first);
        Restart();

        Assert.All(_mail.Cluster.Machines, machine =>
            Assert.NotNull(machine.Agent!.Host.Serf.Jobs.Queues.FindEnd(CompletionIndex.FreeMarkOf(first))));
    }

    [Theory]
    [InlineData("user:other=idle", true)]
    [InlineData("user:other=idle", false)]
    [InlineData("user=listen", true)]
    [InlineData("user=listen", false)]
    public void A_cancelled_job_keeps_its_key_while_it_runs_and_if_it_succeeds(string furtherHandler, bool succeeds)
    {
        _mail.Worker.Handlers.Add(furtherHandler);
        _mail.Program = run =>
        {
            run.Duration = TimeSpan.FromSeconds(run.Handler == "work" ? 10 : 600);
            run.Failure = succeeds ? null : SimRun.ExitFailure;
        };
        _mail.Form();
        EventId first = _mail.Send(Order(0)).Receipt.Id;
        _mail.Run(1);
        Cancel(first);

        EventRejection? rejection = _mail.TrySend(Order(0)).Rejection;
        _mail.Run(10);

        Assert.Equal(EventRejectionKind.Overload, rejection?.Kind);
        Assert.Contains($"job {first} was cancelled", rejection!.Text, StringComparison.Ordinal);
        Assert.Equal(succeeds, _mail.Send(Order(0)).Receipt.IsRepeat);
    }

    [Fact]
    public void The_success_of_a_cancelled_job_holds_its_key_on_all_nodes_and_after_a_restart()
    {
        EventId first = CancelDuringRun();
        _mail.Run(10);
        AssertRepeatOf(first, Order(5), _mail.Worker);

        Restart();

        AssertRepeatOf(first, Order(5), _mail.Sender);
        _mail.Run(10);
        Assert.Single(_mail.Runs);
    }

    [Fact]
    public void A_sender_that_has_missed_the_success_of_a_cancelled_job_learns_it_from_the_worker()
    {
        EventId first = CancelDuringRun();
        _mail.Sender.Agent!.Kill(isPowerLost: false);
        _mail.Run(120);
        _mail.StartAll();
        _mail.Run(10);

        AssertRepeatOf(first, Order(5), _mail.Sender);
        _mail.Run(10);
        Assert.Single(_mail.Runs);
    }

    [Fact]
    public void An_expired_job_frees_its_key()
    {
        _mail.Form();
        _mail.Worker.Agent!.Enter(node => node.Jobs.Queues.SetDraining(true, _mail.Now));
        EventId first = _mail.Send(Order(0) with { Lifetime = 1 }).Receipt.Id;
        _mail.Run(1.5);
        Assert.Equal(EventRejectionKind.Overload, _mail.TrySend(Order(0)).Rejection?.Kind);
        _mail.Run(10);

        EventReceipt second = _mail.Send(Order(0)).Receipt;

        Assert.False(second.IsRepeat);
        Assert.NotEqual(first, second.Id);
    }

    [Fact]
    public void The_repeat_of_a_failed_job_is_an_error_until_the_job_is_retried()
    {
        EventId failed = SendFailing();

        EventRejection? rejection = _mail.TrySend(Order(0)).Rejection;
        _mail.Sender.Agent!.Enter(node => node.Jobs.Queues.Retry(failed, new RetryRequest(1, null), _mail.Now));

        Assert.Equal(EventRejectionKind.FailedJob, rejection?.Kind);
        Assert.Contains($"serf queue -retry={failed}", rejection!.Text, StringComparison.Ordinal);
        AssertRepeatOf(failed, Order(0), _mail.Sender);
    }

    [Fact]
    public void A_discarded_job_frees_its_key()
    {
        Cancel(SendFailing());

        Assert.False(_mail.Send(Order(0)).Receipt.IsRepeat);
        _mail.Run(2);
        Assert.Equal([false, true], _mail.Runs.Select(static run => run.HasSucceeded));
    }

    private EventOrder Order(int delay) => _mail.Order(delay) with { Key = ByteString.FromText("k"), Payload = [1] };

    private EventId CancelDuringRun()
    {
        _mail.Program = static run => run.Duration = TimeSpan.FromSeconds(10);
        _mail.Form();
        EventId id = _mail.Send(Order(1)).Receipt.Id;
        _mail.Run(3);
        Cancel(id);
        return id;
    }

    private EventId SendFailing()
    {
        _mail.Program = run => run.Failure = _mail.Runs.Count == 1 ? SimRun.ExitFailure : null;
        _mail.Form();
        EventId id = _mail.Send(Order(0)).Receipt.Id;
        _mail.Run(2);
        return id;
    }

    private void Cancel(EventId id)
    {
        _mail.Sender.Agent!.Enter(node => Assert.Null(node.Jobs.Queues.Cancel(id, _mail.Now)));
        _mail.Run(1);
    }

    private void Restart()
    {
        _mail.Run(2);
        _mail.KillAll();
        _mail.StartAll();
        _mail.Run(10);
    }

    private void AssertRepeatOf(EventId id, EventOrder order, Machine sender)
    {
        EventReceipt receipt = _mail.Send(order, sender).Receipt;
        Assert.Equal((id, true), (receipt.Id, receipt.IsRepeat));
    }
}

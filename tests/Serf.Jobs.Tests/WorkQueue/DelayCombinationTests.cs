using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Fixtures;
using Serf.Jobs.Alarms;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Xunit;
using static Serf.Fixtures.DelayScenario;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>The rows of the table in <c>docs/protocol/queue.md#delays</c>.</summary>
public sealed class DelayCombinationTests
{
    private readonly DelayScenario _mail = new();

    private IJobQueues Jobs => _mail.Third.Agent!.Host.Serf.Jobs.Queues;

    [Fact]
    public void A_signature_lasts_for_the_delay_and_through_a_restart()
    {
        _mail.Worker.SignedNames.Add("mail");
        _mail.Form();
        TimeSpan limit = SignatureLimit.WithDelay(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(60));
        SentJob job = _mail.Send(_mail.Signed(60, limit));

        _mail.KillAll();
        _mail.StartAll();

        _mail.AssertPunctual(job);
        Assert.Equal("anna", _mail.Runs[0].Event.Admission?.Signer?.Name);
    }

    [Fact]
    public void A_signature_does_not_hold_for_another_delay()
    {
        _mail.Worker.SignedNames.Add("mail");
        _mail.Form();
        EventOrder signed = _mail.Signed(600, TimeSpan.FromDays(1));
        ByteString name = new UserEvent(0, signed.WireName, null, coalesce: false).Signature!.AddTo(Queue);

        _mail.Send(signed with { WireName = Target(1).AddTo(name) });
        _mail.Send(signed with { WireName = name });
        _mail.Run(30);

        Assert.Empty(_mail.Runs);
        Assert.Equal(2, SummaryOn(_mail.Worker).FailedCount);
    }

    [Theory]
    [InlineData(65, true)]
    [InlineData(80, false)]
    public void Expiry_counts_from_the_time(int workerBackAt, bool runs)
    {
        _mail.Form();
        SentJob job = _mail.Send(_mail.Order(60) with { Lifetime = 10 });

        Drain(seconds: workerBackAt);
        _mail.Run(10);

        Assert.Equal(runs ? 1 : 0, _mail.Runs.Count);
        Assert.Equal(runs ? JobOutcome.Ok : JobOutcome.Expired, Jobs.FindEnd(job.Receipt.Id)?.Outcome);
    }

    [Fact]
    public void A_fast_clock_that_restarts_does_not_expire_a_job_before_its_time()
    {
        _mail.Form();
        SentJob job = _mail.Send(_mail.Order(90) with { Lifetime = 10 });

        _mail.Sender.ClockError = 300_000;
        _mail.Cluster.Restart(_mail.Sender.Agent!, isOrderly: true, downSeconds: 1);

        _mail.AssertPunctual(job);
    }

    [Fact]
    public void A_worker_with_a_fast_clock_leaves_a_job_that_seems_expired_to_another()
    {
        _mail.Third.Handlers.Add("one:mail=work");
        _mail.Worker.ClockError = 300_000;
        _mail.Form();

        List<SentJob> jobs = [.. Enumerable.Range(0, 8).Select(_ => _mail.Send(_mail.Order(20) with { Lifetime = 10 }))];

        jobs.ForEach(job => _mail.AssertPunctual(job));
    }

    [Theory]
    [InlineData(65, true)]
    [InlineData(80, false)]
    public void The_maximum_age_counts_from_the_time(int workerBackAt, bool runs)
    {
        _mail.Worker.Retries = new HandlerRetryPolicy(0, KeepsOrder: true, TimeSpan.FromSeconds(10));
        _mail.Form();
        SentJob job = _mail.Send(60);

        Drain(seconds: workerBackAt);
        _mail.Run(10);

        Assert.Equal(runs ? 1 : 0, _mail.Runs.Count);
        Assert.NotNull(Jobs.FindEnd(job.Receipt.Id));
    }

    [Fact]
    public void It_is_in_no_figure_of_waiting_jobs_and_raises_no_alarm_until_it_has_waited_after_its_time()
    {
        _mail.Form();
        EventReceipt later = _mail.Send(500).Receipt;
        EventReceipt next = _mail.Send(150).Receipt;
        _mail.Worker.Agent!.Stop();
        _mail.Run(140);

        QueueSummary queue = SummaryOn(_mail.Third);
        Assert.Equal((0, 0, 2, next.DueAt), (queue.WaitingCount, queue.OldestAt, queue.DelayedCount, queue.NextDueAt));
        Assert.Equal([next.Id, later.Id], Jobs.ListDelayed(Queue, 9).Select(static job => job.Id));
        Assert.Equal((0, 0), (Jobs.CountOpen(Queue), Jobs.List(Queue, JobPhase.Waiting, 9).Count));
        Assert.Empty(Alarms());

        _mail.Run(20);
        queue = SummaryOn(_mail.Third);
        Assert.Equal((1, next.DueAt, 1), (queue.WaitingCount, queue.OldestAt, queue.DelayedCount));
        Assert.Empty(Alarms());

        _mail.Run(30);
        Assert.Single(Alarms());

        List<Alarm> Alarms() => QueueAlarms.Of(_mail.Third.Agent!.Host.Serf.Jobs.WorkQueue.Conditions.List(_mail.Now));
    }

    [Fact]
    public void A_job_that_becomes_due_does_not_hide_the_age_of_a_backlog()
    {
        _mail.Form();
        _mail.Worker.Agent!.Stop();
        _mail.Send(20);
        _mail.Send(0);
        _mail.Run(5);
        long oldestAt = SummaryOn(_mail.Third).OldestAt;

        _mail.Run(20);

        Assert.Equal((2, oldestAt), (SummaryOn(_mail.Third).WaitingCount, SummaryOn(_mail.Third).OldestAt));
    }

    [Fact]
    public void A_repeat_with_a_key_keeps_the_first_time_whatever_its_delay()
    {
        _mail.Form();
        EventOrder order = _mail.Order(Target(30, _mail.Worker, _mail.Third)) with { Key = ByteString.FromText("k") };
        SentJob first = _mail.Send(order);
        _mail.Run(10);

        Assert.Equal(first.Receipt with { IsRepeat = true }, _mail.Send(order, _mail.Third).Receipt);
        _mail.AssertPunctual(first);
        Assert.True(_mail.Send(order).Receipt.IsRepeat);
        EventOrder later = order with { WireName = Target(31, _mail.Third, _mail.Worker).AddTo(Queue) };
        Assert.Equal(new EventReceipt(first.Receipt.Id, IsRepeat: true), _mail.Send(later).Receipt);
    }

    [Theory]
    [InlineData(90, 89)]
    [InlineData(90, 0)]
    [InlineData(0, 90)]
    public void Another_delay_makes_a_repeat_after_a_restart_and_through_another_agent(int delay, int otherDelay)
    {
        _mail.Form();
        EventOrder order = _mail.Order(delay) with { Key = ByteString.FromText("k") };
        EventOrder other = order with { WireName = _mail.Order(otherDelay).WireName };
        EventReceipt first = _mail.Send(order).Receipt;
        _mail.KillAll();
        _mail.StartAll();
        _mail.Run(10);

        EventReceipt[] repeats = [_mail.Send(other).Receipt, _mail.Send(other, _mail.Third).Receipt];

        Assert.All(repeats, one => Assert.Equal((first.Id, first.DueAt, true), (one.Id, one.DueAt, one.IsRepeat)));
        Assert.False(_mail.Send(other with { Key = ByteString.FromText("l") }).Receipt.IsRepeat);
    }

    [Fact]
    public void Another_delay_makes_a_repeat_while_the_first_job_is_being_written()
    {
        _mail.Form();
        EventOrder order = _mail.Order(30) with { Key = ByteString.FromText("k") };
        EventReceipt first = default;
        _mail.Sender.Agent!.Enter(node => node.Send(order, (receipt, _) => first = receipt, _mail.Now));

        SentJob repeat = _mail.Send(order with { WireName = _mail.Order(29).WireName });

        Assert.Equal(first with { IsRepeat = true }, repeat.Receipt);
    }

    [Fact]
    public void A_retry_does_not_repeat_the_delay_and_cannot_shorten_it()
    {
        _mail.Program = static run => run.Failure = run.Invocation.Attempt == 1 ? SimRun.ExitFailure : null;
        _mail.Form();
        SentJob job = _mail.Send(30);
        _mail.Run(1);

        Assert.EndsWith("it is delayed", Jobs.Retry(job.Receipt.Id, new RetryRequest(1, null), _mail.Now));
        _mail.Run(40);

        Assert.Equal([30, 31], _mail.StartsOf(job).Select(Math.Floor));
    }

    [Fact]
    public void Prefetch_hands_out_only_due_jobs()
    {
        DelayScenario mail = new("one:mail,prefetch:32=work");
        mail.Worker.HasPersistentHandlers = true;
        mail.Form();

        List<SentJob> jobs = [.. Enumerable.Range(0, 60).Select(index => mail.Send(index % 3 * 10))];

        jobs.ForEach(job => mail.AssertPunctual(job));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Its_files_stay_while_others_give_way()
    {
        _mail.Form();
        SentFiles files = new(_mail.Cluster.Random, 1000);
        SentFiles unused = new(_mail.Cluster.Random, 1000);
        foreach (SentFiles one in (SentFiles[])[files, unused, new(_mail.Cluster.Random, 1000)])
        {
            one.Upload(_mail.Sender.Agent!, isForCommand: false, Assert.Null);
            _mail.Run(1);
        }

        SentJob job = _mail.Send(_mail.Order(Target(1500).With(new EventFiles(files.Id))));
        _mail.Run(5);
        _mail.Sender.Files.Capacity = 0;

        Assert.Null(job.Receipt.Warning);
        _mail.AssertPunctual(job);
        Assert.Equal((true, false), (_mail.Worker.Files.HasWhole(files), _mail.Sender.Files.Has(unused.Id)));
    }

    [Fact]
    public void It_runs_only_on_the_node_of_its_target()
    {
        _mail.Third.Handlers.Add("one:mail=work");
        _mail.Form();

        List<SentJob> jobs = [.. Enumerable.Range(0, 8).Select(_ => _mail.Send(_mail.Order(Target(10, _mail.Third))))];

        jobs.ForEach(job => _mail.AssertPunctual(job));
        Assert.All(_mail.Runs, run => Assert.Equal(_mail.Third, run.Machine));
    }

    [Fact]
    public void A_cancelled_job_never_runs_also_after_a_restart()
    {
        _mail.Form();
        SentJob job = _mail.Send(30);
        _mail.Run(1);
        Assert.Equal([job.Receipt.Id], Jobs.ListDelayedIds(Queue));

        _mail.Third.Agent!.Enter(node => Assert.Null(node.Jobs.Queues.Cancel(job.Receipt.Id, _mail.Now)));
        _mail.KillAll();
        _mail.StartAll();
        _mail.Run(60);

        Assert.Empty(_mail.Runs);
        Assert.All(_mail.Cluster.Machines, static machine => Assert.Equal(0, SummaryOn(machine).DelayedCount));
    }

    [Fact]
    public void Deleting_its_queue_cancels_it()
    {
        _mail.Worker.Handlers.Clear();
        _mail.Form();
        _mail.Third.Agent!.Enter(node => Assert.Null(node.Jobs.Queues.Create(Queue, _mail.Now)));
        _mail.Run(2);
        SentJob job = _mail.Send(30);
        _mail.Run(1);

        _mail.Third.Agent.Enter(node => Assert.Null(node.Jobs.Queues.Delete(Queue, _mail.Now)));
        _mail.Run(2);

        Assert.Equal(JobOutcome.Skipped, _mail.Sender.Agent!.Host.Serf.Jobs.Queues.FindEnd(job.Receipt.Id)?.Outcome);
    }

    [Fact]
    public void A_worker_drains_and_stops_without_waiting_for_it()
    {
        _mail.Third.Handlers.Add("one:mail=work");
        _mail.Form();
        SentJob job = _mail.Send(_mail.Order(40), _mail.Worker);
        Assert.Equal(0, _mail.Worker.Agent!.Host.Serf.Jobs.Queues.HeldCount);

        _mail.Worker.Agent.Terminate(leaves: true, static () => { });
        _mail.Run(10);

        Assert.Null(_mail.Worker.Agent);
        _mail.AssertPunctual(job);
    }

    [Fact]
    public void It_counts_toward_the_room()
    {
        _mail.Sender.StoreSize = 1 << 20;
        _mail.Form();

        EventRejection? rejection = Enumerable.Range(0, 100)
            .Select(index => _mail.TrySend(_mail.Order(600 + index) with { Payload = new byte[8000] }).Rejection)
            .FirstOrDefault(static one => one is not null);

        Assert.Matches(@"^no room in work queue 'mail': 0 jobs are open, \d+ are delayed", rejection?.Text);
        Assert.Equal("Queue mail: no room, so further delayed jobs are refused", Alarms().Single().Text);

        // Ordinary jobs keep a quarter of the room.
        _mail.Cluster.Agents.ToList().ForEach(agent => agent.Enter(node => node.Jobs.Queues.SetDraining(true, _mail.Now)));
        int count = Enumerable.Range(0, 100)
            .TakeWhile(_ => _mail.TrySend(_mail.Order(0) with { Payload = new byte[8000] }).Rejection is null).Count();
        Assert.InRange(count, 14, 17);
        Assert.Equal("Queue mail: no room, so new jobs are refused", Alarms().Single().Text);

        List<Alarm> Alarms() => QueueAlarms.Of(_mail.Sender.Agent!.Host.Serf.Jobs.WorkQueue.Conditions.List(_mail.Now));
    }

    [Fact]
    public void Only_the_one_handler_gets_it_and_the_sender_is_told()
    {
        _mail.Worker.Handlers.Add("user:mail=note");
        _mail.Third.Handlers.Add("user=all");
        _mail.Form();
        SentJob job = _mail.Send(_mail.Order(30) with { Coalesce = true });

        _mail.KillAll();
        _mail.StartAll();
        _mail.Run(40);

        Assert.Contains("user:mail handlers do not run", job.Receipt.Warning, StringComparison.Ordinal);
        Assert.Equal("work", Assert.Single(_mail.Runs).Handler);
    }

    private void Drain(double seconds)
    {
        _mail.Worker.Agent!.Enter(node => node.Jobs.Queues.SetDraining(true, _mail.Now));
        _mail.Run(seconds);
        _mail.Worker.Agent.Enter(node => node.Jobs.Queues.SetDraining(false, _mail.Now));
    }
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.Health;
using Serf.Cluster.Signing;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>The option <c>backoff</c>, in virtual time. Times are in seconds.</summary>
public sealed class RetryBackoffTests
{
    private readonly List<double> _tries = [];

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void The_pauses_double_up_to_the_longest_and_then_the_job_is_given_up(int workerCount)
    {
        QueueAlarmScenario queue = Failing(workerCount, "retries:4,backoff:100s-10m");

        queue.Cluster.Run(1400);

        AssertPauses(100, 200, 400, 600);
        Assert.Equal(1, SummaryOn(queue.Sender.Agent!).FailedCount);
    }

    [Fact]
    public void A_pause_is_shown_everywhere_and_outlasts_a_restart_of_all_nodes()
    {
        QueueAlarmScenario queue = Failing(workerCount: 2, "retries:1,backoff:10m-1h");
        queue.Cluster.Run(100);
        AssertShown();

        foreach (Machine machine in (Machine[])[queue.Sender, .. queue.Workers])
        {
            queue.Cluster.Restart(machine.Agent!, isOrderly: false, downSeconds: 100);
        }

        queue.Cluster.Run(200);

        AssertShown();
        queue.Cluster.Run(400);
        AssertPauses(600);

        void AssertShown()
        {
            foreach (SimAgent agent in queue.Cluster.Agents)
            {
                QueueSummary summary = SummaryOn(agent);
                JobInfo job = Assert.Single(agent.Host.Serf.Jobs.Queues.ListDelayed(QueueAlarmScenario.Queue, 10));
                Assert.Equal((0, 0, 0, 1), (summary.WaitingCount, summary.RetryingCount, summary.RunningCount, summary.DelayedCount));
                Assert.Equal((job.State.At + 600_000, job.DueAt, 1), (job.DueAt, summary.NextDueAt, job.AttemptCount));
            }
        }
    }

    [Fact]
    public void A_fast_clock_of_the_last_worker_does_not_lengthen_the_pause()
    {
        QueueAlarmScenario queue = Failing(workerCount: 2, "retries:2,backoff:30s-30s", send: false);
        queue.Workers[0].ClockError = 3_600_000;

        queue.Send(1);
        queue.Cluster.Run(65);

        Assert.Equal(3, _tries.Count);
    }

    [Fact]
    public void A_requested_retry_ends_the_pause_and_a_cancel_the_job()
    {
        QueueAlarmScenario queue = Failing(workerCount: 1, "retries:5,backoff:1m-1h");
        SimAgent sender = queue.Sender.Agent!;
        queue.Cluster.Run(5);
        JobInfo job = Assert.Single(sender.Host.Serf.Jobs.Queues.ListDelayed(QueueAlarmScenario.Queue, 10));

        sender.Enter(node => Assert.Null(node.Jobs.Queues.Retry(job.Id, new RetryRequest(1, null), sender.Now)));
        queue.Cluster.Run(5);
        sender.Enter(node => Assert.Null(node.Jobs.Queues.Cancel(job.Id, sender.Now)));
        queue.Cluster.Run(200);

        Assert.Equal(2, _tries.Count);
        Assert.All(queue.Cluster.Agents, static agent => Assert.Equal(0, SummaryOn(agent).DelayedCount));
    }

    [Fact]
    public void One_dead_endpoint_delays_no_other_job_and_raises_no_alarm()
    {
        const int DeadCount = 200;
        QueueAlarmScenario queue = new(workerCount: 2, "retries:20,backoff:10s-1h")
        {
            Fails = static run => QueueAlarmScenario.NumberOf(run) < DeadCount,
        };
        queue.Send(DeadCount);
        queue.Stay(7);

        for (int count = 1; count <= 6; count++)
        {
            queue.Send(1);
            queue.Stay(2);
            Assert.Equal(count, SummaryOn(queue.Sender.Agent!).SucceededCount);
            Assert.DoesNotContain(SummaryOn(queue.Sender.Agent!).Workers, static worker => worker.IsBackingOff);
            queue.Stay(120);
        }

        // Nor do the retries of a quiet night.
        queue.Stay(700);
        Assert.InRange(queue.FailureCount, 7 * DeadCount, 8 * DeadCount);
    }

    [Fact]
    public void New_jobs_that_all_fail_raise_the_alarm_after_five_minutes()
    {
        QueueAlarmScenario queue = Failing(workerCount: 1, "retries:20,backoff:10s-1h");
        queue.Send(2);

        queue.Stay(295);
        queue.Await(30, Alarm.QueueFailing);

        queue.Fails = static _ => false;
        queue.Send(1);
        queue.Await(2);
    }

    // The room has 3,500 such jobs that only wait.
    [Fact]
    [Trait("Category", "Long")]
    public void A_sender_counts_the_memory_of_pauses()
    {
        DelayScenario mail = new("one:mail,retries:5,backoff:1h-1h=work")
        {
            Program = static run => run.Failure = SimRun.ExitFailure,
        };
        mail.Sender.StoreSize = 1 << 20;
        mail.Form();

        int count = Enumerable.Range(0, 3000).TakeWhile(_ => mail.TrySend(mail.Order(0)).Rejection is null).Count();

        Assert.InRange(count, 900, 2000);
    }

    [Fact]
    public void A_retry_does_not_wait_for_a_worker_that_cannot_start()
    {
        QueueAlarmScenario queue = new(workerCount: 2, "retries:10");
        queue.Fails = run =>
        {
            queue.CannotStart = run.Machine == queue.Workers[1];
            return queue.CannotStart || run.Invocation.Attempt == 1;
        };

        queue.Send(1);
        queue.Cluster.Run(10);

        Assert.Equal(1, SummaryOn(queue.Sender.Agent!).SucceededCount);
    }

    [Theory]
    [InlineData("one:hooks,backoff:10s=x")]
    [InlineData("one:hooks,backoff:6h-10s=x")]
    [InlineData("one:hooks,backoff:500ms-10s=x")]
    [InlineData("one:hooks,backoff:10s-101d=x")]
    [InlineData("one:hooks,backoff:10-60=x")]
    [InlineData("one:hooks,backoff=x")]
    [InlineData("user:hooks,backoff:10s-6h=x")]
    public void A_wrong_option_is_refused(string handler) =>
        Assert.Contains("backoff", Assert.Throws<SerfException>(() => HandlerRule.Parse(handler)).Message, StringComparison.Ordinal);

    [Fact]
    public void A_pause_is_stored_in_the_fields_of_earlier_releases()
    {
        const string Stored = "01" + "01" + "07000000" + "64" + "01" + "01" + "00" + "FF01" + "00" + "00" + "00"
            + "02" + "07000000" + "60540000";
        VarintReader reader = new(Convert.FromHexString(Stored));
        using ByteBuffer written = new();

        JobState state = JobState.Read(ref reader);
        state.Write(written);

        Assert.Equal((0, 21_600, 21_600_100L), ((int)state.DelaySeconds, state.BackoffSeconds, state.RetryAt));
        Assert.Equal([7u], state.FailedOn);
        Assert.Equal(Stored, Convert.ToHexString(written.Written));
    }

    private static QueueSummary SummaryOn(SimAgent agent) =>
        agent.Host.Serf.Jobs.Queues.Summarize(QueueAlarmScenario.Queue, agent.Now)!;

    private QueueAlarmScenario Failing(int workerCount, string options, bool send = true)
    {
        QueueAlarmScenario queue = new(workerCount, options);
        Instant start = queue.Cluster.World.Now;
        queue.Fails = _ =>
        {
            _tries.Add((queue.Cluster.World.Now - start).TotalSeconds);
            return true;
        };
        queue.Send(send ? 1 : 0);
        return queue;
    }

    private void AssertPauses(params double[] expected) =>
        Assert.Equal(expected, _tries.Zip(_tries.Skip(1), static (earlier, later) => Math.Round(later - earlier)));
}

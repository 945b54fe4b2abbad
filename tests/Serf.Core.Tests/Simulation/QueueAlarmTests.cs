using System;
using System.Linq;
using Serf.Cluster.Health;
using Serf.Cluster.Signing;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>A broken queue is red on every node until it is mended, and one that works is never red.</summary>
[Trait("Category", "Long")]
public sealed class QueueAlarmTests
{
    [Theory]
    [InlineData(1, 1, false, 0.05)]
    [InlineData(1, 1, true, 0.05)]
    [InlineData(1, 1, false, 8)]
    [InlineData(3, 1, true, 0.05)]
    [InlineData(1, 5, true, 0.05)]
    [InlineData(1, 200, false, 0.05)]
    [InlineData(3, 200, true, 0.05)]
    [InlineData(3, 200, true, 5)]
    public void A_worker_that_always_crashes_is_red_within_30_seconds_and_until_it_is_mended(
        int workerCount, int jobCount, bool isPersistent, double failureTime)
    {
        QueueAlarmScenario queue = new(workerCount, "retries:50,concurrency:2", isPersistent)
        {
            Fails = static _ => true,
            FailureTime = failureTime,
        };
        queue.Send(jobCount);

        queue.Await(30, Alarm.QueueFailing);
        queue.Stay(250, Alarm.QueueFailing);
        Assert.All(
            queue.Cluster.Agents.SelectMany(QueueAlarmScenario.AlarmsOn),
            static alarm => Assert.Equal(QueueAlarmScenario.Crash, alarm.Reason));

        queue.Fails = static _ => false;
        queue.Await(95);
        queue.Stay(70);
        Assert.Equal(0, queue.OpenCount);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(3, 50)]
    public void A_handler_that_cannot_start_is_red_although_it_uses_no_attempt(int workerCount, int jobCount)
    {
        QueueAlarmScenario queue = new(workerCount, "retries:0", isPersistent: true)
        {
            Fails = static _ => true,
            CannotStart = true,
        };
        queue.Send(jobCount);

        queue.Await(30, Alarm.QueueFailing);
        queue.Stay(300, Alarm.QueueFailing);
        Assert.EndsWith("KeyError", QueueAlarmScenario.AlarmsOn(queue.Sender.Agent!)[0].Reason, StringComparison.Ordinal);

        queue.Fails = static _ => false;
        queue.Await(95);
    }

    [Fact]
    public void A_handler_that_cannot_start_stays_red_until_its_last_job_is_cancelled()
    {
        QueueAlarmScenario queue = new(workerCount: 1, isPersistent: true)
        {
            Fails = static _ => true,
            CannotStart = true,
        };
        queue.Send(3);
        queue.Await(30, Alarm.QueueFailing);

        for (int count = 0; count < 3; count++)
        {
            queue.Stay(70, Alarm.QueueFailing);
            Alarm alarm = QueueAlarmScenario.AlarmsOn(queue.Sender.Agent!)[0];
            Assert.StartsWith("cannot start", alarm.Reason, StringComparison.Ordinal);
            Assert.DoesNotContain("-cancel", alarm.Remedy, StringComparison.Ordinal);
            ChangeOldestJob(queue, (jobs, job) => jobs.Cancel(job.Id, queue.Cluster.World.Now));
        }

        queue.Await(2);
    }

    [Theory]
    [InlineData("signal: terminated")]
    [InlineData("exit status 143: closing")]
    public void Ending_the_processes_of_a_handler_twice_during_long_jobs_is_never_red(string failure)
    {
        QueueAlarmScenario queue = new(workerCount: 1, "retries:10,concurrency:3")
        {
            Failure = failure,
            FailureTime = 3,
            SuccessTime = 200,
        };
        queue.Fails = _ => queue.FailureCount < 6;
        queue.Send(5);
        queue.Stay(2);

        queue.FailureTime = 18;

        queue.Stay(650);
        Assert.Equal((0, 6), (queue.OpenCount, queue.FailureCount));
    }

    [Theory]
    [InlineData("signal: killed", 1, 30)]
    [InlineData("signal: killed", 200, 30)]
    [InlineData("signal: terminated", 1, 90)]
    [InlineData("signal: terminated", 200, 90)]
    public void A_handler_that_is_always_killed_is_red(string failure, int jobCount, double seconds)
    {
        QueueAlarmScenario queue = new(workerCount: 1, "retries:50,concurrency:3", isPersistent: true)
        {
            Fails = static _ => true,
            Failure = failure,
            FailureTime = 3,
        };
        queue.Send(jobCount);

        queue.Await(seconds, Alarm.QueueFailing);
        queue.Stay(120, Alarm.QueueFailing);
        string remedy = QueueAlarmScenario.AlarmsOn(queue.Sender.Agent!)[0].Remedy;
        Assert.Contains("gets new code with a deploy, or with serf reload", remedy, StringComparison.Ordinal);
    }

    [Fact]
    public void A_bad_release_in_a_busy_queue_is_red_within_30_seconds()
    {
        QueueAlarmScenario queue = new(workerCount: 2, isPersistent: true)
        {
            Fails = static run => run.Invocation.Attempt == 1 && QueueAlarmScenario.NumberOf(run) % 10 < 2,
        };
        queue.Send(1000);
        queue.Stay(20);

        queue.Fails = static _ => true;

        queue.Await(30, Alarm.QueueFailing);
        queue.Stay(120, Alarm.QueueFailing);
    }

    [Fact]
    public void Jobs_that_always_reach_their_time_limit_stay_red_while_they_run()
    {
        QueueAlarmScenario queue = new(workerCount: 2, "retries:50,concurrency:4")
        {
            Fails = static _ => true,
            FailureTime = 60,
        };
        queue.Send(8);

        queue.Await(190, Alarm.QueueFailing);
        queue.Stay(300, Alarm.QueueFailing);
    }

    [Fact]
    public void Nodes_that_restart_or_join_during_a_long_retry_delay_are_red_too_whatever_their_clocks_say()
    {
        QueueAlarmScenario queue = new(workerCount: 1) { Fails = static _ => true };
        queue.Send(1);
        queue.Cluster.Run(130);
        int failureCount = queue.FailureCount;

        queue.Sender.ClockError = TimeSpan.MillisecondsPerHour;
        queue.Cluster.Restart(queue.Sender.Agent!, isOrderly: true, downSeconds: 1);
        queue.Cluster.Restart(queue.Workers[0].Agent!, isOrderly: false, downSeconds: 1);
        queue.Cluster.Start(queue.Cluster.Add());
        queue.Cluster.Run(2);

        queue.Await(10, Alarm.QueueFailing);
        Assert.Equal(failureCount, queue.FailureCount);
        queue.Stay(200, Alarm.QueueFailing);
    }

    [Fact]
    public void A_job_stays_red_when_it_is_given_up_until_it_is_retried()
    {
        QueueAlarmScenario queue = new(workerCount: 1, "retries:5") { Fails = static _ => true };
        queue.Send(1);
        queue.Await(30, Alarm.QueueFailing);
        queue.Await(30, Alarm.QueueFailed);

        queue.Fails = static _ => false;
        queue.Send(1);
        queue.Stay(100, Alarm.QueueFailed);
        Alarm alarm = QueueAlarmScenario.AlarmsOn(queue.Sender.Agent!)[0];
        Assert.Equal($"Queue mail: 1 job failed, last on {queue.Workers[0]}", alarm.Text);
        Assert.Equal(QueueAlarmScenario.Crash, alarm.Reason);

        ChangeOldestJob(queue, (jobs, job) => jobs.Retry(job.Id, new RetryRequest(1), queue.Cluster.World.Now));
        queue.Await(2);
        queue.Stay(60);
    }

    [Fact]
    public void Cancelling_the_only_failing_job_ends_the_alarm_and_its_failures_count_no_more()
    {
        QueueAlarmScenario queue = new(workerCount: 1) { Fails = static _ => true };
        queue.Send(1);
        queue.Await(30, Alarm.QueueFailing);

        ChangeOldestJob(queue, (jobs, job) => jobs.Cancel(job.Id, queue.Cluster.World.Now));
        queue.Await(2);

        queue.Fails = static run => run.Invocation.Attempt == 1;
        queue.Send(1);
        queue.Stay(60);
    }

    [Fact]
    public void Jobs_without_a_worker_are_red_until_one_starts()
    {
        QueueAlarmScenario queue = new(workerCount: 1);
        Machine worker = queue.Workers[0];
        worker.Agent!.Kill(isPowerLost: true);
        queue.Stay(200);

        queue.Send(2);
        queue.Await(35, Alarm.QueueWaiting);
        queue.Stay(200, Alarm.QueueWaiting);
        Assert.StartsWith(
            $"Queue mail: 2 jobs waiting, no worker (no live node has a one: handler for it; the last was {worker})",
            QueueAlarmScenario.AlarmsOn(queue.Sender.Agent!)[0].Line,
            StringComparison.Ordinal);

        queue.Cluster.Start(worker);
        queue.Await(5);
    }

    [Fact]
    public void A_drained_worker_is_red_only_some_time_after_its_last_job()
    {
        QueueAlarmScenario queue = new(workerCount: 1) { SuccessTime = 200 };
        SimAgent worker = queue.Workers[0].Agent!;
        queue.Send(3);
        queue.Stay(1);

        worker.Enter(node => node.Jobs.Queues.SetDraining(true, worker.Now));
        queue.Stay(220);
        queue.Await(15, Alarm.QueueWaiting);

        worker.Enter(node => node.Jobs.Queues.SetDraining(false, worker.Now));
        queue.Await(2);
    }

    [Theory]
    [InlineData(1, 3, 400)]
    [InlineData(2, 500, 1)]
    public void Long_jobs_and_a_backlog_that_drains_are_never_red(int workerCount, int jobCount, double runTime)
    {
        QueueAlarmScenario queue = new(workerCount) { SuccessTime = runTime };
        queue.Send(jobCount);

        queue.Stay((jobCount * runTime / workerCount) + 60);

        Assert.Equal(0, queue.OpenCount);
    }

    [Theory]
    [InlineData(0.1, 0.05)]
    [InlineData(40, 0.05)]
    [InlineData(40, 20)]
    public void Jobs_of_a_quiet_queue_that_need_one_or_two_retries_are_never_red(double successTime, double failureTime)
    {
        QueueAlarmScenario queue = new(workerCount: 2)
        {
            Fails = static run => run.Invocation.Attempt <= 1 + (QueueAlarmScenario.NumberOf(run) % 2),
            SuccessTime = successTime,
            FailureTime = failureTime,
        };

        for (int count = 0; count < 4; count++)
        {
            queue.Send(1);
            queue.Stay(100);
        }

        Assert.Equal((0, 6), (queue.OpenCount, queue.FailureCount));
    }

    [Fact]
    public void Retries_among_many_long_jobs_are_never_red_although_none_has_succeeded_yet()
    {
        QueueAlarmScenario queue = new(workerCount: 3, "retries:3,concurrency:8", isPersistent: true)
        {
            Fails = static run => run.Invocation.Attempt == 1 && QueueAlarmScenario.NumberOf(run) % 4 == 0,
            SuccessTime = 300,
            FailureTime = 20,
        };

        for (int count = 0; count < 24; count++)
        {
            queue.Send(1);
            queue.Stay(3);
        }

        queue.Stay(650);
        Assert.Equal((0, 6), (queue.OpenCount, queue.FailureCount));
    }

    [Fact]
    public void A_short_outage_before_a_long_job_is_never_red()
    {
        QueueAlarmScenario queue = new(workerCount: 1) { Fails = static _ => true, SuccessTime = 200 };
        queue.Send(5);
        queue.Stay(5);

        queue.Fails = static _ => false;

        queue.Stay(250);
        Assert.InRange(queue.FailureCount, 3, 10);
    }

    [Fact]
    public void One_broken_worker_beside_one_that_works_is_never_red()
    {
        QueueAlarmScenario queue = new(workerCount: 2) { SuccessTime = 1 };
        queue.Fails = run => run.Machine == queue.Workers[0];
        queue.Send(100);

        queue.Stay(200);

        Assert.Equal(0, queue.OpenCount);
    }

    [Theory]
    [InlineData("stop")]
    [InlineData("leave")]
    [InlineData("kill")]
    [InlineData("reload")]
    public void A_restart_of_all_workers_behind_a_backlog_of_long_jobs_is_never_red(string way)
    {
        QueueAlarmScenario queue = new(workerCount: 2, "retries:3,concurrency:4") { SuccessTime = 100 };
        queue.Send(40);
        queue.Stay(90);

        foreach (Machine worker in queue.Workers)
        {
            Restart(queue.Cluster, worker, way, downSeconds: 45);
            queue.Stay(6);
        }

        queue.Stay(300);
        Assert.InRange(queue.OpenCount, 1, 24);
    }

    [Fact]
    public void A_node_that_restarts_before_the_workers_is_not_red()
    {
        QueueAlarmScenario queue = new(workerCount: 1) { SuccessTime = 100 };
        queue.Send(5);
        queue.Stay(90);

        queue.Cluster.Restart(queue.Workers[0].Agent!, isOrderly: false, downSeconds: 45);
        queue.Cluster.Restart(queue.Sender.Agent!, isOrderly: false, downSeconds: 1);

        queue.Stay(200);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Jobs_behind_one_that_hangs_are_red_after_15_minutes_even_if_it_is_cancelled(bool cancels)
    {
        QueueAlarmScenario queue = new(workerCount: 1) { SuccessTime = 1200 };
        queue.Send(1);
        queue.Stay(5);
        queue.SuccessTime = 0.1;
        queue.Send(5);
        queue.Stay(880);
        if (cancels)
        {
            ChangeOldestJob(queue, (jobs, job) => jobs.Cancel(job.Id, queue.Cluster.World.Now));
        }

        queue.Await(30, Alarm.QueueStalled);
        queue.Stay(250, Alarm.QueueStalled);
        queue.Await(60);
    }

    [Fact]
    public void Runs_that_keep_failing_slowly_are_no_progress_for_the_jobs_behind_them()
    {
        QueueAlarmScenario queue = new(workerCount: 1, "timeout:10m,retries:20,backoff:10s-6h")
        {
            Fails = static _ => true,
            FailureTime = 590,
        };
        queue.Send(50);

        queue.Stay(1400);
        queue.Await(120, Alarm.QueueStalled);
        queue.Fails = static _ => false;
        queue.Await(600);
    }

    [Fact]
    public void A_long_job_that_succeeds_on_its_retry_is_never_red()
    {
        QueueAlarmScenario queue = new(workerCount: 1, "timeout:20m,retries:3") { FailureTime = 1100, SuccessTime = 1100 };
        queue.Fails = _ => queue.FailureCount == 0;
        queue.Send(2);

        queue.Stay(2300);

        Assert.Equal(1, queue.OpenCount);
    }

    [Theory]
    [InlineData("timeout:1h", 2, 1500)]
    [InlineData("retries:0", 5, 400)]
    [InlineData("retries:0", 1, 1500)]
    public void A_job_within_its_timeout_or_with_none_behind_it_and_an_old_backlog_that_drains_are_never_red(
        string options, int jobCount, double runTime)
    {
        QueueAlarmScenario queue = new(workerCount: 1, options) { SuccessTime = runTime };
        queue.Send(jobCount);

        queue.Stay(1700);

        Assert.InRange(queue.OpenCount, 0, 1);
    }

    [Fact]
    public void After_a_restart_the_rate_says_how_little_time_it_covers()
    {
        QueueAlarmScenario queue = new(workerCount: 1);
        queue.Send(3);
        queue.Stay(10);
        Assert.Null(Counted());

        queue.Cluster.Restart(queue.Sender.Agent!, isOrderly: true, downSeconds: 1);
        queue.Stay(30);
        Assert.InRange(Counted()!.Value, 1, 30);
        queue.Stay(60);
        Assert.Null(Counted());

        int? Counted() => queue.Sender.Agent!.Host.Serf.Jobs.Queues.Summarize(queue.Cluster.World.Now).Single().CountedSeconds;
    }

    private static void Restart(SimCluster cluster, Machine worker, string way, double downSeconds)
    {
        if (way == "kill")
        {
            cluster.Restart(worker.Agent!, isOrderly: false, downSeconds);
        }
        else if (way == "reload")
        {
            string handler = worker.Handlers.Single();
            worker.Handlers.Clear();
            worker.Agent!.Reload();
            cluster.After(downSeconds, () =>
            {
                worker.Handlers.Add(handler);
                worker.Agent!.Reload();
            });
        }
        else
        {
            worker.Agent!.Terminate(leaves: way == "leave", () => cluster.After(downSeconds, () => cluster.Start(worker)));
        }
    }

    private static void ChangeOldestJob(QueueAlarmScenario queue, Func<IJobQueues, JobInfo, string?> change) =>
        queue.Sender.Agent!.Enter(
            node => Assert.Null(change(node.Jobs.Queues, node.Jobs.Queues.List(QueueAlarmScenario.Queue, phase: null, 1)[0])));
}

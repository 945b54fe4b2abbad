using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Simulation.Agents;
using Serf.Simulation.Jobs;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>Bad jobs, outages and broken workers. The machine in slot 0 sends the jobs, and the others work.</summary>
public sealed class JobBackoffTests
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 1)]
    [InlineData(2, 2)]
    public void With_a_retry_good_jobs_that_arrive_behind_bad_ones_run_within_seconds(int workerCount, int retries)
    {
        JobScript script = Found(workerCount, retries);
        Send(script, 200, fails: true);
        script.Run(35);
        for (int count = 0; count < 4; count++)
        {
            SimJob good = script.Send(0);
            script.Run(6);
            Assert.True(HasSucceeded(good));
        }
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 2)]
    public void With_two_retries_good_jobs_run_wherever_they_stand_among_bad_ones(int workerCount, int retries)
    {
        JobScript script = Found(workerCount, retries);
        List<SimJob> jobs = Send(script, 200, fails: true);
        List<SimJob> good = [jobs[17], jobs[83], jobs[137], jobs[190]];
        good.ForEach(static job => job.Fails = false);

        script.Run(180);

        Assert.All(good, static job => Assert.True(HasSucceeded(job)));
    }

    [Theory]
    [InlineData(1, 1, 20)]
    [InlineData(2, 1, 5)]
    [InlineData(2, 1, 20)]
    [InlineData(2, 2, 20)]
    [InlineData(3, 1, 100)]
    public void A_short_outage_fails_no_job_that_has_retries(int workerCount, int retries, int seconds)
    {
        JobScript script = Found(workerCount, retries);
        List<SimJob> jobs = Send(script, 40, fails: true);
        script.Run(seconds);

        Assert.Equal(40, CountAfterOutage(script, jobs));
    }

    [Theory]
    [InlineData(1, 0, 83)]
    [InlineData(1, 1, 100)]
    [InlineData(2, 0, 66)]
    [InlineData(2, 2, 100)]
    public void An_outage_of_five_minutes_spares_the_backlog(int workerCount, int retries, int sparedCountMin)
    {
        JobScript script = Found(workerCount, retries);
        List<SimJob> jobs = Send(script, 100, fails: true);
        script.Run(300);

        Assert.InRange(CountAfterOutage(script, jobs), sparedCountMin, 100);
    }

    [Fact]
    public void An_outage_spares_most_jobs_that_arrive_during_it_and_have_no_retries()
    {
        JobScript script = Found(workerCount: 1, retries: 0);
        List<SimJob> jobs = [];
        while (jobs.Count < 100)
        {
            jobs.AddRange(Send(script, 1, fails: true));
            script.Run(0.3);
        }

        Assert.InRange(CountAfterOutage(script, jobs), 85, 100);
    }

    [Fact]
    public void A_worker_that_restarts_during_an_outage_spares_the_retries()
    {
        JobScript script = Found(workerCount: 1, retries: 1);
        List<SimJob> jobs = Send(script, 100, fails: true);
        script.Run(130);
        script.Agent(1).Terminate(leaves: false, () => script.Start(1));
        script.Run(30);

        Assert.InRange(CountAfterOutage(script, jobs), 85, 100);
    }

    [Fact]
    public void A_second_outage_spares_the_retries()
    {
        JobScript script = Found(workerCount: 1, retries: 1);
        List<SimJob> jobs = Send(script, 100, fails: true);
        script.Run(5);
        jobs.ForEach(static job => job.Fails = false);
        script.RunUntil(() => jobs.Count(HasSucceeded) >= 5);
        jobs.ForEach(static job => job.Fails = true);
        script.Run(20);

        Assert.InRange(CountAfterOutage(script, jobs), 90, 100);
    }

    [Fact]
    public void Cancelling_the_bad_jobs_ends_the_pause()
    {
        SimCluster cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 1));
        SignedJobs jobs = new(cluster) { IsBroken = true };
        cluster.Observers.Add(jobs);
        Machine worker = jobs.AddMachine(SignedJobs.Handler);
        cluster.Form(1);
        cluster.Run(90);
        List<UserEvent> bad = [.. Enumerable.Range(0, 20).Select(_ => jobs.Send(worker, TimeSpan.FromDays(1)))];
        cluster.Run(35);

        worker.Agent!.Enter(node => bad.ForEach(job => Assert.Null(node.Jobs.Queues.Cancel(job.Id, worker.Agent.Now))));
        jobs.IsBroken = false;
        UserEvent good = jobs.Send(worker, TimeSpan.FromDays(1));
        cluster.Run(2);

        Assert.Equal(1, jobs.SuccessCountOf(good));
    }

    [Fact]
    public void A_few_bad_jobs_are_soon_given_up()
    {
        JobScript script = Found(workerCount: 1, retries: 2);
        List<SimJob> jobs = Send(script, 5, fails: true);

        script.Run(15);

        Assert.All(jobs, static job => Assert.Equal(3, job.FailureCount));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_broken_worker_leaves_the_jobs_to_a_slow_healthy_one(int retries)
    {
        JobScript script = Found(workerCount: 2, retries);
        script.Observers.Add(new BrokenWorker(slot: 2));
        List<SimJob> jobs = Send(script, 100, fails: false);
        jobs.ForEach(static job => job.RunTime = TimeSpan.FromSeconds(2));

        Assert.Null(script.Finish());
        Assert.InRange(jobs.Sum(static job => job.FailureCount), 3, 15);
    }

    private static JobScript Found(int workerCount, int retries)
    {
        JobScript script = new([JobRole.Store, .. Enumerable.Repeat(JobRole.Worker, workerCount)]);
        for (int slot = 1; slot <= workerCount; slot++)
        {
            script.Machine(slot).Retries = new HandlerRetryPolicy(retries, KeepsOrder: false, TimeSpan.Zero);
        }

        return script.Found(workerCount + 1);
    }

    private static List<SimJob> Send(JobScript script, int count, bool fails)
    {
        List<SimJob> jobs = [.. Enumerable.Range(0, count).Select(_ => script.Send(0))];
        jobs.ForEach(job => job.Fails = fails);
        return jobs;
    }

    private static bool HasSucceeded(SimJob job) => job.Turns is [.., { IsDone: true, HasFailed: false }];

    private static int CountAfterOutage(JobScript script, List<SimJob> jobs)
    {
        jobs.ForEach(static job => job.Fails = false);
        script.Run(35);
        return jobs.Count(HasSucceeded);
    }

    private sealed class BrokenWorker(int slot) : AgentObserver
    {
        public override void OnRunStarted(SimRun run)
        {
            if (run.Machine.Slot == slot)
            {
                run.Duration = TimeSpan.FromMilliseconds(1);
                run.Failure = SimRun.ExitFailure;
            }
        }
    }
}

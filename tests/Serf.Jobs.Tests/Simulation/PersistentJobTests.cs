using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Serf.Simulation.Jobs;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>Persistent handlers and clients report their successes together, and clients can give jobs back.</summary>
public sealed class PersistentJobTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_crash_repeats_no_more_than_one_batch_and_loses_nothing(bool isPowerLost)
    {
        JobScript script = Found(workerCount: 1);
        List<SimJob> jobs = Send(script, 300);
        script.RunUntil(() => Unreported(jobs).Count == 20);

        script.Agent(1).Kill(isPowerLost);
        script.Start(1);

        Assert.Null(script.Finish());
        Assert.InRange(jobs.Count(static job => job.Turns.Count > 1), 20, HandlerSource.BatchCountMax);
    }

    [Fact]
    public void A_slow_job_does_not_hold_back_the_successes_before_it()
    {
        JobScript script = Found(workerCount: 1);
        List<SimJob> jobs = Send(script, 300);
        script.RunUntil(() => Unreported(jobs).Count == 20);

        jobs.ForEach(static job => job.RunTime = TimeSpan.FromSeconds(5));
        script.Run(0.03);

        Assert.Empty(Unreported(jobs));
    }

    [Fact]
    public void A_handler_that_is_removed_during_a_batch_reports_its_successes()
    {
        JobScript script = Found(workerCount: 2);
        List<SimJob> jobs = Send(script, 300);
        script.RunUntil(() => Unreported(jobs).Count(static job => job.Turns[0].Agent.Slot == 1) == 10);

        script.Machine(1).Handlers.Clear();
        script.Agent(1).Reload();
        script.Run(10);

        Assert.Empty(Unreported(jobs));
        Assert.All(jobs, static job => Assert.Single(job.Turns));
    }

    [Fact]
    public void A_job_that_is_given_back_waits_longer_each_time_and_its_worker_goes_on()
    {
        JobScript script = Found(workerCount: 1);
        SimJob busy = Send(script, 1, givenBackBy: 1)[0];
        script.Run(20);

        SimJob other = script.Send(0);
        script.Run(0.5);

        Assert.True(other.Turns is [{ IsDone: true }]);
        Assert.Equal(
            [1, 2, 4, 8],
            busy.Turns.Zip(busy.Turns.Skip(1), static (last, next) => (int)(next.GivenAt - last.GivenAt).TotalSeconds));
        Assert.Equal(0, script.Host(0).Serf.Jobs.Queues.Find(busy.Ids.Single())!.State.RunCount);
        busy.GivenBackBy = [];
        Assert.Null(script.Finish());
    }

    [Fact]
    public void A_worker_that_gives_back_every_job_leaves_them_to_the_others()
    {
        JobScript script = Found(workerCount: 2);

        List<SimJob> jobs = Send(script, 100, givenBackBy: 1);
        script.Run(5);

        Assert.Equal(2, jobs.Max(static job => job.Turns.Count));
        Assert.All(jobs, static job => Assert.True(job.Turns[^1].IsDone));
    }

    [Fact]
    public void A_backlog_that_is_given_back_is_offered_at_a_bounded_rate()
    {
        JobScript script = Found(workerCount: 1);

        List<SimJob> jobs = Send(script, 600, givenBackBy: 1);
        script.Run(1);

        Assert.InRange(jobs.Sum(static job => job.Turns.Count), 100, 400);
    }

    private static JobScript Found(int workerCount)
    {
        JobScript script = new([JobRole.Store, .. Enumerable.Repeat(JobRole.Worker, workerCount)]);
        for (int slot = 1; slot <= workerCount; slot++)
        {
            script.Machine(slot).HasPersistentHandlers = true;
        }

        return script.Found(1 + workerCount);
    }

    private static List<SimJob> Send(JobScript script, int count, params int[] givenBackBy)
    {
        List<SimJob> jobs = [.. Enumerable.Range(0, count).Select(_ => script.Send(0))];
        jobs.ForEach(job => (job.RunTime, job.GivenBackBy) = (TimeSpan.FromMicroseconds(50), givenBackBy));
        return jobs;
    }

    private static List<SimJob> Unreported(List<SimJob> jobs) =>
        jobs.FindAll(static job => job.Turns is [{ IsDone: true } turn] && turn.ReturnedAt == Instant.Never);
}

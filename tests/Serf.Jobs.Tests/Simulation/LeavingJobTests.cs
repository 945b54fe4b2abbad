using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Jobs.WorkQueue;
using Serf.Simulation.Agents;
using Serf.Simulation.Jobs;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>Jobs that call <c>serf leave</c>. The first machine only sends and stores.</summary>
public sealed class LeavingJobTests
{
    private const int WorkerCount = 3;

    private readonly JobScript _script = new([JobRole.Store, .. Enumerable.Repeat(JobRole.Worker, WorkerCount)]);
    private readonly LeavingWorkload _leaving;

    public LeavingJobTests() => _leaving = new LeavingWorkload(_script);

    [Theory]
    [InlineData(nameof(AfterLeave.Succeeds), 10, 1, false)]
    [InlineData(nameof(AfterLeave.PowersOff), 10, 1, true)]
    [InlineData(nameof(AfterLeave.GoesOn), 10, 1, true)]
    [InlineData(nameof(AfterLeave.Fails), 0, 1, true)]
    [InlineData(nameof(AfterLeave.Fails), 10, 2, true)]
    [InlineData(nameof(AfterLeave.ExitsWithoutAnswer), 0, 2, true)]
    public void A_job_retires_two_workers_at_most(string next, int retries, int retiredCount, bool isFailed)
    {
        Found($"retries:{retries}");
        SimJob job = _script.Send(0);
        _leaving.Callers[job] = Enum.Parse<AfterLeave>(next);

        _script.Run(90);

        Assert.Equal(retiredCount, job.Turns.Count);
        Assert.Equal(WorkerCount - retiredCount, Workers().Count());
        Assert.Equal(isFailed ? JobPhase.Failed : null, StateOf(job)?.Phase);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void One_attempt_follows_a_failed_leave_even_if_that_does_not_leave(bool fails)
    {
        Found("retries:10");
        SimJob job = SendFailingCaller();

        job.Fails = fails;
        _script.Run(30);

        Assert.Equal(2, job.Turns.Count);
        Assert.Equal(fails ? JobPhase.Failed : null, StateOf(job)?.Phase);
    }

    [Fact]
    public void A_requested_retry_brings_the_retries_back()
    {
        Found("retries:2");
        SimJob job = SendFailingCaller();
        job.Fails = true;
        _script.RunUntil(() => StateOf(job)?.Phase == JobPhase.Failed);

        _script.Retry(0);
        _script.Run(30);

        Assert.Equal(2 + 3, job.Turns.Count);
    }

    [Theory]
    [InlineData(nameof(AfterLeave.Succeeds), 15)]
    [InlineData(nameof(AfterLeave.Fails), 15)]
    [InlineData(nameof(AfterLeave.ExitsWithoutAnswer), 15)]
    [InlineData(nameof(AfterLeave.GoesOn), 35)]
    [InlineData(nameof(AfterLeave.PowersOff), 80)]
    public void The_other_jobs_of_the_batch_run_once(string next, int seconds)
    {
        Found("prefetch:32");
        List<SimJob> jobs = SendBacklog(200);
        SimJob caller = ChooseCallerInBatch(slot: 1, Enum.Parse<AfterLeave>(next));
        _script.RunUntil(() => _leaving.Runs.Count == 1);
        _leaving.Callers.Clear();

        _script.Run(seconds);

        Assert.Null(_script.Machine(1).Agent);
        AssertEachRanOnce(jobs.Except([caller]));
    }

    [Fact]
    public void A_failure_in_the_rest_of_the_batch_counts_as_any_other()
    {
        Found("prefetch:32,retries:2");
        SendBacklog(200);
        ChooseCallerInBatch(slot: 1, AfterLeave.Succeeds);
        SimJob bad = Prefetched(slot: 1)[^1];
        bad.Fails = true;

        _script.Run(30);

        Assert.Equal(1, bad.Turns[0].Agent.Slot);
        Assert.Equal(3, bad.Turns.Count);
        Assert.Equal(JobPhase.Failed, StateOf(bad)!.Phase);
    }

    [Fact]
    public void A_worker_that_returns_without_the_results_frees_its_batch_at_once()
    {
        Found("prefetch:32");
        List<SimJob> jobs = SendBacklog(200);
        SimJob caller = ChooseCallerInBatch(slot: 1, AfterLeave.PowersOff);
        _script.RunUntil(() => _script.Machine(1).Agent is null);

        _script.Start(1);
        _script.Run(20);

        Assert.Single(caller.Turns);
        Assert.Equal(JobPhase.Failed, StateOf(caller)?.Phase);
        AssertEachRanOnce(jobs.Except([caller]));
    }

    private void Found(string options)
    {
        for (int slot = 1; slot <= WorkerCount; slot++)
        {
            Machine machine = _script.Machine(slot);
            machine.HasPersistentHandlers = true;
            machine.Handlers[0] = $"one:{SimJob.Name},{options}=work";
        }

        _script.Found(1 + WorkerCount);
    }

    private IEnumerable<SimAgent> Workers() =>
        Enumerable.Range(1, WorkerCount).Select(slot => _script.Machine(slot).Agent).OfType<SimAgent>();

    /// <returns>Null if the job has ended for good.</returns>
    private JobState? StateOf(SimJob job) => _script.Host(0).Serf.Jobs.Queues.Find(job.Ids.Single())?.State;

    // Only its first run leaves.
    private SimJob SendFailingCaller()
    {
        SimJob job = _script.Send(0);
        _leaving.Callers[job] = AfterLeave.Fails;
        _script.RunUntil(() => _leaving.Runs.Count == 1);
        _leaving.Callers.Clear();
        return job;
    }

    private List<SimJob> SendBacklog(int count)
    {
        List<SimJob> jobs = [.. Enumerable.Range(0, count).Select(_ => _script.Send(0))];
        jobs.ForEach(static job => job.RunTime = TimeSpan.FromMilliseconds(20));
        return jobs;
    }

    private List<SimJob> Prefetched(int slot) =>
    [
        .. _script.Agent(slot).Handlers.Processes.Running
            .SelectMany(static run => ((HandlerQueue)run.Script).Prefetched)
            .Select(next => _script.Record.Find((UserEvent)next.Event)),
    ];

    private SimJob ChooseCallerInBatch(int slot, AfterLeave next)
    {
        _script.RunUntil(() => Prefetched(slot).Count >= 10);
        SimJob caller = Prefetched(slot)[2];
        _leaving.Callers[caller] = next;
        return caller;
    }

    private void AssertEachRanOnce(IEnumerable<SimJob> jobs) => Assert.All(jobs, job =>
    {
        Assert.True(Assert.Single(job.Turns).IsDone);
        Assert.Null(StateOf(job));
    });
}

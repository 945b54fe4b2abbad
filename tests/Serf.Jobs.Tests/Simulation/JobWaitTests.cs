using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Jobs.Handlers;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>What a job waits for, on each node. The machine in slot 0 sends the jobs, and the others work.</summary>
public sealed class JobWaitTests
{
    private static readonly ByteString _queue = ByteString.FromText("queue");

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
    private Action<SimRun> _program = static _ => { };

    private string Worker => _cluster.Machines[1].Name;

    [Theory]
    [InlineData(0)]
    [InlineData(3600)]
    [InlineData(-3600)]
    public void A_failed_job_waits_for_its_retry_whatever_the_clocks_say(int errorSeconds)
    {
        Form("retries:10");
        _cluster.Machines[1].ClockError = errorSeconds * 1000L;
        _program = Fail;

        Send(1);
        _cluster.Run(9);

        AssertOnEachNode(queue => Assert.Equal((1, 0, 1), (queue.WaitingCount, queue.RunningCount, queue.RetryingCount)));
        AssertWaitsFor("its retry in 6s");

        _program = static _ => { };
        _cluster.Run(10);
        AssertOnEachNode(static queue => Assert.Equal((0, ""), (queue.RetryingCount, queue.WaitsFor)));
    }

    [Fact]
    public void Jobs_wait_for_the_pause_of_their_only_worker()
    {
        Form("retries:0");
        _program = Fail;

        Send(20);
        _cluster.Run(20);

        AssertWaitsFor($"the end of a pause on {Worker}, after several failures in a row");
        AssertOnEachNode(static queue => Assert.Equal(0, queue.RetryingCount));
    }

    [Fact]
    public void A_backlog_beside_a_healthy_worker_waits_for_nothing_special()
    {
        Form("retries:0", workerCount: 2);
        _program = static run =>
        {
            run.Duration = TimeSpan.FromSeconds(run.Machine.Slot == 1 ? 0.01 : 2);
            run.Failure = run.Machine.Slot == 1 ? SimRun.ExitFailure : null;
        };

        Send(50);
        _cluster.Run(20);

        AssertOnEachNode(static queue => Assert.True(queue.Workers[0].IsBackingOff));
        AssertWaitsFor("");
    }

    [Fact]
    public void No_job_runs_while_the_handler_waits_for_its_restart()
    {
        Form("retries:0");
        _program = Crash;
        Send(3);
        _cluster.Run(1);

        for (int count = 0; count < 20; count++)
        {
            AssertOnEachNode(static queue => Assert.Equal((2, 0), (queue.WaitingCount, queue.RunningCount)));
            AssertWaitsFor($"the restart of the handler on {Worker} ({SimRun.ExitFailure})");
            _cluster.Run(0.3);
        }

        _program = static _ => { };
        _cluster.Run(5);
        AssertOnEachNode(static queue => Assert.Equal((0, HandlerTrouble.None), (queue.WaitingCount, queue.Workers[0].Trouble)));
    }

    [Fact]
    public void A_restart_is_no_longer_told_when_no_job_follows()
    {
        Form("retries:0");
        _program = Crash;
        Send(1);
        _cluster.Run(1);
        AssertOnEachNode(static queue => Assert.Equal(HandlerTrouble.Restarting, queue.Workers[0].Trouble));

        _cluster.Run(15);

        AssertOnEachNode(static queue => Assert.Equal(HandlerTrouble.None, queue.Workers[0].Trouble));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Running_and_waiting_jobs_wait_for_the_first_answer(int jobCount)
    {
        Form("retries:0");
        _program = static run =>
        {
            run.Duration = TimeSpan.FromHours(1);
            ((HandlerQueue)run.Script).IsUnanswered = true;
        };

        Send(jobCount);
        _cluster.Run(2);

        AssertWaitsFor($"the first answer of the handler on {Worker}, which may hang or not flush its output");
    }

    [Fact]
    public void A_job_that_does_not_end_is_named_after_half_a_minute()
    {
        Form("retries:0");
        _program = static run => run.Duration = TimeSpan.FromHours(1);
        Send(2);
        _cluster.Run(20);
        AssertWaitsFor("");

        _cluster.Run(70);

        AssertOnEachNode(
            queue => Assert.Equal($"the handler on {Worker}, which has not finished its job in 1m30s", queue.WaitsFor));
    }

    private static void Fail(SimRun run) => run.Failure = SimRun.ExitFailure;

    // A persistent program that has often crashed does so again.
    private static void Crash(SimRun run)
    {
        Fail(run);
        ((HandlerQueue)run.Script).RestartAt = run.Agent.Handlers.Now + 10_000;
    }

    private static QueueSummary SummaryOn(SimAgent agent) => agent.Host.Serf.Jobs.Queues.Summarize(_queue, agent.Now)!;

    private void Form(string options, int workerCount = 1)
    {
        _cluster.Observers.Add(new Runs(this));
        _cluster.Add();
        for (int count = 0; count < workerCount; count++)
        {
            _cluster.Add().Handlers.Add($"one:queue,{options}=work");
        }

        _cluster.Form(1 + workerCount);
        _cluster.Run(90);
    }

    private void Send(int count)
    {
        for (int index = 0; index < count; index++)
        {
            _cluster.Machines[0].Agent!.Send(
                _queue, BitConverter.GetBytes(index), coalesce: false, static (_, error) => Scenarios.Require(error));
        }
    }

    private void AssertOnEachNode(Action<QueueSummary> check) => Assert.All(_cluster.Agents, agent => check(SummaryOn(agent)));

    /// <summary>Holds for the queue, and for each of its open jobs.</summary>
    private void AssertWaitsFor(string text) => Assert.All(_cluster.Agents, agent =>
    {
        IJobQueues queues = agent.Host.Serf.Jobs.Queues;
        List<JobInfo> open = queues.List(_queue, phase: null, int.MaxValue).FindAll(static job => job.Phase != JobPhase.Failed);
        Assert.NotEmpty(open);
        Assert.All(queues.WithWaits(open, agent.Now), job => Assert.Equal(text, job.WaitsFor));
        Assert.Equal(text, SummaryOn(agent).WaitsFor);
    });

    private sealed class Runs(JobWaitTests test) : AgentObserver
    {
        public override void OnRunStarted(SimRun run)
        {
            run.Duration = TimeSpan.FromMilliseconds(10);
            test._program(run);
        }
    }
}

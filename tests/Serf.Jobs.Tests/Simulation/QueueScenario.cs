using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>Workers of one queue, in virtual time. The first also sends the jobs. Times are in seconds.</summary>
internal sealed class QueueScenario : AgentObserver
{
    private const int PatienceSeconds = 3 * 3600;

    private readonly SimCluster _cluster;
    private readonly int _retries;
    private readonly List<Item> _jobs = [];

    public QueueScenario(int workerCount, int retries)
    {
        _retries = retries;
        _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: workerCount));
        _cluster.Observers.Add(this);
        for (int count = 0; count < workerCount; count++)
        {
            _cluster.Add().Handlers.Add($"one:queue,retries:{retries}=work");
        }

        _cluster.Form(workerCount);
        _cluster.Run(90);
    }

    /// <summary>All runs fail.</summary>
    public bool IsOutage { get; set; }

    /// <summary>All runs of this worker fail.</summary>
    public int? BrokenSlot { get; init; }

    /// <summary>The time of a run that succeeds. A failure takes 10 ms.</summary>
    public double RunTime { get; init; } = 0.1;

    public override void OnRunStarted(SimRun run)
    {
        Item job = _jobs[BitConverter.ToInt32(run.Event.Payload)];
        bool fails = IsOutage || !job.IsGood || run.Machine.Slot == BrokenSlot;
        run.Duration = TimeSpan.FromSeconds(fails ? 0.01 : RunTime);
        run.Failure = fails ? SimRun.ExitFailure : null;
        if (fails)
        {
            job.FailureCount++;
        }
        else
        {
            job.Wait = run.StartedAt - job.SentAt;
        }
    }

    /// <param name="gap">The time after each job.</param>
    public void Send(int count, double gap, bool isGood = true)
    {
        SimAgent sender = _cluster.Machines[0].Agent!;
        for (int index = 0; index < count; index++)
        {
            byte[] payload = BitConverter.GetBytes(_jobs.Count);
            _jobs.Add(new Item(isGood, sender.Now));
            sender.Send(ByteString.FromText("queue"), payload, coalesce: false, static (_, error) => Scenarios.Require(error));
            Run(gap);
        }
    }

    public void Run(double seconds) => _cluster.Run(seconds);

    /// <summary>Runs until each good job has succeeded or is given up.</summary>
    /// <returns>The good jobs, those that have failed, and the longest wait of the others.</returns>
    public (int Count, int FailedCount, TimeSpan? Wait) Finish()
    {
        List<Item> good = _jobs.FindAll(static job => job.IsGood);
        for (int seconds = 0; good.Exists(job => job.Wait is null && job.FailureCount <= _retries); seconds += 10)
        {
            Scenarios.Require(seconds < PatienceSeconds ? null : "a good job does not end");
            Run(10);
        }

        return (good.Count, good.Count(static job => job.Wait is null), good.Max(static job => job.Wait));
    }

    private sealed record Item(bool IsGood, Instant SentAt)
    {
        public int FailureCount { get; set; }

        public TimeSpan? Wait { get; set; }
    }
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Jobs;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>What jobs cost, in packets and in simulated time.</summary>
public sealed class JobCostTests(ITestOutputHelper output)
{
    private const int WorkerCount = 29;

    [Fact]
    [Trait("Category", "Long")]
    public void Nine_distant_workers_finish_five_times_as_many_jobs_as_one()
    {
        double ratio = TimeOfBacklog(1) / TimeOfBacklog(9);

        output.WriteLine($"cost: ratio {ratio:F1}");
        Assert.InRange(ratio, 5, 10);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(2.0, 20, 135)]
    [InlineData(0.01, 500, 65)]
    public void A_job_takes_few_packets_among_thirty_nodes(double interval, int count, int packetCountMax)
    {
        JobScript script = Found(WorkerCount);
        Counter counter = new();
        script.Observers.Add(counter);
        SendAll(script, count: 5, interval: 1);
        script.Run(10);
        double idle = counter.During(() => script.Run(count * interval));
        double busy = counter.During(() => SendAll(script, count, interval));

        output.WriteLine($"cost: {(busy - idle) / count:F0} packets");
        Assert.InRange((busy - idle) / count, WorkerCount, packetCountMax);
        Assert.Null(script.Finish());
    }

    [Fact]
    public void All_members_get_a_completion_although_its_relay_dies()
    {
        JobScript script = Found(workerCount: 8);
        SimJob job = script.Send(0);
        script.RunUntil(() => job.Turns is [{ IsDone: true }]);
        script.Agent(0).Kill(isPowerLost: true);
        script.Run(0.5);

        Assert.All(Enumerable.Range(1, 8), slot => Assert.Null(script.Host(slot).Serf.Jobs.Queues.Find(job.Ids.Single())));
    }

    // The sender offers a job to an idle worker before it grants it. A grant could not be taken back within its lease.
    [Fact]
    public void Idle_workers_that_freeze_keep_no_job_from_the_others()
    {
        JobScript script = Found(workerCount: 4);
        SendAll(script, count: 8, interval: 1);
        Assert.All(Enumerable.Range(1, 3), slot => script.Agent(slot).Freeze(seconds: 1));

        List<SimJob> jobs = SendAll(script, count: 4, interval: 0.1);

        Assert.All(jobs, static job => Assert.True(job.Turns is [{ IsDone: true }]));
        Assert.Null(script.Finish());
    }

    [Fact]
    public void Long_jobs_that_follow_short_ones_do_not_wait_at_one_worker()
    {
        JobScript script = Found(workerCount: 3);
        SendAll(script, count: 300, interval: 0);
        List<SimJob> jobs = [script.Send(0), script.Send(0), script.Send(0)];
        jobs.ForEach(static job => job.RunTime = TimeSpan.FromSeconds(2));
        script.RunUntil(() => jobs[0].Turns is [.., { IsRunning: true }]);

        script.Run(0.4);

        Assert.All(jobs, static job => Assert.True(job.Turns is [.., { IsRunning: true }]));
        Assert.Null(script.Finish());
    }

    [Fact]
    public void A_sender_that_was_frozen_starts_no_job_that_others_have_finished()
    {
        JobScript script = new JobScript([.. Enumerable.Repeat(JobRole.Worker, 3)]).Found(3);
        script.Run(5);
        List<SimJob> jobs = [.. Enumerable.Range(0, 30).Select(_ => script.Send(0))];
        jobs.ForEach(static job => job.RunTime = TimeSpan.FromSeconds(0.1));
        script.Run(0.35);
        Instant frozenAt = script.World.Now;
        script.Agent(0).Freeze(seconds: 20);

        script.Run(25);

        Assert.DoesNotContain(
            jobs.SelectMany(static job => job.Turns), turn => turn.Agent.Slot == 0 && turn.GivenAt > frozenAt);
        Assert.Null(script.Finish());
    }

    private static JobScript Found(int workerCount) =>
        new JobScript([JobRole.Store, .. Enumerable.Repeat(JobRole.Worker, workerCount)]).Found(workerCount + 1);

    private static List<SimJob> SendAll(JobScript script, int count, double interval)
    {
        List<SimJob> jobs = [];
        for (int index = 0; index < count; index++)
        {
            jobs.Add(script.Send(0));
            jobs[^1].RunTime = TimeSpan.FromMilliseconds(0.1);
            script.Run(interval);
        }

        return jobs;
    }

    private static double TimeOfBacklog(int workerCount)
    {
        JobScript script = Found(workerCount);
        _ = script.World.Network.Shape(0, rate: 1e9, TimeSpan.FromMilliseconds(120));
        script.Run(20);
        Instant start = script.World.Now;
        List<SimJob> jobs = SendAll(script, count: 3000, interval: 0.0001);
        while (jobs.Exists(static job => job.Turns is not [{ IsDone: true }]) && script.World.Now < start + TimeSpan.FromMinutes(2))
        {
            script.Run(0.1);
        }

        double time = (script.World.Now - start).TotalSeconds;
        Assert.Null(script.Finish());
        return time;
    }

    private sealed class Counter : AgentObserver
    {
        private int _count;

        public override void OnPacketSent(SimAgent agent, ReadOnlySpan<byte> packet) => _count++;

        public int During(Action action)
        {
            _count = 0;
            action();
            return _count;
        }
    }
}

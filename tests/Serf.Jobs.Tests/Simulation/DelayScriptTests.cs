using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store.Replication;
using Serf.Simulation.Agents;
using Serf.Simulation.Jobs;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>Delays that outlast what their cluster remembers. <see cref="DelayChecker"/> holds their times.</summary>
[Trait("Category", "Long")]
public sealed class DelayScriptTests
{
    private const int Size = 3;
    private const int StoreAgeSeconds = 60;

    private static readonly JobRole[] _roles = [JobRole.Store, JobRole.Worker, JobRole.Worker];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Delayed_jobs_outlast_the_age_of_the_stores_and_all_machines(bool retires)
    {
        JobScript script = new([.. _roles, .. _roles, .. _roles]);
        for (int slot = 0; slot < Size * 3; slot++)
        {
            script.Machine(slot).StoreAge = TimeSpan.FromSeconds(StoreAgeSeconds);
        }

        script.Found(Size);
        List<SimJob> jobs =
            [.. Enumerable.Range(0, Size).Select(slot => script.Send(slot, TimeSpan.FromSeconds(600 + slot)))];
        script.Run(StoreAgeSeconds * 3);
        Assert.All(jobs, job => Assert.Null(script.Agent(0).Store!.Events.Find(job.Ids.Single(), [])));
        for (int old = 0; old < Size * 2; old++)
        {
            script.Start(old + Size);
            script.Run(15);
            Remove(script.Agent(old), retires);
            script.Run(15);
        }

        // The last generation has the jobs only on its disks.
        int[] last = [.. Enumerable.Range(Size * 2, Size)];
        Array.ForEach(last, slot => script.Agent(slot).Kill(isPowerLost: true));

        script.Machine(last[1]).ClockError = TimeSpan.MillisecondsPerDay;
        Array.ForEach(last, slot => script.Start(slot));
        Assert.All(jobs, static job => Assert.Empty(job.Grants));

        Assert.Null(script.Finish());
        Assert.All(jobs, static job => Assert.Single(job.Turns));
        Assert.Equal(Size, script.World.Report[JobCoveragePoint.DelayedJobOnTime]);
    }

    [Fact]
    public void A_delayed_job_runs_once_although_the_tombstones_of_its_time_are_forgotten()
    {
        JobScript script = new([.. _roles, JobRole.Worker]);

        // Such a store keeps the tombstones of two blocks.
        Array.ForEach([0, 1, 2, 3], slot => script.Machine(slot).StoreSize = 128 * 1024);
        script.Found(Size);
        SimJob first = script.Send(0);
        SimJob job = script.Send(0, TimeSpan.FromSeconds(240));
        for (int count = 0; count < 4 * (int)BlockChecksums.BlockSize; count++)
        {
            script.Send(0);
            script.Run(0.02);
        }

        Assert.Null(script.Host(0).Serf.Jobs.Queues.FindEnd(first.Ids.Single()));
        script.Start(3);
        script.Run(15);
        Assert.NotNull(script.Host(3).Serf.Jobs.Queues.Find(job.Ids.Single()));

        // This worker misses the run, and returns with the job still open.
        script.Agent(2).Stop();
        script.Run(180);
        Assert.Single(job.Turns);
        script.Start(2);

        Assert.Null(script.Finish());
        Assert.Single(job.Turns);
    }

    private static void Remove(SimAgent agent, bool retires)
    {
        agent.Machine.IsRetired = true;
        if (retires)
        {
            agent.Terminate(leaves: true, static () => { });
        }
        else
        {
            agent.Kill(isPowerLost: true);
        }
    }
}

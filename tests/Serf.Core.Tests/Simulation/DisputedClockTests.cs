using System;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Jobs;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>Three nodes restart, and one has a slow clock (<c>docs/jobs.md#delays</c>).</summary>
public sealed class DisputedClockTests
{
    private const string Warning = "delayed jobs may be late";

    [Fact]
    public void A_job_that_waits_for_the_clocks_of_dead_members_says_so_and_runs_after_their_removal()
    {
        (JobScript script, SimJob job) = RestartThreeOf(memberCount: 7);

        Assert.Empty(job.Turns);
        IJobQueues queues = script.Host(0).Serf.Jobs;
        Assert.Equal(
            "the clocks of 3 members",
            queues.WithWaits(queues.ListDelayed(ByteString.FromText(SimJob.Name), 1), script.World.Now)[0].WaitsFor);
        Assert.Single(script.Log, static line => line.Contains("n0 [Warn]", StringComparison.Ordinal)
            && line.Contains(Warning, StringComparison.Ordinal));
        Assert.Null(script.Finish());
        Assert.Single(job.Turns);
    }

    [Fact]
    public void A_slow_clock_that_is_outvoted_causes_no_wait_and_no_warning()
    {
        (JobScript script, SimJob job) = RestartThreeOf(memberCount: 3);

        Assert.Single(job.Turns);
        Assert.DoesNotContain(script.Log, static line => line.Contains(Warning, StringComparison.Ordinal));
        Assert.Null(script.Finish());
    }

    private static (JobScript Script, SimJob Job) RestartThreeOf(int memberCount)
    {
        JobRole[] roles = new JobRole[memberCount];
        Array.Fill(roles, JobRole.Worker);
        JobScript script = new JobScript(roles).Found(memberCount);
        SimJob job = script.Send(0, TimeSpan.FromSeconds(30));
        script.Run(5);
        for (int slot = 0; slot < memberCount; slot++)
        {
            script.Agent(slot).Kill(isPowerLost: false);
        }

        script.Machine(2).ClockError = -(long)TimeSpan.FromHours(6).TotalMilliseconds;
        for (int slot = 0; slot < 3; slot++)
        {
            script.Start(slot);
        }

        script.Run(120);
        return (script, job);
    }
}

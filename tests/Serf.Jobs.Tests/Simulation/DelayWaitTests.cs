using System;
using System.Linq;
using Serf.Simulation.Jobs;
using Serf.Simulation.Reports;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>
/// A job's time comes while the workers wait for members that are gone for good. <see cref="DelayChecker"/> allows for
/// that wait, and for no more.
/// </summary>
[Trait("Category", "Long")]
public sealed class DelayWaitTests
{
    private const string Late = "it is free, and item 0 has not begun";

    // Later than the recovery from the faults, and sooner than the end of a wait.
    private static readonly TimeSpan _delay = TimeSpan.FromSeconds(55);

    [Fact]
    public void A_job_begins_when_restarted_workers_stop_waiting_for_a_dead_one()
    {
        JobScript script = SendThenLose(size: 4, lostCount: 1, restartedCount: 3);

        AssertBeginsAfterWait(script);
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(7, 4)]
    public void A_job_begins_when_a_minority_stops_waiting_for_the_dead(int size, int lostCount)
    {
        JobScript script = SendThenLose(size, lostCount, restartedCount: 0);

        AssertBeginsAfterWait(script);
    }

    [Theory]
    [InlineData(3, 10)]
    [InlineData(2, 2)]
    public void A_job_may_not_be_later_than_the_wait_requires(int restartedCount, int slowSeconds)
    {
        JobScript script = SendThenLose(size: 4, lostCount: 1, restartedCount);
        script.Run(5);

        // No clock outvotes another, so setting all of them back makes the job late.
        Array.ForEach([0, 1, 2, 3], slot => script.Machine(slot).Skew = -1000 * slowSeconds);

        SimFailureException failure = Assert.Throws<SimFailureException>(() => script.Finish());
        Assert.Contains(Late, failure.Message, StringComparison.Ordinal);
    }

    private static JobScript SendThenLose(int size, int lostCount, int restartedCount)
    {
        JobScript script = new JobScript([.. Enumerable.Repeat(JobRole.Worker, size)]).Found(size);
        script.World.Chaos.Skip();
        for (int slot = 0; slot < size; slot++)
        {
            script.Machine(slot).IsFounder = true;
        }

        script.Run(DelayChecker.RecoveryTime.TotalSeconds);
        script.Send(size - 1, _delay);
        script.Run(1);
        for (int slot = 0; slot < lostCount + restartedCount; slot++)
        {
            script.Machine(slot).IsRetired = slot < lostCount;
            script.Agent(slot).Kill(isPowerLost: true);
        }

        for (int slot = lostCount; slot < lostCount + restartedCount; slot++)
        {
            script.Start(slot);
        }

        return script;
    }

    private static void AssertBeginsAfterWait(JobScript script)
    {
        script.Run(_delay.TotalSeconds + 2);
        Assert.Empty(script.Record.Jobs[0].Turns);

        Assert.Null(script.Finish());
        Assert.Equal(1, script.World.Report[JobCoveragePoint.DelayedJobOnTime]);
    }
}

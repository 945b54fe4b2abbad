using System;
using Serf.Simulation.Jobs;
using Serf.Simulation.Reports;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>
/// The checker of delays notices a job on either side of its time. Jobs go by the wall clocks, so setting
/// all of them wrong plants these faults.
/// </summary>
public sealed class DelayCheckerTests
{
    private const int DelaySeconds = 20;

    private readonly JobScript _script = new JobScript([JobRole.Store, JobRole.Worker, JobRole.Store]).Found(3);

    public DelayCheckerTests()
    {
        _script.World.Chaos.Skip();
        _script.Run(DelayChecker.RecoveryTime.TotalSeconds);
    }

    [Fact]
    public void A_job_that_begins_at_its_time_passes()
    {
        RunWithClocksAhead(milliseconds: 0);

        Assert.Equal(1, _script.World.Report[JobCoveragePoint.DelayedJobOnTime]);
    }

    [Fact]
    public void A_job_may_not_be_a_twentieth_of_a_second_early() => Assert.Matches(
        @"^n1: it takes item 0 0\.0\d+s early$",
        Assert.Throws<SimFailureException>(() => RunWithClocksAhead(milliseconds: 50)).Message);

    [Fact]
    public void A_job_may_not_be_more_than_a_second_late() => Assert.Equal(
        "n1: it is free, and item 0 has not begun 1.000s after its time",
        Assert.Throws<SimFailureException>(() => RunWithClocksAhead(milliseconds: -1100)).Message);

    [Fact]
    public void A_job_may_wait_for_a_busy_worker()
    {
        _script.Send(0).RunTime = TimeSpan.FromSeconds(DelaySeconds + 3);

        RunWithClocksAhead(milliseconds: 0);

        Assert.Equal(0, _script.World.Report[JobCoveragePoint.DelayedJobOnTime]);
        Assert.Equal(1, _script.World.Report[JobCoveragePoint.DelayedJobTaken]);
    }

    private void RunWithClocksAhead(int milliseconds)
    {
        _script.Send(0, TimeSpan.FromSeconds(DelaySeconds));
        _script.Run(1);
        Array.ForEach([0, 1, 2], slot => _script.Machine(slot).Skew = milliseconds);
        Assert.Null(_script.Finish());
    }
}

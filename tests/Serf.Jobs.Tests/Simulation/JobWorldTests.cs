using Serf.Simulation;
using Serf.Simulation.Jobs;
using Serf.Simulation.Reports;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>A few worlds of the work queue; `make sim` runs as many as there is time for.</summary>
public sealed class JobWorldTests
{
    [Fact]
    [Trait("Category", "Long")]
    public void The_first_worlds_keep_the_promises_through_all_kinds_of_trouble()
    {
        Campaign campaign = new(JobWorldOptions.FirstSeed, JobWorldOptions.FirstSeed + 49);

        campaign.Run(jobs: 1, static _ => { });

        Assert.Empty(campaign.Failures.Select(static failure => failure.FailureLine));
        Assert.Empty(campaign.Total.Excuses.Overused());
        Assert.All(
            [
                JobCoveragePoint.JobSentInGentleWorld, JobCoveragePoint.JobSentWithoutStore, JobCoveragePoint.JobSentBeforeContact,
                JobCoveragePoint.JobSentByTwoApart, JobCoveragePoint.JobRetry, JobCoveragePoint.NodePowerLost, JobCoveragePoint.NodesAllRestarted,
                JobCoveragePoint.AllMachinesReplaced, JobCoveragePoint.WorkersAddedLate, JobCoveragePoint.DiskFull, JobCoveragePoint.PoisonRun,
                JobCoveragePoint.RetryRequested, JobCoveragePoint.HandlerRemoved, JobCoveragePoint.OnceTakenAfterAllVotersChanged,
                JobCoveragePoint.JobGivenBack, JobCoveragePoint.JobRepeated, JobCoveragePoint.JobRepeatedAfterRestart,
                JobCoveragePoint.DelayedJobSentByWrongClock, JobCoveragePoint.DelayOutlastedAllAgents,
                JobCoveragePoint.DelayEndedBesideWrongClock, JobCoveragePoint.DelayedJobOnTimeAfterFaults,
                JobCoveragePoint.ReminderMoved,
            ],
            sight => Assert.True(campaign.Total[sight] > 0, $"{sight} was not seen"));
    }

    [Fact]
    public void A_sender_that_restarts_before_its_first_contact_keeps_the_payload_of_an_early_job() =>
        Assert.Null(new SimWorld(3_711_415).Run().Failure);

    [Fact]
    public void Survivors_may_need_a_reset_if_all_that_knew_the_first_voters_have_vanished() =>
        Assert.Null(new SimWorld(3_712_032).Run().Failure);

    [Fact]
    public void A_seed_repeats_its_world() =>
        Assert.Equal(new SimWorld(JobWorldOptions.FirstSeed).Run().Trace, new SimWorld(JobWorldOptions.FirstSeed).Run().Trace);
}

using System.Linq;
using Serf.Simulation;
using Serf.Simulation.Jobs;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>A few worlds of the work queue; `make sim` runs as many as there is time for.</summary>
public sealed class JobWorldTests
{
    [Fact]
    public void The_first_worlds_keep_the_promises_through_all_kinds_of_trouble()
    {
        Campaign campaign = new(JobWorldOptions.FirstSeed, JobWorldOptions.FirstSeed + 29);

        campaign.Run(jobs: 1, static _ => { });

        Assert.Empty(campaign.Failures.Select(static failure => failure.FailureLine));
        Assert.All(
            [
                JobCoveragePoint.JobSentInGentleWorld, JobCoveragePoint.JobSentWithoutStore, JobCoveragePoint.JobSentBeforeContact,
                JobCoveragePoint.JobSentByTwo, JobCoveragePoint.JobRetry, JobCoveragePoint.NodePowerLost, JobCoveragePoint.NodesAllRestarted,
                JobCoveragePoint.AllMachinesReplaced, JobCoveragePoint.WorkersAddedLate, JobCoveragePoint.DiskFull, JobCoveragePoint.GivenUpAfterCrashes,
                JobCoveragePoint.RetryRequested, JobCoveragePoint.HandlerRemoved, JobCoveragePoint.AgainAfterDeath, JobCoveragePoint.AgainAfterCut,
                JobCoveragePoint.OnceTakenAfterAllVotersChanged, JobCoveragePoint.OnceVotersReset,
            ],
            sight => Assert.True(campaign.Total[sight] > 0, $"{sight} was not seen"));
    }

    [Theory]
    [InlineData(3_000_369UL)] // a power failure takes the marks of a success, and the next run fails and is retried
    [InlineData(3_001_501UL)] // a member that cannot vote has an event store, and all voters are lost
    [InlineData(3_000_748UL)] // a node dies after it has won a job, and before its handler has it
    [InlineData(3_003_008UL)] // a node restarts, and only a member that has just left knows the completions
    [InlineData(3_000_943UL)] // a voter leaves while two others are dead, and have not failed yet
    [InlineData(3_000_658UL)] // equal jobs get two IDs in a partition, and one side is lost
    [InlineData(3_002_080UL)] // the last hello of a stopped node arrives after its restart
    [InlineData(3_003_710UL)] // a sender is killed before its journal has the new IDs of its early jobs
    [InlineData(3_004_147UL)] // a full disk delays the early events of a worker, which is then killed
    public void A_world_that_needs_a_rare_rule_keeps_the_promises(ulong seed) => Assert.Null(new SimWorld(seed).Run().Failure);

    [Fact]
    public void A_seed_repeats_its_world() =>
        Assert.Equal(new SimWorld(JobWorldOptions.FirstSeed).Run().Trace, new SimWorld(JobWorldOptions.FirstSeed).Run().Trace);
}

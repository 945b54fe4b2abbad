using System.Linq;
using Serf.Simulation;
using Serf.Simulation.Items;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>A few worlds of the work queue; `make sim` runs as many as there is time for.</summary>
public sealed class ItemWorldTests
{
    [Fact]
    public void The_first_worlds_keep_the_promises_through_all_kinds_of_trouble()
    {
        Campaign campaign = new(ItemOptions.FirstSeed, ItemOptions.FirstSeed + 29);

        campaign.Run(jobs: 1, static _ => { });

        Assert.Empty(campaign.Failures.Select(static failure => failure.FailureLine));
        Assert.All(
            [
                ItemSight.ItemSentInGentleWorld, ItemSight.ItemSentWithoutStore, ItemSight.ItemSentBeforeContact,
                ItemSight.ItemSentByTwo, ItemSight.ItemRetry, ItemSight.NodePowerLost, ItemSight.NodesAllRestarted,
                ItemSight.HandlerRemoved, ItemSight.AgainAfterDeath, ItemSight.AgainAfterCut,
            ],
            sight => Assert.True(campaign.Total[sight] > 0, $"{sight} was not seen"));
    }

    [Fact]
    public void A_node_whose_handler_was_just_removed_hands_over_its_marks_before_it_stops()
    {
        Campaign campaign = new(ItemOptions.FirstSeed + 964, ItemOptions.FirstSeed + 964);

        campaign.Run(jobs: 1, static _ => { });

        Assert.Empty(campaign.Failures.Select(static failure => failure.FailureLine));
    }

    [Theory]
    [InlineData(3_000_568UL)] // a cut in one direction has a short break
    [InlineData(3_000_826UL)] // a handler is edited and then removed during its run
    [InlineData(3_001_084UL)] // a power failure damages the file that has the new times of early events
    [InlineData(3_001_523UL)] // a silent member returns before it was taken for failed
    [InlineData(3_001_852UL)] // a node starts, and reaches only a peer that has left
    public void A_world_that_needs_a_rare_rule_keeps_the_promises(ulong seed) => Assert.Null(new SimWorld(seed).Run().Failure);

    [Fact]
    public void A_seed_repeats_its_world() =>
        Assert.Equal(new SimWorld(ItemOptions.FirstSeed).Run().Trace, new SimWorld(ItemOptions.FirstSeed).Run().Trace);
}

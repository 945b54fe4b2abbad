using System.Collections.Generic;
using System.Linq;
using Serf.Simulation.Kept;
using Xunit;

namespace Serf.Deploys.Tests.Simulation;

/// <summary>Advice that does not help passes only if its verdict has said what to mend first.</summary>
public sealed class OutageAdviceTests
{
    [Theory]
    [InlineData("Mend the cause first: this looks like an outage, as of a database", "To go back", true)]
    [InlineData("Mend the cause first: this looks like an outage, as of a database", "To give it up", false)]
    [InlineData("Mend the cause, and try again", "To go back", false)]
    [InlineData("The check fails on n1 too, which is in service: exit status 1", "To go back", false)]
    public void Only_the_repair_of_an_outage_holds_for_the_way_back(string diagnosis, string purpose, bool needsRepair)
    {
        TypedCommand deploy = new(IsRollback: false, "v2");

        Advice advice = Assert.Single(
            Advice.In([diagnosis, $"{purpose}: serf rollback app v1"], "app", deploy, deploy, static _ => false));

        Assert.Equal(new TypedCommand(IsRollback: true, "v1"), advice.Command);
        Assert.Equal(needsRepair, advice.NeedsRepair);
    }

    [Theory]
    [InlineData("If an outage is the cause, mend that first: n0 had failed before v2 too", true)]
    [InlineData("app v2 has failed on n0. n1 may be broken.", false)]
    public void A_caution_holds_for_the_way_back_only_in_an_outage(string line, bool namesOutage)
    {
        TypedCommand deploy = new(IsRollback: false, "v2");

        Advice advice = Assert.Single(
            Advice.In([line, "To go back: serf rollback app v1"], "app", deploy, deploy, static _ => false));

        Assert.Equal((namesOutage, false), (advice.NamesOutage, advice.NeedsRepair));
    }

    [Theory]
    [InlineData("To install it again: serf deploy -force app v2", false, true)]
    [InlineData("To install it again: serf deploy -force app v2", true, false)]
    [InlineData("To try again, repeat the command", true, false)]
    [InlineData("To go back: serf rollback app v1", true, true)]
    public void The_way_on_is_not_followed_if_the_version_has_taken_down_a_server(
        string line, bool wentDown, bool isFollowed)
    {
        TypedCommand deploy = new(IsRollback: false, "v2");
        const string Condition = "Go on only if v2 has not taken down n0, n1; see 'serf top'";

        IEnumerable<Advice> advice =
            Advice.In([Condition, line], "app", deploy, deploy, node => wentDown && node == "n1");

        Assert.Equal(isFollowed, advice.Any());
    }
}

using System.Collections.Generic;
using System.Linq;
using Serf.Simulation.Kept;
using Serf.Simulation.Reports;
using Xunit;

namespace Serf.Deploys.Tests.Simulation;

public sealed class DeployWorldTests
{
    private static readonly string[] _expected =
    [
        "turns: servers return together", "turns: server leaves a version to catch up", "rollback: passes a sick server",
        "rollback: node unchanged", "rollout: client vanished", "rollout: failure tolerated", "deploy: failed batch repeated",
        "deploy: early failure reported", "kept: version before signed again", "deploy: versions differ only by label",
        "outage: commands fail in a rollback", "outage: checks fail in a rollback", "outage: servers crash in a rollback",
        "outage: begins after a success", "outage: another name has failed everywhere", "outage: a lost server fails its check",
        "two servers: rollback beside a deploy", "turns: deploy takes the last server",
        "advice: helps", "advice: needs a repair", "alarms: a first rollout outlives its servers",
        "outage: stops an automatic rollback", "outage: only one server is sick",
    ];

    [Fact]
    public void Nobody_is_told_to_force_a_version_again_while_its_server_is_down() =>
        Assert.Null(new DeployWorld(711_320, [], new()).Run());

    [Fact]
    public void A_hash_stands_for_the_label_that_a_full_disk_has_lost() =>
        Assert.Null(new DeployWorld(711_615, [], new()).Run());

    [Fact]
    public void A_record_that_is_offered_after_the_loss_of_all_tables_needs_no_alarm() =>
        Assert.Null(new DeployWorld(711_948, [], new()).Run());

    [Fact]
    [Trait("Category", "Long")]
    public void A_second_handler_does_not_lengthen_the_pause_before_a_retry() =>
        Assert.Null(new DeployWorld(720_291, [], new()).Run());

    [Fact]
    [Trait("Category", "Long")]
    public void Deploys_take_turns_and_rollbacks_pass_sick_servers()
    {
        SortedDictionary<string, int> sights = [];
        ExcuseTally excuses = new();

        for (ulong seed = 1; seed <= 9 || (seed <= 150 && Unseen().Any()); seed++)
        {
            Assert.Null(new DeployWorld(seed, sights, excuses).Run());
        }

        Assert.Empty(excuses.Overused());
        Assert.Empty(Unseen());

        IEnumerable<string> Unseen() => _expected.Where(sight => sights.GetValueOrDefault(sight) == 0);
    }
}

using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary><c>serf rollback</c> and <c>serf deploy -auto-rollback</c>.</summary>
public sealed class RollbackTests : DeployCluster
{
    [Fact]
    public void The_retry_of_a_rollback_that_has_missed_its_goal_fails_too()
    {
        Machine web1 = Server("web1", Web);
        Ship(web1, "v1");
        Ship(web1, "v2");

        AssertEnds(1, "Kept app v1", Anna(web1, "rollback", "-expect=2", "app"));
        AssertEnds(1, "1 of 1 nodes have that version, expected 2", Anna(web1, "rollback", "-expect=2", "app"));
        AssertEnds(0, "^app is already rolled back to v1", Anna(web1, "rollback", "-expect=1", "app"));
        AssertEnds(0, "^app is already rolled back to v1", Anna(web1, "rollback", "-dry-run", "-expect=2", "app"));
    }

    [Fact]
    public void The_retry_of_a_rollback_takes_a_percentage_of_the_live_servers_too()
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Server("web2", Web);
        Ship(web1, "v1");
        Ship(web1, "v2");
        ShutDown(web2, web1);

        AssertEnds(0, "Kept app v1", Anna(web1, "rollback", "-expect=100%", "app"));
        AssertEnds(0, "^app is already rolled back to v1", Anna(web1, "rollback", "-expect=100%", "app"));
        AssertEnds(1, "1 of 2 nodes have that version, expected 2", Anna(web1, "rollback", "-expect=2", "app"));
    }

    [Fact]
    public void A_failed_deploy_says_who_runs_what_and_is_undone_by_its_last_line_or_automatically()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Server("web3", Web);
        Write("fail-web1-v0", "");
        AssertEnds(1, "No rollback: no version is kept yet\n$", Try(web1, "v0", "-auto-rollback"));
        Ship(web1, "v1", "-batch=3");
        Write("fail-web2-v2", "");

        AssertEnds(
            1,
            "app v2 has failed on web2. web1 runs v2; web3 still runs v1.\nTo go back: serf rollback app v1\n$",
            Try(web1, "v2"));
        AssertEnds(0, "Rolling app back to v1", Anna(web1, "rollback", "app", "v1"));

        Write("sick-web2-v3", "");
        CliResult undone = Try(web1, "v3", "-auto-rollback", Check, "-check-timeout=1s");
        AssertEnds(1, "(?s)web2: failed: [^\n]*check.*v3 has failed on web2.*Rolling app back to v1.*Kept app v1", undone);
        Assert.DoesNotContain("To go back", undone.Error, StringComparison.Ordinal);

        AwaitRow(web1, 0, "app v1 - 3 of 3");
        Assert.Equal(("v0 v1 v2 v1", "v1 v2 v1 v3 v1", "v1"), (Runs("web1"), Runs("web2"), Runs("web3")));
    }

    [Fact]
    public void The_last_line_of_JSON_says_whether_the_automatic_rollback_has_succeeded()
    {
        Machine web = Server("web", Web);
        Ship(web, "v1");
        Write("fail-web-v2", "");

        CliResult undone = Try(web, "v2", "-auto-rollback", "-format=json");
        Write("fail-web-v1", "");
        CliResult stuck = Try(web, "v2", "-auto-rollback", "-format=json");

        Assert.EndsWith("\n{\"rolled_back\":true,\"version\":\"v1\"}\n", undone.Output, StringComparison.Ordinal);
        Assert.EndsWith("\n{\"rolled_back\":false}\n", stuck.Output, StringComparison.Ordinal);
        AssertEnds(1, "Kept app v1", undone);
        AssertEnds(1, "v1 has failed on web.\nTo finish the rollback: serf rollback app v1\n", stuck);
    }

    [Fact]
    public void The_command_that_finishes_a_rollback_expects_the_same_servers()
    {
        Machine web = Server("web", Web);
        Ship(web, "v1");
        Ship(web, "v2");
        Write("fail-web-v1", "");

        CliResult stuck = Anna(web, "rollback", "-expect=alive", "app");

        AssertEnds(1, "To finish the rollback: serf rollback -expect=alive app v1\n", stuck);
    }

    [Fact]
    public void A_deploy_that_loses_its_agent_ends_with_what_it_knew_and_the_way_back()
    {
        Machine ops = Server("ops");
        Array.ForEach(["web1", "web2", "web3"], name => Server(name, Web));
        Ship(ops, "v1", "-batch=3");
        Write("hold-web2-v2", "");
        SerfProcess deploy = BeginAs("anna", ops, Words("v2", [Web, "-auto-rollback"]));
        AwaitRun("web2", "v2");

        ops.Kill();

        AssertEnds(
            1,
            "\napp v2 has stopped. Last known: web1 runs v2; web2 may have begun v2; web3 still runs v1.\n"
            + "To go back: serf rollback app v1\n$",
            ResultOf(deploy));
    }

    [Fact]
    public void A_rollback_whose_files_no_live_node_has_is_refused_without_a_wait_for_those_that_are_down()
    {
        Machine[] webs = [Server("web1", Web), Server("web2", Web)];
        Machine db = Server("db");
        Ship(webs[0], "v1", "-batch=2");
        string[] ids = Array.ConvertAll(Directory.GetDirectories(PathOf("web1/events/files")), one => Path.GetFileName(one));
        Ship(webs[0], "v2", "-batch=2");
        ShutDown(db, webs[0]);
        Array.ForEach(webs, web => web.Kill());
        Array.ForEach(webs, web => Directory.Delete(PathOf($"{web.Name}/events/files/{ids.Single()}"), recursive: true));
        Array.ForEach(webs, web => web.Start());
        AwaitRow(webs[0], 0, "app v2 v1 2 of 2");

        // The fetch itself would wait for two minutes, which is longer than the patience of this test.
        AssertEnds(
            1, "(?s)web1: failed to fetch: no live node has .*\nNo node has changed. If no live node has the files of v1",
            Anna(webs[0], "rollback", "app"));

        AwaitRow(webs[0], 0, "app v2 v1 2 of 2");
        Assert.Equal(("v1 v2", "v1 v2"), (Runs("web1"), Runs("web2")));
    }

    [Fact]
    public void A_rollback_has_the_batch_and_the_check_of_its_version_and_a_second_one_changes_nothing()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Ship(web1, "v1", "-batch=1", "-pause=10ms", Check);
        Ship(web1, "v2", "-batch=2");

        AssertEnds(0, "Batch 2 of 2: web1\nRolling app back to v1\nDry run", web1.Cli("rollback", "-dry-run", "app"));
        Assert.Equal("v1 v2", Runs("web1"));
        AssertEnds(
            0, "(?s)Batch 1 of 2: web2\n.*web2: check passed.*Pausing for 10ms.*Batch 2 of 2: web1\n",
            Anna(web1, "rollback", "app"));
        AssertEnds(0, "^app is already rolled back to v1, so nothing changes", Anna(web1, "rollback", "app"));
        AssertEnds(0, "^app is already rolled back to v1", Anna(web1, "rollback", "app"));

        Assert.Equal(["web2 v1", "web1 v1"], Recorded("runs").Skip(4));
        Assert.Equal(["web2", "web2", "web1", "web2", "web2", "web1"], Recorded("checks"));
    }

    [Fact]
    public void After_a_deploy_that_has_reached_no_server_a_rollback_stays_on_the_kept_version()
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Prepare("web2", Web);
        Write("web2/small.json", """{"file_store_size": "100KiB"}""");
        Boot(web2);
        Ship(web1, "v1", "-batch=2");
        Ship(web1, "v2", "-batch=2");
        AssertEnds(1, "web2: failed.*file_store_size", Anna(web1, Words("v3", [Web], size: 200_000)));

        AssertEnds(1, "the last deploy has changed no node, so v2 stays", Anna(web1, "rollback", "app"));

        AwaitRow(web1, 0, "app v2 v1 2 of 2");
        Assert.Equal(("v1 v2", "v1 v2"), (Runs("web1"), Runs("web2")));
    }

    [Fact]
    public void Five_versions_are_remembered_and_a_rebuild_is_one_of_them()
    {
        Machine web = Server("web", Web);
        Ship(web, "v1");
        AssertEnds(1, "no earlier version of 'app' is kept", Anna(web, "rollback", "app"));
        Array.ForEach(["v2", "v3", "v4", "v5"], version => Ship(web, version));

        AssertEnds(0, "a version of its own.*The last other version is v4", Anna(web, Words("v5", [Web], "rebuilt")));

        AssertEnds(1, @"no version 'v1'. It remembers: v5, v5#\w+, v4, v3, v2\n", Anna(web, "rollback", "app", "v1"));
        Boot(web);
        AssertEnds(0, "Kept app v2", Anna(web, "rollback", "app", "v2"));
        Assert.Equal(("v1 v2 v3 v4 v5 rebuilt v2", "v2"), (Runs("web"), TagOf(web)));
    }
}

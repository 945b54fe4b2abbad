using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>Filters that were forgotten, too wide or too narrow, and commands that undo less than they seem to.</summary>
public sealed class DeployMistakeTests : DeployCluster
{
    [Fact]
    public void A_rollback_restores_the_filter_and_names_the_nodes_that_it_leaves_alone()
    {
        Machine web1 = Server("web1", Web, "-tag=zone=a");
        Server("web2", Web);
        Server("db", "-tag=role=db");
        Write("fail-web1-v0", "");
        AssertEnds(1, "v0 has failed on web1", Try(web1, "v0"));
        AssertEnds(0, "2 of 2 nodes succeeded", Anna(web1, Words("v1", [])));

        AssertEnds(0, "gains no node and loses web2", Anna(web1, Words("v2", ["-tag=zone=a"])));
        AssertEnds(0, "(?s)gains web2 and loses no node.*Kept app v1", Anna(web1, "rollback", "app"));

        Write("fail-web2-v3", "");
        AssertEnds(
            1, "(?s)v3 has failed on web2. db, web1 run v3.*this version is not for db.*Kept app v1.*has left out db",
            Anna(web1, Words("v3", ["-tag=role=web|db", "-auto-rollback"])));
        AwaitMatch(web1, 0, "(?m)^db .* kept-failed=app,role=db$", "members", "-name=db");
        AwaitRow(web1, 1, "app v1 v2 2 of 3; db: left out by the rollback");

        AssertEnds(0, "what the rollback has left on db stays", Anna(web1, "deploy", "app", "v1"));
        AwaitRow(web1, 0, "app v1 v2 2 of 2");
        Assert.Equal("v3", Runs("db"));
    }

    [Fact]
    public void A_rollback_and_the_list_fail_until_the_nodes_of_a_wider_filter_are_mended()
    {
        const string Advice = "has left out db, for which v1 was not deployed\nTo install v1 there too: serf (.*)\n"
            + "To leave what is installed there: serf deploy app v1\n$";
        Machine web = Server("web", Web);
        Server("db", "-tag=role=db");
        Ship(web, "v1");
        AssertEnds(0, "it gains db", Anna(web, Words("v2", ["-tag=role=web|db"])));

        AssertEnds(1, "Kept app v1.*\nError: .*" + Advice, Anna(web, "rollback", "app"));
        AssertEnds(1, "^app is already rolled back.*\nError: .*" + Advice, Anna(web, "rollback", "app"));
        CliResult list = AwaitRow(web, 1, "app v1 v2 1 of 2; db: left out by the rollback");

        string[] mend = Regex.Match(list.Error, Advice).Groups[1].Value.Replace("'", null).Split(' ');
        AssertEnds(0, "it gains db and loses no node", Anna(web, mend));
        AwaitRow(web, 0, "app v1 v2 2 of 2");
        AssertEnds(0, "^app is already rolled back to v1", Anna(web, "rollback", "app"));
        Assert.Equal(("v1 v2 v1", "v2 v1"), (Runs("web"), Runs("db")));
    }

    [Fact]
    public void A_rollback_that_stops_at_a_broken_node_names_the_flag_that_gets_past_it()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Server("web3", Web);
        Ship(web1, "v1");
        Ship(web1, "v2");
        Write("fail-web2-v1", "");

        AssertEnds(1, "in spite of a broken node, add -expect=2\n", Anna(web1, "rollback", "app"));

        AssertEnds(0, "Kept app v1", Anna(web1, "rollback", "-expect=2", "app"));
        Assert.Equal("v1 v2 v1", Runs("web3"));
    }

    [Fact]
    [Trait("Client", "Native")]
    public void A_deploy_with_an_input_of_its_own_is_refused()
    {
        CliResult result = CliResult.Of("sh", "-c", $"echo secret | '{Binaries.Ours}' deploy app v1 -- cat");

        AssertEnds(1, "a deploy gets no stdin, and nothing was sent", result);
    }

    [Fact]
    public void A_rollback_to_the_kept_version_undoes_nothing_and_a_deletion_forgets_what_was_installed()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        Ship(web1, "v1", Check);
        AssertEnds(
            0, "(?s)has no -check.*all 2 nodes may lose the tag kept.app at once", Try(web1, "v2", "-batch=100%"));

        AssertEnds(0, "Kept app v2", Anna(web1, "rollback", "app", "v2"));
        AssertEnds(0, "Kept app v1", Anna(web1, "rollback", "app"));
        AssertEnds(0, "no longer kept", Anna(web1, "kept", "-delete", "app"));
        Ship(web1, "v1");

        Assert.Equal("v1 v2 v1 v1", Runs("web2"));
    }
}

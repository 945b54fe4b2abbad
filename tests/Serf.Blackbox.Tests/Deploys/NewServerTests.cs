using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>Servers that join or return after a deploy.</summary>
public sealed class NewServerTests : DeployCluster
{
    [Fact]
    public void A_new_server_takes_the_names_in_their_first_order_and_gets_a_tag_only_after_the_check()
    {
        Machine web1 = Server("web1", Web);
        AssertEnds(0, "Kept runtime r1", Anna(web1, Words("r1", [Web], name: "runtime")));
        Ship(web1, "v1", Check);
        AssertEnds(0, "Kept runtime r2", Anna(web1, Words("r2", [Web], name: "runtime")));

        // The scripts have removed their files. Only a restart would show if those were the agent's own.
        Boot(web1);
        string sickness = Write("sick-web2-v1", "");
        Machine web2 = Server("web2", Web);

        Eventually.True("web2 repeats the check", Patience, () => Recorded("checks").Count(node => node == "web2") > 1);
        Assert.Equal(("r2 v1", "r2", null), (Runs("web2"), TagOf(web2, "kept.runtime"), TagOf(web2)));
        AwaitRow(web1, 1, "app v1 - 1 of 2; web2: pending");
        File.Delete(sickness);
        AwaitRow(web1, 0, "app v1 - 2 of 2");
        Assert.Equal(("r1 v1 r2", "r2 v1"), (Runs("web1"), Runs("web2")));
    }

    [Fact]
    public void A_new_server_tries_again_by_itself_and_its_failure_holds_back_no_other_name()
    {
        Machine web1 = Server("web1", Web);
        Ship(web1, "v1");
        AssertEnds(0, "Kept logs l1", Anna(web1, Words("l1", [Web], name: "logs")));
        string fault = Write("fail-web2-v1", "");

        Machine web2 = Server("web2", Web);

        AwaitRun("web2", "l1");
        AwaitRow(web1, 1, "app v1 - 1 of 2; web2: failed");
        File.Delete(fault);
        Eventually.True("web2 installs v1", Patience, () => Recorded("web2.build") is ["v1"]);
        AwaitRow(web1, 0, "app v1 - 2 of 2");
        Assert.Null(TagOf(web2, "kept-failed"));
    }

    [Fact]
    public void A_new_server_whose_restart_comes_too_late_does_not_repeat_the_command()
    {
        Machine web1 = Server("web1", Web);
        Ship(web1, "v1");

        // The first server has this version, so it need not restart.
        Ship(web1, "v1", "-restart", "-check-timeout=10ms");
        Machine web2 = Server("web2", Web);
        AwaitText(() => web2.Process.Output, "has not restarted after 10ms");

        ShutDown(web2, web1);
        Boot(web2);

        AwaitRow(web1, 0, "app v1 - 2 of 2");
        Assert.Equal("v1", Runs("web2"));
    }

    [Fact]
    public void A_server_pauses_if_its_agent_has_restarted_after_each_of_two_failed_tries()
    {
        Machine web1 = Server("web1", Web);
        Ship(web1, "v1");
        string fault = Write("fail-web2-v1", "");
        Machine web2 = Server("web2", Web);

        foreach (string runs in (string[])["v1", "v1 v1"])
        {
            Eventually.True($"web2 has run {runs}", Patience, () => Runs("web2") == runs);
            ShutDown(web2, web1);
            Boot(web2);
        }

        AwaitText(() => web2.Process.Output, "has failed 2 times, each with a restart of the agent");
        Assert.Equal("v1 v1", Runs("web2"));
        File.Delete(fault);
        AwaitRow(web1, 0, "app v1 - 2 of 2");
    }

    [Fact]
    public void A_lasting_node_holds_the_files_while_the_web_servers_are_scaled_to_zero()
    {
        Machine balancer = Server("lb");
        Machine web1 = Server("web1", Web, "-ephemeral");
        Ship(web1, "v1", "-spare-copies");
        Ship(web1, "v2");
        Eventually.True("lb has both versions", Patience, () => ArchivesOf(balancer).Order().SequenceEqual(["v1", "v2"]));

        ShutDown(web1, balancer);
        AwaitRow(balancer, 0, "app v2 v1 0 of 0");
        Server("web2", Web, "-ephemeral");

        AwaitRow(balancer, 0, "app v2 v1 1 of 1");
        AssertEnds(0, "Kept app v1", Anna(balancer, "rollback", "app"));
        Assert.Equal(("v2 v1", ""), (Runs("web2"), Runs("lb")));
    }

    [Fact]
    public void The_list_fails_while_no_live_node_has_the_files()
    {
        Machine web = Server("web", Web);
        Machine runner = Server("runner", "-ephemeral");
        Ship(web, "v1");

        ShutDown(web, runner);

        AwaitMatch(runner, 1, "new nodes cannot get app: no live node has its files", "kept");
    }

    [Fact]
    public void A_server_that_returns_runs_no_version_that_was_replaced_or_withdrawn()
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Server("web2", Web);
        Ship(web1, "v1");
        ShutDown(web2, web1);
        Ship(web1, "v2");
        Ship(web1, "v3");
        Write("fail-web1-trial", "");
        AssertEnds(1, "web2 is down", Try(web1, "trial"));
        AssertEnds(0, "Kept app v3.*Down: web2", Anna(web1, "rollback", "app"));

        Boot(web2);

        AwaitRow(web1, 0, "app v3 v2 2 of 2");
        Assert.Equal("v1 v3", Runs("web2"));
    }

    [Fact]
    public void A_server_whose_clock_is_far_behind_runs_the_kept_version()
    {
        // The file kept with app v1, for role=web. This key has signed it by a clock that was fifty years ahead.
        const string Key = "cTZAb0HChUS1urGAEski1saKH1ST7qIPCQoWJtJ1u3E=";
        const string Table =
            "AQKoAWFwcADCxRWQZur9C4BRAXE2sDRIEK2/A3QTQL53DDTq78dFvMtfkhX7hwYWhinQGsySrxNKFUcEJ9ng2QxJQh68vnAjknRZc+fReh4R"
            + "h0SvBgDBAAUAa2VlcA5yMzM3NTQwNzkyODYyMwUAa2VwdCJefEFRQUFyNnIycjU1aUFxLXE5cS1lWWdNeU5TVUFBbll4BABydW4FdDM2MDAE"
            + "cm9sZQVed2ViJA5lY2hvIGluc3RhbGxlZKgBYXBwAMIb3Y5m6v0LgFEBcTbcf6bWjyPRk5tOqv3DiIFvXPguPYHlKqalOLRS/oyHjGcSh98W"
            + "gMU7LVIjphryHCn3XCWTWdB5KA5t+NOYY/cEAMEABQBrZWVwDmEzMzc1NDA3OTI4NjIzBQBrZXB0Il58QVFBQXI2cjJyNTVpQUstcTlxLWVZ"
            + "Z015TlNVQUFuWXgEAHJ1bgV0MzYwMARyb2xlBV53ZWIkDmVjaG8gaW5zdGFsbGVkA2FwcK+q9q+eYgDU7qiYw54CAnYxJlCRtw==";
        Machine ops = Server("ops", $"-signer=cleo:{Key}");
        ops.Kill();
        File.WriteAllBytes(PathOf("ops/events/kept"), Convert.FromBase64String(Table));
        Boot(ops);

        Server("web", Web);

        AwaitMatch(ops, 0, @"\nv1 kept cleo \S+ 1 of 1\n", "kept", "app");
    }

    [Fact]
    public void A_later_version_from_another_cluster_is_refused_although_its_signer_is_listed()
    {
        Machine web = Server("web", Web);
        Ship(web, "release");
        Machine test = Keep(new Machine("test", PathOf("test"), NextAddress()));
        Machine.Succeed(test.Init($"-signer=anna:{AnnasKey}", Web));
        Ship(test.Start(), "experiment");

        // Somebody moves the machine by hand.
        test.Run("keys", $"-install={web.Keys[0]}");
        test.Run("keys", $"-use={web.Keys[0]}");
        test.Run("join", web.Gossip);

        web.Process.WaitForOutput("Refusing the kept event 'app': it was kept in another cluster");
        Assert.Equal("release", (string?)JsonNode.Parse(web.Cli("kept", "-format=json").Output)!["kept"]![0]!["version"]);
        Assert.Equal("release", Runs("web"));
    }
}

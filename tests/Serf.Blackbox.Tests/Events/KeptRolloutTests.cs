using System;
using System.Collections.Generic;
using System.IO;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary><c>serf event -keep</c> and <c>serf kept</c>: who runs which version, and when.</summary>
public sealed class KeptRolloutTests : KeptCluster
{
    [Fact]
    public void New_nodes_run_only_the_latest_version_while_all_machines_are_replaced()
    {
        Agent web = Web("web1", null);
        RollOut(web, "v1");
        RollOut(web, "v2");
        foreach (string name in (string[])["web2", "web3"])
        {
            Agent next = Web(name, web);
            AwaitTag(next, "v2");
            Assert.Equal("v2", Runs(next));
            End(web, Signal.Kill);
            web = next;
        }
    }

    [Fact]
    public void A_short_lived_node_that_has_gone_after_its_batch_need_not_confirm_the_record()
    {
        string hold = Write("hold", "");
        Agent web = Node(
            "web", null, "-tag=role=web", $"-event-handler=user:deploy=while [ -e {hold} ]; do sleep 0.05; done");
        Agent runner = Web("auto", web, "-ephemeral");
        SerfProcess rollout = Keep(new SerfProcess(
            Binaries.Ours, ["event", $"-rpc-addr={web.Rpc}", "-keep", "-batch=1", Webs, "deploy", "v1"]));
        Eventually.True(
            "the second batch begins",
            Patience,
            () => (rollout.Output + rollout.Error).Contains("Batch 2 of 2: web", StringComparison.Ordinal));

        runner.Run("leave");
        AwaitStatus(web, runner, "left");
        File.Delete(hold);

        Assert.True(rollout.WaitForExit(Patience) == 0, rollout.Describe());
    }

    [Fact]
    public void A_node_that_returns_runs_only_the_last_version()
    {
        Agent web1 = Web("web1", null);
        Agent web2 = Web("web2", web1);
        RollOut(web1, "v1");
        End(web2, Signal.Kill);
        AwaitStatus(web1, web2, "failed");
        RollOut(web1, "v2");
        AssertEnds(0, "Kept deploy v3.* Down: web2", Roll(web1, "v3"));
        AwaitRow(web1, 0, "deploy v3 v2 1 of 2; web2: down (v1)");

        web2 = Return("web2", web1);

        AwaitRow(web1, 0, "deploy v3 v2 2 of 2");
        Assert.Equal("v1 v3", Runs(web2));
    }

    [Fact]
    public void With_a_batch_it_does_not_start_while_more_nodes_are_down_unless_they_are_not_expected()
    {
        Agent web1 = Web("web1", null);
        Agent[] others = [Web("web2", web1), Web("web3", web1)];
        Array.ForEach(others, web => End(web, Signal.Kill));
        Array.ForEach(others, web => AwaitStatus(web1, web, "failed"));

        AssertEnds(1, "2 of 3 nodes are down, more than one batch: web2, web3", Roll(web1, "v1", "-batch=1"));
        RollOut(web1, "v2", "-batch=2");
        RollOut(web1, "v3", "-batch=1", "-expect=alive");
        RollOut(web1, "v4");
        AssertEnds(0, "Kept deploy v3.*Down: web2, web3", web1.Cli("rollback", "-batch=1", "deploy"));

        Assert.Equal("v2 v3 v4 v3", Runs(web1));
    }

    [Fact]
    public void With_restart_it_waits_for_the_next_agent_unless_the_node_has_the_version()
    {
        Agent ci = Node("ci", null);
        Agent web = Web("web", ci);
        string[] words = ["event", $"-rpc-addr={ci.Rpc}", "-keep", "-batch=1", "-restart", Webs, "deploy", "v1"];
        SerfProcess rollout = Keep(new SerfProcess(Binaries.Ours, words));
        Eventually.True(
            "it waits", Patience, () => rollout.Error.Contains("for web to restart", StringComparison.Ordinal));

        End(web, Signal.Kill);
        Assert.DoesNotContain("Kept deploy", rollout.Output + rollout.Error, StringComparison.Ordinal);
        web = Return("web", ci);

        Assert.True(rollout.WaitForExit(Patience) == 0, rollout.Describe());
        AssertEnds(0, "agent\nweb: already has this version\n1 of 1 nodes", CliResult.Of(Binaries.Ours, words));
        AwaitTag(web, "v1");
        Assert.Single(Recorded("runs"));
    }

    [Fact]
    public void A_repeat_does_not_count_a_node_that_has_the_version_and_has_never_restarted()
    {
        Agent ci = Node("ci", null);
        Agent web = Web("web", ci);
        string[] flags = ["-batch=1", "-restart", "-check-timeout=1s"];

        AssertEnds(1, "web: failed: has not restarted", Roll(ci, "v1", flags));
        AssertEnds(1, "web: failed: has not restarted", Roll(ci, "v1", flags));

        Assert.Equal("v1 v1", Runs(web));
    }

    [Fact]
    public void The_serial_of_a_fast_clock_blocks_no_later_rollout()
    {
        Agent web1 = Web("web1", null);
        Agent web2 = Web("web2", web1);
        RollOut(web1, "v1");

        // The batch of a client whose clock is a year ahead, and which has then died.
        long serial = DateTimeOffset.UtcNow.AddYears(1).ToUnixTimeMilliseconds();
        using RpcConnection connection = web1.Connect();
        Dictionary<string, object?> filters = new() { ["role"] = "^web$", ["\0keep"] = $"b{serial}" };
        RpcReply sent = connection.Call(
            "publish-to",
            new() { ["Name"] = "deploy", ["Payload"] = "v2"u8.ToArray(), ["FilterTags"] = filters },
            hasReplyBody: true);
        Assert.Equal("", sent.Error);
        AwaitTag(web1, "v2");
        AwaitTag(web2, "v2");

        RollOut(web2, "v3");

        AwaitTag(Web("web3", web1), "v3");
        AwaitRow(web1, 0, "deploy v3 v1 3 of 3");
    }

    [Fact]
    public void A_node_runs_it_when_it_gains_the_tag_or_the_handler()
    {
        Agent web = Web("web", null);
        Agent untagged = Node("untagged", web, Handler());
        Agent bare = Node("bare", web, "-tag=role=web", $"-config-file={Write("bare.json", "{}")}");
        RollOut(web, "v1");
        RollOut(web, "v2");
        Assert.Equal(("", null, null), (Runs(untagged), TagOf(untagged), TagOf(bare)));

        untagged.Run("tags", "-set", "role=web");
        Write("bare.json", $$"""{"event_handlers": ["user:deploy=sh {{PathOf("deploy.sh")}}"]}""");
        bare.Run("reload");

        AwaitRow(web, 0, "deploy v2 v1 3 of 3");
        Assert.Equal(("v2", "v2"), (Runs(untagged), Runs(bare)));
    }

    [Fact]
    public void A_failed_rollout_is_not_kept_and_a_repeat_resumes_it()
    {
        Agent web1 = Web("web1", null);
        Agent web2 = Web("web2", web1);
        Agent web3 = Web("web3", web1);
        RollOut(web1, "v1");
        string fault = Write("fail-web2-v2", "");

        AssertEnds(1, "This version is not kept", Roll(web1, "v2", "-batch=1"));

        AssertEnds(1, "deploy has not finished", AwaitRow(web1, 1, "deploy v1 - 1 of 3; web1: v2; web2: failed"));
        Assert.Equal((null, "deploy"), (TagOf(web2), TagOf(web2, "kept-failed")));
        Agent web4 = Web("web4", web1);
        AwaitTag(web4, "v1");

        File.Delete(fault);
        RollOut(web1, "v2", "-batch=1");
        RollOut(web1, "v2");

        AwaitRow(web1, 0, "deploy v2 v1 4 of 4");
        Assert.Equal(("v1 v2", "v1 v2 v2", "v1 v2", "v1 v2"), (Runs(web1), Runs(web2), Runs(web3), Runs(web4)));
        Assert.Null(TagOf(web2, "kept-failed"));
    }

    [Fact]
    public void A_node_that_joins_during_a_rollout_gets_the_old_version_and_then_the_new()
    {
        Agent web1 = Web("web1", null);
        RollOut(web1, "v1");
        string hold = Write("hold-v2", "");
        SerfProcess rollout = Keep(new SerfProcess(
            Binaries.Ours,
            ["event", $"-rpc-addr={web1.Rpc}", "-keep", Webs, $"-file={Write("v2.tar", "v2")}", "deploy", "v2"]));
        AwaitTag(web1, null);

        Agent web2 = Web("web2", web1);
        AwaitTag(web2, "v1");
        File.Delete(hold);

        Assert.Equal(0, rollout.WaitForExit(Patience));
        AwaitRow(web1, 0, "deploy v2 v1 2 of 2");
        Assert.Equal("v1 v2", Runs(web2));
    }

    [Fact]
    public void A_rollback_undoes_an_unfinished_rollout_and_then_the_kept_one_through_an_agent_without_the_files()
    {
        Agent web1 = Web("web1", null);
        Agent web2 = Web("web2", web1);
        RollOut(web1, "v1");
        AssertEnds(1, "no earlier version of 'deploy' is kept", web1.Cli("rollback", "deploy"));
        RollOut(web1, "v2");
        Write("fail-web1-v3", "");
        AssertEnds(1, "not kept", Roll(web1, "v3", "-batch=1"));

        AssertEnds(0, "Rolling deploy back to v2", web1.Cli("rollback", "deploy"));

        Agent ci = Node("ci", web1, "-ephemeral");
        AwaitRow(ci, 0, "deploy v2 v1 2 of 2");
        Assert.Empty(Stored("ci"));
        AssertEnds(0, "already rolled back to v2", ci.Cli("rollback", "deploy"));
        AssertEnds(0, "Rolling deploy back to v1", ci.Cli("rollback", "-batch=1", "deploy", "v1"));

        AwaitRow(ci, 0, "deploy v1 v2 2 of 2");
        Agent web3 = Web("web3", ci);
        AwaitTag(web3, "v1");
        Assert.Equal(("v1 v2 v3 v2 v1", "v1 v2 v1", "v1"), (Runs(web1), Runs(web2), Runs(web3)));
    }

    [Fact]
    public void A_deletion_removes_the_tag_and_frees_the_name_for_other_filters()
    {
        Agent web1 = Web("web1", null);
        RollOut(web1, "v1");
        Agent db = Node("db", web1, "-tag=role=db", Handler());
        AssertEnds(1, "selects none of those nodes", web1.Cli("event", "-keep", "-tag=role=db", "deploy", "v2"));

        AssertEnds(0, "deploy is no longer kept", web1.Cli("kept", "-delete", "deploy"));

        AwaitTag(web1, null);
        Assert.Equal(new CliResult("", "", 0), web1.Cli("kept"));
        AssertEnds(1, "'deploy' is not kept", web1.Cli("rollback", "deploy"));
        Agent web2 = Web("web2", web1);
        web1.Run("event", "-keep", $"-file={Write("v2.tar", "v2")}", "deploy", "v2");
        Assert.Equal(("v1 v2", "v2", "v2"), (Runs(web1), Runs(web2), Runs(db)));
    }

    [Fact]
    public void The_tag_and_the_record_survive_a_restart_without_a_run()
    {
        Agent web = Web("web", null);
        RollOut(web, "v1");
        End(web, Signal.Kill);

        web = Return("web", null);

        AwaitRow(web, 0, "deploy v1 - 1 of 1");
        RollOut(web, "v1");
        Assert.Equal(("v1", "v1"), (TagOf(web), Runs(web)));
    }

    [Fact]
    public void A_canary_changes_the_tag_is_not_kept_and_shows_in_JSON_and_over_HTTP()
    {
        Agent web1 = Web("web1", null);
        RollOut(web1, "v1");
        AssertEnds(0, "web1: ok", Deploy(web1, "-node=web1", Archive("v2.tar", 10), "deploy", "v2"));
        Web("web2", web1);
        AwaitRow(web1, 1, "deploy v1 - 1 of 2; web1: v2");

        JsonNode listed = JsonNode.Parse(web1.Cli("kept", "-format=json").Output)!;
        string expected = JsonNode.Parse($$"""
            {"kept": [{
                "name": "deploy", "version": "v1", "before": "", "target": "role=^web$", "unfinished": false,
                "uniform": false, "deploy": false, "lacks_files": false, "healthy": false, "signer": "", "warning": "",
                "nodes": [
                    {"name": "web1", "state": "differs", "version": "v2"},
                    {"name": "web2", "state": "current", "version": "v1"}],
                "versions": [{
                    "version": "v1", "state": "kept", "signer": "", "signed": false,
                    "time": {{listed["kept"]![0]!["versions"]![0]!["time"]}}, "node_count": 1, "rollback": false}]}]}
            """)!.ToJsonString();
        using HttpPort port = new(web1.Address);
        Assert.Equal(expected, listed.ToJsonString());
        Assert.Equal(expected, JsonNode.Parse(port.Get("/v1/kept").Body)!.ToJsonString());
        Assert.Equal(400, port.Get("/v1/kept?unknown=1").Status);
        AssertEnds(0, "Rolling deploy back to v1", web1.Cli("rollback", "deploy"));
        Assert.Equal("v1 v2 v1", Runs(web1));
    }

    [Fact]
    public void A_rollback_after_a_failed_canary_restores_the_kept_version_and_a_failure_everywhere_is_not_kept()
    {
        Agent web1 = Web("web1", null);
        RollOut(web1, "v1");
        RollOut(web1, "v2");
        Write("fail-web1-v3", "");
        AssertEnds(1, "web1: failed", Deploy(web1, "-node=web1", Archive("v3.tar", 10), "deploy", "v3"));

        AssertEnds(0, "Rolling deploy back to v2", web1.Cli("rollback", "deploy"));
        AssertEnds(1, "no node has succeeded", Roll(web1, "v3", "-expect=0"));
        Assert.Equal("v1 v2 v3 v2 v3", Runs(web1));
    }

    [Fact]
    public void The_record_does_not_undo_a_later_event_on_a_node_that_returns()
    {
        Agent web1 = Web("web1", null);
        Agent web2 = Web("web2", web1);
        RollOut(web1, "v1");
        End(web2, Signal.Kill);
        AwaitStatus(web1, web2, "failed");
        RollOut(web1, "v2");
        AssertEnds(0, "web1: ok", Deploy(web1, "-expect=alive", Archive("fix.tar", 10), "deploy", "fix"));

        web2 = Return("web2", web1);
        AwaitTag(web2, "fix");

        // This run comes after any that the record has caused.
        RollOut(web1, "v3");
        Assert.EndsWith(" fix v3", Runs(web2), StringComparison.Ordinal);
    }

    [Fact]
    public void A_handler_takes_other_events_while_its_node_waits_for_the_files_of_a_kept_version()
    {
        string handler = Handler("user:deploy,user:other");
        Agent ops = Node("ops", null, "-ephemeral");
        Agent web1 = Node("web1", ops, "-tag=role=web", handler);
        RollOut(web1, "v1");
        End(web1, Signal.Kill);
        AwaitStatus(ops, web1, "failed");
        Agent web2 = Node("web2", ops, "-tag=role=web", handler);
        web2.Process.WaitForOutput("Fetching the files of the kept event deploy v1", Patience);

        AssertEnds(0, "1 of 1", web2.Cli("event", "-wait=30s", "-node=web2", "other", "x"));

        Return("web1", ops);
        AwaitTag(web2, "v1");
        Assert.Equal("x? v1", Runs(web2));
    }

    [Fact]
    public void A_new_node_whose_no_repeat_handler_fails_has_no_tag_and_waits_for_a_repeat()
    {
        Agent web1 = Web("web1", null);
        RollOut(web1, "v1");
        string fault = Write("fail-web2-v1", "");
        Agent web2 = Node("web2", web1, "-tag=role=web", Handler("user:deploy,no-repeat"));
        AwaitRow(web1, 1, "deploy v1 - 1 of 2; web2: failed");
        Assert.Null(TagOf(web2));
        File.Delete(fault);
        End(web2, Signal.Kill);
        web2 = Return("web2", web1);
        AwaitTag(web2, "deploy", "kept-failed");
        Assert.Equal("v1", Runs(web2));

        RollOut(web1, "v1");

        AwaitRow(web1, 0, "deploy v1 - 2 of 2");
        Assert.Equal(("v1", "v1 v1"), (Runs(web1), Runs(web2)));
    }

    [Fact]
    public void When_two_sides_meet_the_later_rollout_wins()
    {
        (Agent left, Agent right) = (Web("left", null), Web("right", null));
        RollOut(left, "v1");
        RollOut(right, "v2");

        left.Run("join", right.Gossip);

        Array.ForEach([left, right], agent => AwaitRow(agent, 0, "deploy v2 v1 2 of 2"));
        Assert.Equal(("v1 v2", "v2"), (Runs(left), Runs(right)));
    }
}

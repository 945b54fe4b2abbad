using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Results;

/// <summary>Events for some nodes only, batches, and how <c>event -wait</c> ends.</summary>
public sealed class RolloutTests : MixedTest
{
    // A handler outlives its killed agent, so it also ends when the test's directory is removed.
    private const string AwaitResume = "until [ -e resume ] || [ ! -e deploy.sh ]; do sleep 0.1; done";

    private readonly Dictionary<string, string> _addresses = [];

    public RolloutTests() => Write("deploy.sh", $"""
        cd '{Folder}'
        echo "begin $SERF_SELF_NAME $SERF_USER_EVENT$SERF_QUERY_NAME $(cat)" >> runs
        echo "end $SERF_SELF_NAME" >> runs
        [ ! -e "broken-$SERF_SELF_NAME" ] || exit 3
        """);

    [Theory]
    [InlineData("event")]
    [InlineData("query")]
    public void A_failing_node_stops_the_batches_and_the_printed_command_finishes_them(string command)
    {
        Agent db = Nodes("web1", "web2", "web3", "web4", "web5")[0];
        Write("broken-web3", "");

        CliResult result = db.Cli(command, "-tag", "role=web", "-batch=40%", "deploy", "it's v4");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("web3: failed: exit status 3", result.Output, StringComparison.Ordinal);
        Assert.Contains("3 of 4 nodes succeeded, 1 not begun\n", result.Error, StringComparison.Ordinal);
        Assert.Equal(["web1", "web2", "web3", "web4"], Begun().Order());
        Assert.Equal(["web1", "web1", "web2", "web2"], Recorded("runs").Take(4).Select(line => line.Split(' ')[1]).Order());

        File.Delete(PathOf("broken-web3"));
        string printed = result.Error.Split("\n  serf ")[1];
        Assert.Equal(0, CliResult.Of("sh", "-c", $"SERF_RPC_ADDR={db.Rpc} {Binaries.Ours} {printed}").ExitCode);
        Assert.Equal(["web3", "web5"], Begun().Skip(4).Order());
        Assert.Contains("begin web5 deploy it's v4", Recorded("runs"));
    }

    [Fact]
    public void Allowed_failures_do_not_stop_the_batches()
    {
        Agent db = Nodes("web1", "web2")[0];
        Write("broken-web1", "");

        CliResult result = db.Cli("event", "-tag=role=web", "-batch=1", "-failures=1", "deploy");

        Assert.Equal(1, result.ExitCode);
        Assert.Equal(["web1", "web2"], Begun());
        Assert.Equal(0, db.Cli("event", "-tag=role=web", "-batch=1", "-expect=50%", "deploy").ExitCode);
    }

    [Theory]
    [InlineData("-node=web3", 1)]
    [InlineData("-node=db", 0)]
    public void A_newer_event_for_one_of_its_nodes_stops_a_rollout(string target, int exitCode)
    {
        Agent[] agents = Nodes("web1", "web2", "web3");
        SerfProcess rollout = PausedRollout(agents[0]);
        agents[0].Run("event", "-coalesce=false", target, "deploy", "rollback");
        AwaitRecorded("runs", 4);

        Write("resume", "");

        Assert.Equal(exitCode, rollout.WaitForExit(Patience));
        Assert.Equal(exitCode == 1, rollout.Error.Contains("stopped by a newer 'deploy' event from db", StringComparison.Ordinal));
        Assert.Equal(exitCode == 0, Begun().Contains("web2"));
        Assert.DoesNotContain("-after=", rollout.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, "-node=web3", "-batch=1")]
    [InlineData(0, "-node=db", "-batch=1")]
    [InlineData(0, "-node=web3")]
    public void Only_a_newer_rollout_for_one_of_its_nodes_stops_the_rollout_of_a_query(int exitCode, params string[] flags)
    {
        Agent[] agents = Nodes("web1", "web2", "web3");
        File.AppendAllText(PathOf("deploy.sh"), $"\n[ $SERF_SELF_NAME != web1 ] || {AwaitResume}\n");
        SerfProcess rollout = Keep(
            new SerfProcess(Binaries.Ours, ["query", $"-rpc-addr={agents[0].Rpc}", "-tag=role=web", "-batch=1", "deploy"]));
        AwaitRecorded("runs", 2);
        agents[2].Run(["query", .. flags, "deploy", "rollback"]);

        Write("resume", "");

        Assert.Equal(exitCode, rollout.WaitForExit(Patience));
        Assert.Equal(exitCode == 1, rollout.Error.Contains("stopped by a newer 'deploy' rollout from web2", StringComparison.Ordinal));
        Assert.Equal(exitCode == 0, Begun().Contains("web2"));
        Assert.DoesNotContain("-after=", rollout.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Signal.Terminate, false)]
    [InlineData(Signal.Hangup, false)]
    [InlineData(Signal.User1, false)]
    [InlineData(Signal.Kill, true)]
    public void Every_end_prints_the_summary_and_the_command_to_resume(Signal signal, bool isForAgent)
    {
        Agent db = Nodes("web1", "web2")[0];
        SerfProcess rollout = PausedRollout(db);

        (isForAgent ? db.Process : rollout).Send(signal);

        Assert.Equal(1, rollout.WaitForExit(Patience));
        Assert.Contains("0 of 1 nodes succeeded, 1 not begun\n", rollout.Error, StringComparison.Ordinal);
        Assert.Contains("-after=web1 -also=web1 deploy\n", rollout.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_that_still_runs_keeps_its_place_and_a_share_counts_only_nodes_with_a_handler()
    {
        Agent db = Nodes("web1", "web2")[0];
        Start("idle", $"-join={db.Gossip}");
        db.AwaitStatuses("db=alive idle=alive web1=alive web2=alive", Patience);
        File.AppendAllText(PathOf("deploy.sh"), $"\n{AwaitResume}\n");

        CliResult result = db.Cli("event", "-batch=50%", "-failures=100%", "-wait=1s", "deploy");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("while these may still run: db\n", result.Error, StringComparison.Ordinal);
        Assert.Equal("db", AwaitRecorded("runs", 2)[0].Split(' ')[1]);
        Assert.Equal(["db"], Begun());
    }

    [Fact]
    public void A_new_agent_counts_the_selected_nodes_that_crashed_before_its_start()
    {
        Agent[] agents = Nodes(hasStore: true, "web1", "web2", "web3", "log");
        Array.ForEach(agents[2..], agent => agent.Process.Send(Signal.Kill));
        Array.ForEach(agents[..2], agent => agent.AwaitStatuses("db=alive log=failed web1=alive web2=failed web3=failed", Patience));
        Agent runner = Node("ci", agents[0], hasStore: false);

        CliResult refused = runner.Cli("event", "-tag=role=web", "-batch=1", "deploy", "v1");
        CliResult waited = runner.Cli("event", "-tag=role=web", "-wait", "-coalesce=false", "deploy", "v2");
        CliResult allowed = runner.Cli("event", "-tag=role=web", "-batch=1", "-expect=alive", "deploy", "v3");

        Assert.Equal((1, 1, 0), (refused.ExitCode, waited.ExitCode, allowed.ExitCode));
        Assert.Contains("2 of 3 nodes are down, more than one batch: web2, web3.", refused.Output, StringComparison.Ordinal);
        Assert.EndsWith("\nweb2: down\nweb3: down\n1 of 3 nodes succeeded\n", waited.Output, StringComparison.Ordinal);
        Node("web3", agents[0], hasStore: true);
        Assert.Equal(
            ["begin web3 deploy v2", "begin web3 deploy v3"],
            AwaitRecorded("runs", 8).Where(line => line.StartsWith("begin web3", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_retry_counts_the_nodes_that_failed_whatever_has_changed_since()
    {
        Agent[] agents = Nodes(hasStore: true, "web1", "web2", "web3");
        Write("broken-web2", "");
        Write("broken-web3", "");
        string id = agents[0].Cli("event", "-wait", "-coalesce=false", "-tag=role=web", "deploy").Output.Split('\n', ' ')[1];
        File.Delete(PathOf("broken-web2"));
        File.Delete(PathOf("broken-web3"));
        agents[2].Run("tags", "-set=role=drained");
        agents[3].Run("leave");
        Node("web4", agents[0], hasStore: true);
        agents[0].AwaitStatuses("db=alive web1=alive web2=alive web3=left web4=alive", Patience);

        CliResult first = agents[0].Cli("event", $"-retry={id}");
        Node("web3", agents[0], hasStore: true);
        agents[0].AwaitStatuses("db=alive web1=alive web2=alive web3=alive web4=alive", Patience);
        CliResult second = agents[0].Cli("event", $"-retry={id}");

        Assert.Matches(@"^Event \S+\nweb2: ok .*\nweb3: down, cannot retry now\n2 of 3 nodes succeeded\n$", first.Output);
        Assert.Equal((1, 0), (first.ExitCode, second.ExitCode));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public void A_retry_counts_a_node_that_was_down_and_returns_with_other_tags(bool hasStore, bool isAskerNew)
    {
        Agent[] agents = Nodes(hasStore, "web1", "web2", "web3", "log");
        agents[3].Run("leave");
        agents[2].Process.Send(Signal.Kill);
        agents[4].Process.Send(Signal.Kill);
        Array.ForEach(agents[..2], agent => agent.AwaitStatuses("db=alive log=failed web1=alive web2=failed web3=left", Patience));
        Agent asker = isAskerNew ? Node("ci", agents[0], hasStore) : agents[0];
        string id = asker.Cli("event", "-wait", "-coalesce=false", "-tag=role=web", "deploy").Output.Split('\n', ' ')[1];
        Agent[] back = [.. agents[2..].Select(agent => Node(agent.Name, agents[0], hasStore, role: "cache"))];
        asker.AwaitStatuses((isAskerNew ? "ci=alive " : "") + "db=alive log=alive web1=alive web2=alive web3=alive", Patience);
        Eventually.True(
            "they have the event",
            Patience,
            () => back.All(agent => agent.Run("history").Contains(id, StringComparison.Ordinal)));

        CliResult retry = asker.Cli("event", $"-retry={id}");

        Assert.Equal(
            (1, $"Event {id}\nweb2: no handler has run for it\n1 of 2 nodes succeeded\n"), (retry.ExitCode, retry.Output));
    }

    [Fact]
    public void A_node_that_has_forgotten_its_failure_cannot_call_the_retry_a_success()
    {
        Agent good = Start("good", "-event-handler=user:deploy=true");
        string address = NextAddress();
        Agent Life() => Keep(new Agent(Binaries.Ours, "bad", address, ["-event-store=off", "-event-handler=user:deploy=false", $"-join={good.Gossip}"])).Started();
        Agent bad = Life();
        good.AwaitStatuses("bad=alive good=alive", Patience);
        string id = good.Cli("event", "-wait", "-coalesce=false", "deploy").Output.Split('\n', ' ')[1];
        bad.Run("leave");
        bad.Process.WaitForExit();
        bad = Life();
        good.AwaitStatuses("bad=alive good=alive", Patience);

        Assert.All([good, bad], agent => Assert.EndsWith(
            "bad: does not know the event\n1 of 2 nodes succeeded\n", agent.Cli("event", $"-retry={id}").Output, StringComparison.Ordinal));
    }

    [Fact]
    public void A_new_agent_knows_the_nodes_that_left_before_its_start()
    {
        Agent[] agents = Nodes(hasStore: true, "web1", "web2");
        Write("broken-web2", "");
        string id = agents[0].Cli("event", "-wait", "-coalesce=false", "-tag=role=web", "deploy", "v1").Output.Split('\n', ' ')[1];
        agents[2].Run("leave");
        Array.ForEach(agents[..2], agent => agent.AwaitStatuses("db=alive web1=alive web2=left", Patience));
        Agent runner = Node("ci", agents[0], hasStore: true);

        CliResult retry = runner.Cli("event", $"-retry={id}");
        CliResult rollout = runner.Cli("event", "-tag=role=web", "-batch=1", "deploy", "v2");

        Assert.Equal((1, 0), (retry.ExitCode, rollout.ExitCode));
        Assert.Contains("\nweb2: down, cannot retry now\n", retry.Output, StringComparison.Ordinal);
        Assert.Contains("web2: down\n", runner.Run("history", $"-id={id}"), StringComparison.Ordinal);
        Node("web2", agents[0], hasStore: true);
        Assert.Contains("begin web2 deploy v2", AwaitRecorded("runs", 8));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_older_event_that_waits_to_be_coalesced_runs_before_a_batch(bool hasStore)
    {
        Agent db = Nodes(hasStore)[0];

        db.Run("event", "deploy", "old");
        db.Run("event", "-batch=1", "deploy", "new");

        Assert.Equal(["begin db deploy old", "end db", "begin db deploy new", "end db"], Recorded("runs"));
    }

    [Fact]
    public void The_wait_for_a_job_does_not_count_a_node_that_owes_an_ordinary_handler()
    {
        string[] Flags(string name) => [$"-event-store={PathOf(name)}", "-event-handler=one:deploy=true", "-event-handler=user:deploy=cat"];
        Agent first = Start("first", Flags("first"));
        Agent second = Start("second", [.. Flags("second"), $"-join={first.Gossip}"]);
        first.AwaitStatuses("first=alive second=alive", Patience);
        Assert.Equal(0, first.Cli("event", "-wait", "deploy", "v1").ExitCode);
        second.Process.Send(Signal.Kill);
        first.AwaitStatuses("first=alive second=failed", Patience);

        CliResult result = first.Cli("event", "-wait", "deploy", "v2");

        Assert.Equal(0, result.ExitCode);
        Assert.EndsWith("1 of 1 nodes succeeded\n", result.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("good", 0)]
    [InlineData("bad", 1)]
    public void A_coalesced_event_has_the_result_of_the_event_that_replaced_it(string payload, int exitCode)
    {
        // An event waits a second for a newer one, unless a client waits for it and its name was quiet.
        Eventually.InTime(TimeSpan.FromSeconds(0.9), watch =>
        {
            Agent agent = Start("n0", "-event-handler=user:deploy=[ $(cat) = good ]");
            using RpcConnection client = agent.Connect();
            watch.Start();
            client.Call("event", new() { ["Name"] = "deploy", ["Payload"] = "earlier", ["Coalesce"] = true });
            SerfProcess first = Keep(new SerfProcess(Binaries.Ours, ["event", $"-rpc-addr={agent.Rpc}", "-wait", "deploy", "first"]));
            first.WaitForOutput("Event ", Patience);

            client.Call("event", new() { ["Name"] = "deploy", ["Payload"] = payload, ["Coalesce"] = true });
            watch.Stop();

            Assert.Equal(exitCode, first.WaitForExit(Patience));
            Assert.Contains("n0: merged into the newer event ", first.Output, StringComparison.Ordinal);
        });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_the_selected_nodes_run_an_event_also_after_an_absence(bool hasStore)
    {
        Agent[] agents = Nodes(hasStore, "web1", "web2", "log");
        foreach (Agent gone in agents[2..])
        {
            gone.Process.Send(Signal.Terminate);
        }

        agents[0].AwaitStatuses("db=alive log=failed web1=alive web2=failed", Patience);

        CliResult all = agents[0].Cli("event", "-wait", "-coalesce=false", "-tag=role=web", "deploy");
        CliResult alive = agents[0].Cli("event", "-wait", "-coalesce=false", "-tag=role=web", "-expect=alive", "deploy");

        Assert.Equal((1, 0), (all.ExitCode, alive.ExitCode));
        Assert.Matches(@"^Event \S+\nweb1: ok .*\nweb2: down.*\n1 of 2 nodes succeeded\n$", all.Output);
        Assert.EndsWith("1 of 1 nodes succeeded\n", alive.Output, StringComparison.Ordinal);
        Assert.Contains("for role=^web$ (", agents[0].Run("history"), StringComparison.Ordinal);

        Node("web2", agents[0], hasStore);
        Node("log", agents[0], hasStore);
        agents[0].AwaitStatuses("db=alive log=alive web1=alive web2=alive", Patience);
        agents[0].Run("event", "-wait", "-coalesce=false", "-node=log", "-node=web2", "deploy");
        Assert.Equal(["log", "web1", "web1", "web2", "web2", "web2"], Begun().Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_that_has_left_runs_the_batches_that_it_missed(bool hasStore)
    {
        Agent[] agents = Nodes(hasStore, "web1", "web2", "web3");
        agents[2].Run("leave");
        agents[0].AwaitStatuses("db=alive web1=alive web2=left web3=alive", Patience);

        CliResult batches = agents[0].Cli("event", "-tag=role=web", "-batch=1", "deploy", "v1");
        CliResult named = agents[0].Cli("event", "-wait", "-coalesce=false", "-node=web2", "deploy", "v2");

        Assert.Equal((0, 1), (batches.ExitCode, named.ExitCode));
        Assert.Contains("\nweb2: down", batches.Output, StringComparison.Ordinal);
        Assert.Contains("on their return, all at once: web2\n", batches.Error, StringComparison.Ordinal);
        Assert.EndsWith("2 of 2 nodes succeeded\n", batches.Error, StringComparison.Ordinal);
        Assert.Matches(@"^Event \S+\nweb2: down.*\n0 of 1 nodes succeeded\n$", named.Output);

        Assert.Matches(@"will not receive the query: web2\n", agents[0].Cli("query", "-batch=1", "-node=db", "-node=web2", "other").Error);

        Node("web2", agents[0], hasStore);
        Assert.Equal(
            ["begin web2 deploy v1", "begin web2 deploy v2"],
            AwaitRecorded("runs", 8).Where(line => line.StartsWith("begin web2", StringComparison.Ordinal)));
    }

    [Fact]
    public void Waiting_names_the_selected_nodes_that_have_left()
    {
        Agent[] agents = Nodes("web1", "web2", "log");
        Array.ForEach(agents[2..], agent => agent.Run("leave"));
        agents[0].AwaitStatuses("db=alive log=left web1=alive web2=left", Patience);

        CliResult all = agents[0].Cli("event", "-wait", "-coalesce=false", "deploy");
        CliResult web = agents[0].Cli("event", "-wait", "-coalesce=false", "-tag=role=web", "deploy");

        Assert.Equal((0, "Hint: these members have left and are not counted: log, web2\n"), (all.ExitCode, all.Error));
        Assert.Equal((0, "Hint: these members have left and are not counted: web2\n"), (web.ExitCode, web.Error));
    }

    [Fact]
    public void A_member_that_is_removed_during_the_batches_is_skipped()
    {
        Agent[] agents = Nodes("web1", "web2", "web3", "web4");
        agents[3].Run("leave");
        agents[0].AwaitStatuses("db=alive web1=alive web2=alive web3=left web4=alive", Patience);

        SerfProcess rollout = PausedRollout(agents[0]);
        agents[0].Run("force-leave", "-prune", "web3");
        agents[0].AwaitStatuses("db=alive web1=alive web2=alive web4=alive", Patience);
        Write("resume", "");

        Assert.Equal(0, rollout.WaitForExit(Patience));
        Assert.Equal(["web1", "web2", "web4"], Begun());
    }

    [Fact]
    public void A_node_that_comes_back_during_the_batches_gets_its_own_batch_and_can_fail()
    {
        Agent[] agents = Nodes("web1", "web2", "web3", "web4");
        agents[3].Run("leave");
        agents[0].AwaitStatuses("db=alive web1=alive web2=alive web3=left web4=alive", Patience);
        Write("broken-web3", "");

        SerfProcess rollout = PausedRollout(agents[0]);
        Node("web3", agents[0], hasStore: false);
        agents[0].AwaitStatuses("db=alive web1=alive web2=alive web3=alive web4=alive", Patience);
        Write("resume", "");

        Assert.Equal(1, rollout.WaitForExit(Patience));
        Assert.Contains("Batch 3 of 4: web3\n", rollout.Error, StringComparison.Ordinal);
        Assert.Equal(["web1", "web2", "web3"], Begun());
    }

    [Fact]
    public void A_node_that_comes_back_with_another_role_skips_the_batch_that_it_missed()
    {
        Agent[] agents = Nodes(hasStore: true, "web1", "web2");
        agents[2].Run("leave");
        agents[0].AwaitStatuses("db=alive web1=alive web2=left", Patience);
        Assert.Equal(0, agents[0].Cli("event", "-tag=role=web", "-batch=1", "deploy", "v1").ExitCode);
        Assert.Contains("no live member", agents[0].Cli("event", "-node=web2", "-batch=1", "deploy", "v2").Output, StringComparison.Ordinal);

        Node("web2", agents[0], hasStore: true, role: "cache");
        agents[0].AwaitStatuses("db=alive web1=alive web2=alive", Patience);
        agents[0].Run("event", "-wait", "-coalesce=false", "-node=web2", "deploy", "v3");

        Assert.Equal(
            ["begin web1 deploy v1", "begin web2 deploy v3"],
            Recorded("runs").Where(line => line.StartsWith("begin", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(Signal.Interrupt)]
    [InlineData(Signal.Abort)]
    public void After_a_signal_the_printed_command_includes_a_node_that_has_not_reported(Signal signal)
    {
        Agent[] agents = Nodes("web1", "web2", "web3");
        SerfProcess rollout = PausedRollout(agents[0]);
        agents[2].Process.Send(Signal.Stop);
        Write("resume", "");
        Eventually.True(
            "the second batch begins", Patience, () => rollout.Output.Split("Event ").Length == 3, rollout.Describe);

        rollout.Send(signal);

        Assert.Equal(1, rollout.WaitForExit(Patience));
        Assert.Contains("-after=web2 -also=web2 deploy\n", rollout.Error, StringComparison.Ordinal);
        Assert.Contains("twice if you resume with them: web2\n", rollout.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_that_returns_during_its_batch_without_the_event_is_no_failure()
    {
        Agent[] agents = Nodes("web1", "web2");
        agents[2].Run("leave");
        agents[0].AwaitStatuses("db=alive web1=alive web2=left", Patience);

        SerfProcess rollout = PausedRollout(agents[0], "-wait=10s");
        Keep(new Agent(
            Binaries.Ours, "web2", _addresses["web2"], ["-tag=role=web", "-event-handler=user:deploy=true", $"-join={agents[0].Gossip}"])).Started();
        agents[0].AwaitStatuses("db=alive web1=alive web2=alive", Patience);
        Write("resume", "");

        Assert.Equal(0, rollout.WaitForExit(Patience));
    }

    [Fact]
    public void A_node_that_leaves_before_its_batch_stops_the_batches()
    {
        Agent[] agents = Nodes("web1", "web2", "web3");
        File.AppendAllText(PathOf("deploy.sh"), $"""

            '{Binaries.Ours}' leave -rpc-addr={agents[2].Rpc}
            until '{Binaries.Ours}' members -rpc-addr={agents[0].Rpc} -status=left | grep web2 || [ ! -e deploy.sh ]; do sleep 0.1; done
            """);

        CliResult result = agents[0].Cli("event", "-tag=role=web", "-batch=1", "-expect=alive", "deploy");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("count as failed, and go last: web2\n", result.Error, StringComparison.Ordinal);
        Assert.Contains("-after=web1 -also=web2 deploy\n", result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("for web2", agents[0].Run("history"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("no member is named 'wbe1'; did you mean 'web1'?", "-node=wbe1")]
    [InlineData("no member is named 'wbe1'; did you mean 'web1'?", "-node=wbe1", "-batch=1")]
    [InlineData("no member matches role=^cache$", "-tag=role=cache")]
    [InlineData("failed to compile", "-tag=role=(")]
    [InlineData("Invalid value for -batch", "-batch=0")]
    [InlineData("need -batch", "-failures=1")]
    public void A_wrong_selection_sends_nothing(string error, params string[] flags)
    {
        Agent db = Nodes("web1")[0];

        CliResult result = db.Cli(["event", .. flags, "deploy"]);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(error, result.Output + result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("deploy", db.Run("history"), StringComparison.Ordinal);
    }

    [Fact]
    public void An_event_for_some_nodes_is_refused_beside_an_original()
    {
        Require.Peer();
        Agent db = Nodes()[0];
        Agent peer = StartPeer("old", $"-join={db.Gossip}");
        db.AwaitStatuses("db=alive old=alive", Patience);

        CliResult result = db.Cli("event", "-node=db", "deploy");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("'old' does not show that version", result.Output, StringComparison.Ordinal);
        Assert.Equal(1, peer.CliOf(Binaries.Ours, "event", "-node=db", "deploy").ExitCode);
    }

    [Fact]
    public void An_event_without_any_handler_fails_and_names_a_similar_one()
    {
        Agent web = Nodes("web1")[1];
        Agent plain = Start("plain", "-event-store=off", $"-join={web.Gossip}");
        plain.AwaitStatuses("db=alive plain=alive web1=alive", Patience);

        CliResult result = plain.Cli("event", "-wait", "depoly");

        Assert.Equal((1, "Error: no node has a handler for 'depoly'; did you mean 'deploy'?\n"), (result.ExitCode, result.Error));
        Assert.Equal(0, plain.Cli("event", "-wait", "-expect=0", "depoly").ExitCode);
    }

    /// <summary>Starts a rollout whose first handler waits for the file "resume".</summary>
    private SerfProcess PausedRollout(Agent agent, params string[] flags)
    {
        File.AppendAllText(PathOf("deploy.sh"), $"\n{AwaitResume}\n");
        SerfProcess rollout = Keep(
            new SerfProcess(Binaries.Ours, ["event", $"-rpc-addr={agent.Rpc}", "-tag=role=web", "-batch=1", .. flags, "deploy"]));
        AwaitRecorded("runs", 2);
        return rollout;
    }

    private IEnumerable<string> Begun() =>
        Recorded("runs").Select(line => line.Split(' ')).Where(words => words[0] == "begin").Select(words => words[1]);

    private Agent[] Nodes(params string[] names) => Nodes(hasStore: false, names);

    private Agent[] Nodes(bool hasStore, params string[] names)
    {
        Agent first = Node("db", null, hasStore);
        Agent[] agents = [first, .. names.Select(name => Node(name, first, hasStore))];
        string statuses = string.Join(' ', agents.Select(agent => agent.Name).Order(StringComparer.Ordinal).Select(name => name + "=alive"));
        Array.ForEach(agents, agent => agent.AwaitStatuses(statuses, Patience));
        return agents;
    }

    private Agent Node(string name, Agent? joined, bool hasStore, string? role = null)
    {
        _addresses.TryAdd(name, NextAddress());
        return Keep(new Agent(
            Binaries.Ours,
            name,
            _addresses[name],
            [
                $"-tag=role={role ?? name.TrimEnd("0123456789".ToCharArray())}",
                $"-event-handler=user:deploy,query:deploy=sh {PathOf("deploy.sh")}",
                hasStore ? $"-event-store={PathOf(name + "-events")}" : "-event-store=off",
                .. hasStore ? (string[])[] : [$"-snapshot={PathOf(name + "-snapshot")}"],
                .. joined is null ? (string[])[] : [$"-join={joined.Gossip}"],
            ])).Started();
    }
}

using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Results;

/// <summary>The order of a rollout and its resume command, for events and for commands.</summary>
public sealed class RolloutOrderTests : CommandCluster
{
    public RolloutOrderTests() => Write("step.sh", $"""
        cd {Folder}
        echo $SERF_SELF_NAME >> runs
        while [ -e hold-$SERF_SELF_NAME ]; do sleep 0.05; done
        [ ! -e broken-$SERF_SELF_NAME ]
        """);

    public static TheoryData<string> Kinds => ["event", "run"];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void The_nodes_that_failed_go_first_until_they_have_succeeded(string kind)
    {
        Agent[] webs = Fleet(3);
        Write("broken-web3", "");
        AssertEnds(1, "2 of 3", Roll(webs[0], kind, "v2"));
        File.Delete(PathOf("broken-web3"));
        AssertEnds(0, "3 of 3", RunAsAnna(webs[0], "true"));
        AssertEnds(1, "0 of 1", RunAsAnna(webs[0], "-node=web2", "false"));
        const string Order = "Batch 1 of 3: web3\nBatch 2 of 3: web1\nBatch 3 of 3: web2\n";

        // The new agent has no history, and the restarted one has nothing in memory.
        Agent ci = Node("ci", webs[0]);
        AssertEnds(0, Order, Roll(ci, kind, "v1", "-dry-run"));
        Restart(webs, 2);
        Restart(webs, 1);
        AssertEnds(0, Order, Roll(webs[1], kind, "v1", "-dry-run"));
        AssertEnds(0, "go first, .*: web3\n", Roll(webs[1], kind, "v1"));
        AssertEnds(0, "3 of 3", Roll(ci, kind, "v3"));

        Assert.Equal("1 2 3 3 1 2 1 2 3", Runs());
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void The_resume_command_leaves_out_a_node_that_went_first(string kind)
    {
        Agent[] webs = Fleet(3);
        Write("broken-web3", "");
        AssertEnds(1, "2 of 3", Roll(webs[0], kind, "v2"));
        File.Move(PathOf("broken-web3"), PathOf("broken-web1"));

        CliResult stopped = Roll(webs[0], kind, "v1");
        File.Delete(PathOf("broken-web1"));

        AssertEnds(1, "-after=web1 -also=web1 -skip=web3 ", stopped);
        AssertEnds(0, "2 of 2", Resume(webs[0], stopped));
        Assert.Equal("1 2 3 3 1 1 2", Runs());
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Changed_files_are_refused_once_a_node_has_the_old_ones(string kind)
    {
        Agent[] webs = Fleet(2);
        Write("broken-web1", "");
        CliResult first = Roll(webs[0], kind, "v1", Archive(size: 10));
        File.Move(PathOf("broken-web1"), PathOf("broken-web2"));
        Archive(size: 11);
        CliResult second = Resume(webs[0], first);
        File.Delete(PathOf("broken-web2"));
        Archive(size: 12);

        CliResult refused = Resume(webs[0], second);

        AssertEnds(1, "have changed since the rollout began on web1. Nothing was sent", refused);
        Assert.Equal("1 1 2", Runs());
        AssertEnds(0, "2 of 2", Resume(webs[0], refused));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_rollout_is_not_resumed_after_its_rollback(string kind)
    {
        Agent[] webs = Fleet(2);
        Write("broken-web2", "");
        CliResult stopped = Roll(webs[0], kind, "v2");
        File.Delete(PathOf("broken-web2"));
        AssertEnds(0, "2 of 2", Roll(webs[0], kind, "v1"));

        AssertEnds(1, "something newer has run since on web1, web2. Nothing was sent", Resume(webs[0], stopped));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_rollback_on_a_node_of_an_earlier_part_stops_the_resumed_rollout(string kind)
    {
        Agent[] webs = Fleet(2);
        CliResult stopped = StoppedOn("web2", webs[0], kind);
        Write("hold-web2", "");
        SerfProcess resumed = Keep(new SerfProcess("sh", ["-c", LineOf(webs[0], stopped)]));
        AwaitRecorded("runs", 3, Patience);

        AssertEnds(0, "1 of 1", Roll(webs[0], kind, "v1", "-node=web1"));
        File.Delete(PathOf("hold-web2"));

        AssertEnds(1, "(?s)stopped by a newer.*in spite of the newer " + (kind == "run" ? "rollout" : "event"), ResultOf(resumed));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_rollout_is_not_resumed_after_a_rollback_on_a_node_that_is_down_now(string kind)
    {
        Agent[] webs = Fleet(3);
        CliResult stopped = StoppedOn("web3", webs[0], kind);
        AssertEnds(0, "1 of 1", Roll(webs[0], kind, "v1", "-node=web2"));
        End(webs[1], Signal.Terminate);

        AssertEnds(1, "something newer has run since on web2. Nothing was sent", Resume(webs[0], stopped));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_rollout_that_failed_on_its_first_node_does_not_overwrite_a_newer_one(string kind)
    {
        Agent[] webs = Fleet(2);
        CliResult stopped = StoppedOn("web1", webs[0], kind);
        AssertEnds(0, "2 of 2", Roll(webs[0], kind, "v3"));

        AssertEnds(1, "something newer has run since on web1, web2. Nothing was sent", Resume(webs[0], stopped));
    }

    [Theory]
    [InlineData("event", false)]
    [InlineData("event", true)]
    [InlineData("run", true)]
    [InlineData("run", false, "-check=true")]
    public void The_same_resume_command_runs_no_node_again(string kind, bool hasFiles, params string[] flags)
    {
        Agent[] webs = Fleet(3);
        CliResult stopped = StoppedOn("web2", webs[2], kind, hasFiles ? [Archive(size: 10)] : flags);

        AssertEnds(0, "2 of 2", Resume(webs[2], stopped));
        AssertEnds(0, "2 of 2", Resume(webs[2], stopped));

        Assert.Equal("1 2 2 3", Runs());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_an_interrupt_only_the_wait_is_repeated(bool restarts)
    {
        Agent[] webs = Fleet(2);
        string flag = restarts ? "-restart" : $"-check=[ -e {PathOf("up")} ]";
        SerfProcess rollout = Begin(webs[0], "run", Words("run", "v2", "-node=web2", flag));
        AwaitText(() => rollout.Error, "Waiting up to");
        rollout.Send(Signal.Interrupt);
        SerfProcess resumed = Keep(new SerfProcess("sh", ["-c", LineOf(webs[0], ResultOf(rollout))]));
        AwaitText(() => resumed.Error, "Waiting up to");

        Write("up", "");
        if (restarts)
        {
            Restart(webs, 1);
        }

        AssertEnds(0, (restarts ? "web2: restarted" : "web2: check passed") + ".*\n1 of 1", ResultOf(resumed));
        Assert.Equal("2", Runs());
    }

    [Theory]
    [InlineData("true", "has not restarted")]
    [InlineData("kill -INT $PPID", "not back")]
    public void A_node_that_has_failed_to_restart_goes_first(string command, string failure)
    {
        Agent[] webs = Fleet(2);
        AssertEnds(1, failure, RunAsAnna(webs[0], "-batch=1", "-restart", "-check-timeout=5s", command));
        if (command != "true")
        {
            webs[1].Process.WaitForExit(Patience);
            Return("web2", webs[0]);
        }

        AssertEnds(0, "Batch 1 of 2: web2\n", Roll(webs[0], "run", "v1", "-dry-run"));
    }

    [Theory]
    [InlineData("web3", "-skip=web3", 1, "web3: .*refused: the newer event .* was sent to web")]
    [InlineData("web3", "-node=web1", 1, "web3: .*refused: the newer event .* was sent to web1;")]
    [InlineData("web1", "-skip=web1", 1, "web1: .*refused: the newer event .* was sent to web")]
    [InlineData("web3", "-node=web4", 0, "Hint: this has retried one batch only. Its version is not on web4;")]
    [InlineData("web3", null, 0, "Hint: this has retried one batch only. Its version is not on web4;")]
    public void The_retry_of_a_batch_looks_at_the_other_nodes(string failed, string? newer, int exitCode, string text)
    {
        Agent[] webs = Fleet(4);
        string id = StoppedOn(failed, webs[0], "event").Output.Split("Event ")[^1].Split('\n')[0];
        Assert.True(newer is null || Roll(webs[0], "event", "v3", newer).ExitCode == 0);

        AssertEnds(exitCode, text, webs[0].Cli("event", $"-retry={id}"));
        Assert.Equal(2 - exitCode, Recorded("runs").Count(node => node == failed));
    }

    [Fact]
    public void Skipped_nodes_may_be_a_list_and_stay_out_of_a_resumed_or_restarted_rollout()
    {
        Agent[] webs = Fleet(4);
        CliResult stopped = StoppedOn("web4", webs[0], "event", "-skip=web1,web2");
        AssertEnds(0, "1 of 1", Roll(webs[0], "event", "v1", "-node=web1"));
        AssertEnds(0, "1 of 1", Resume(webs[0], stopped));
        AssertEnds(0, "1 of 1", Roll(webs[0], "event", "v1", "-node=web3"));

        AssertEnds(1, "(?s)since on web3\\..*-batch=1 -skip=web1 -skip=web2 deploy", Resume(webs[0], stopped));
        Assert.Equal("3 4 1 4 3", Runs());
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_node_whose_result_comes_late_does_not_run_twice(string kind)
    {
        Agent[] webs = Fleet(2);
        Agent ci = Node("ci", webs[0]);
        Write("hold-web1", "");
        SerfProcess rollout = Begin(ci, kind, Words(kind, "v1"));
        AwaitRecorded("runs", 1, Patience);
        AwaitText(() => rollout.Output + rollout.Error, kind == "run" ? "Command " : "Event ");
        End(ci, Signal.Kill);

        string line = LineOf(webs[1], ResultOf(rollout)).Replace(ci.Address, webs[1].Address, StringComparison.Ordinal);
        SerfProcess resumed = Keep(new SerfProcess("sh", ["-c", line]));
        AwaitText(() => resumed.Error, "still run their earlier batch: web1");
        File.Delete(PathOf("hold-web1"));

        AssertEnds(0, "2 of 2", ResultOf(resumed));
        Assert.Equal("1 2", Runs());
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Nodes_that_join_during_the_last_batch_or_before_the_resume_are_included(string kind)
    {
        Agent web3 = Web(3, null);
        Write("hold-web3", "");
        Write("broken-web2", "");
        SerfProcess rollout = Begin(web3, kind, Words(kind, "v1"));
        AwaitRecorded("runs", 1, Patience);
        Web(2, web3);
        File.Delete(PathOf("hold-web3"));
        CliResult stopped = ResultOf(rollout);
        File.Delete(PathOf("broken-web2"));
        Web(1, web3);

        AssertEnds(1, "are included: web2\n", stopped);
        AssertEnds(0, "are included: web1\n", Resume(web3, stopped));
        Assert.Equal("3 2 2 1", Runs());
    }

    [Fact]
    public void A_node_that_has_failed_its_check_goes_first_and_is_not_done()
    {
        Agent[] webs = Fleet(3);
        CliResult stopped = Roll(webs[0], "run", "v2", "-check=[ $SERF_SELF_NAME != web3 ]", "-check-timeout=3s");
        Agent ci = Node("ci", webs[0]);

        Assert.All([webs[0], ci], agent => AssertEnds(0, "Batch 1 of 3: web3\n", Roll(agent, "run", "v1", "-dry-run")));
        AssertEnds(1, "0 of 1 nodes succeeded, 1 not begun", Resume(webs[0], stopped));
        Assert.Equal("2 3 3", Runs());
    }

    [Fact]
    public void A_node_that_is_down_gets_only_the_event_that_has_succeeded_on_the_others()
    {
        Agent[] webs = Fleet(3);
        webs[0].Run("leave");
        webs[0].Process.WaitForExit(Patience);
        AwaitStatus(webs[1], webs[0], "left");
        Write("broken-web3", "");
        AssertEnds(1, "those that are down do not get the event", Roll(webs[1], "event", "bad", "-failures=1"));
        CliResult stopped = Roll(webs[1], "event", "good");
        File.Delete(PathOf("broken-web3"));

        AssertEnds(0, "Batch 3 of 3: web1\n", Resume(webs[1], stopped));
        Agent back = Return("web1", webs[1]);

        AssertEnds(0, "1 of 1", Deploy(back, "-node=web1", "deploy", "last"));
        Assert.Equal("2 3 3 3 2 1 1", Runs());
    }

    [Theory]
    [InlineData("Invalid value for -resume", "-batch=1", "-resume=1-2")]
    [InlineData("-skip needs a node name", "-batch=1", "-skip=")]
    [InlineData("need -batch", "-skip=web1")]
    [InlineData("no member is named 'wbe1'; did you mean 'web1'", "-batch=1", "-skip=wbe1")]
    public void A_wrong_flag_sends_nothing(string error, params string[] flags)
    {
        AssertEnds(1, error, Fleet(1)[0].Cli(["event", .. flags, "deploy"]));
        Assert.Empty(Recorded("runs"));
    }

    private static string LineOf(Agent agent, CliResult stopped) => $"SERF_RPC_ADDR={agent.Rpc} exec {Binaries.Ours} "
        + (stopped.Error + stopped.Output).Split("\n  serf ")[1].Split('\n')[0];

    private static CliResult Resume(Agent agent, CliResult stopped) => CliResult.Of("sh", "-c", LineOf(agent, stopped));

    private string Runs() => string.Join(' ', Recorded("runs").Select(name => name[^1]));

    private string[] Words(string kind, string version, params string[] flags) =>
    [
        "-tag=role=web", "-batch=1", .. flags,
        .. kind == "run" ? [$"-sign={PathOf("anna")}", $"sh {PathOf("step.sh")} {version}"] : (string[])["deploy", version],
    ];

    private CliResult Roll(Agent agent, string kind, string version, params string[] flags) =>
        agent.Cli([kind, .. Words(kind, version, flags)]);

    private CliResult StoppedOn(string node, Agent agent, string kind, params string[] flags)
    {
        Write("broken-" + node, "");
        CliResult stopped = Roll(agent, kind, "v2", flags);
        File.Delete(PathOf("broken-" + node));
        AssertEnds(1, node + ": failed", stopped);
        return stopped;
    }

    private Agent Web(int number, Agent? other) =>
        Node($"web{number}", other, AllowsAnna, "-tag=role=web", $"-event-handler=user:deploy=sh {PathOf("step.sh")}");

    private Agent[] Fleet(int count)
    {
        Agent first = Web(1, null);
        Agent[] webs = [first, .. Enumerable.Range(2, count - 1).Select(number => Web(number, first))];
        Array.ForEach(webs, one => Array.ForEach(webs, other => AwaitStatus(one, other, "alive")));
        return webs;
    }

    private void Restart(Agent[] webs, int index)
    {
        End(webs[index], Signal.Terminate);
        webs[index] = Return(webs[index].Name, webs[0]);
        Array.ForEach(webs, one => Array.ForEach(webs, other => AwaitStatus(one, other, "alive")));
    }
}

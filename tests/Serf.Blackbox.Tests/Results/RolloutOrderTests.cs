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

        AssertEnds(1, "something newer has run since on web1. Nothing was sent", Resume(webs[0], stopped));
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

        string line = LineOf(webs[1], ResultOf(rollout)).Replace(ci.Rpc, webs[1].Rpc, StringComparison.Ordinal);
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

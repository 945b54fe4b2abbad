using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>Agents whose <c>one:</c> handlers write a ledger. An item named <c>hold…</c> runs until a file exists.</summary>
public abstract class QueueTest : MixedTest
{
    private readonly Dictionary<string, string> _addresses = [];

    protected string Script => Write("work.sh", $"""
        cd '{Folder}'
        read -r item
        echo "begin $item $SERF_SELF_NAME" >> ledger
        case $item in
          bad*) echo broken; exit 3 ;;
          hold*) while [ ! -e go ] && [ -e work.sh ]; do sleep 0.05; done ;;
        esac
        echo "end $item $SERF_SELF_NAME" >> ledger
        """);

    protected string Handler => field ??= $"-event-handler=one:queue=sh {Script}";

    protected Agent Life(string name, Agent? joined, params string[] flags)
    {
        _addresses.TryAdd(name, NextAddress());
        string[] join = joined is null ? [] : [$"-join={joined.Gossip}"];
        return Keep(new Agent(
            Binaries.Ours, name, _addresses[name], [$"-event-store={PathOf(name + "-events")}", .. join, .. flags])).Started();
    }

    protected Agent[] Helpers(int count)
    {
        Agent first = Life("n0", null, Handler);
        Agent[] agents = [first, .. Enumerable.Range(1, count - 1).Select(number => Life($"n{number}", first, Handler))];
        AwaitWhole(agents);
        return agents;
    }

    protected static void AwaitWhole(params Agent[] agents)
    {
        string statuses = string.Join(' ', agents.Select(agent => $"{agent.Name}=alive").Order(StringComparer.Ordinal));
        Array.ForEach(agents, agent => agent.AwaitStatuses(statuses, Patience));
    }

    protected static void Send(Agent agent, string prefix, int count)
    {
        using RpcConnection client = agent.Connect();
        for (int number = 0; number < count; number++)
        {
            RpcReply reply = client.Call(
                "event", new() { ["Name"] = "queue", ["Payload"] = $"{prefix}{number}", ["Coalesce"] = true });
            Assert.Equal("", reply.Error);
        }
    }

    protected List<(string Item, string Node)> Ledger(string step) =>
    [
        .. Recorded("ledger").Select(line => line.Split(' ')).Where(words => words[0] == step).Select(words => (words[1], words[2])),
    ];

    protected void Await(string step, int count) => Eventually.True(
        $"{count} times {step}", Patience, () => Ledger(step).Count >= count, () => $"{Ledger(step).Count}\n{DescribeAll()}");

    /// <summary>Waits until no agent has an open item, so that no further run can follow.</summary>
    protected void AwaitRest(params Agent[] agents) => Eventually.True(
        "no item is open",
        Patience,
        () => agents.All(agent => JsonNode.Parse(agent.Run("handlers", "-format=json"))!.AsArray()
            .All(handler => !(bool)handler!["running"]! && (long)handler["waiting"]! == 0)),
        DescribeAll);

    protected void AssertEachRanOnce(int count, params Agent[] agents)
    {
        Await("end", count);
        AwaitRest(agents);
        Assert.Equal((count, count), (Ledger("begin").Count, Ledger("begin").DistinctBy(run => run.Item).Count()));
    }

    protected static void AwaitOutput(Agent agent, string text, params string[] command) => Eventually.True(
        $"{command[0]} prints {text}",
        Patience,
        () => agent.Run(command).Contains(text, StringComparison.Ordinal),
        () => agent.Run(command));
}

public sealed class QueueTests : QueueTest
{
    [Fact]
    public void Each_item_runs_on_one_node_and_ordinary_handlers_still_get_all()
    {
        Agent[] agents = Helpers(2);
        Agent watcher = Life("n2", agents[0], $"-event-worker=user:queue=while read -r l; do echo x >> '{PathOf("all")}'; echo ok; done");
        Agent plain = Start("n3", $"-join={agents[0].Gossip}");
        AwaitWhole([.. agents, watcher, plain]);

        Send(agents[0], "a", 60);
        Send(plain, "b", 20);
        watcher.Run("event", "-coalesce=false", "queue", "c");

        AssertEachRanOnce(81, agents);
        Assert.Equal(2, Ledger("end").DistinctBy(run => run.Node).Count());
        AwaitRecorded("all", 2, Patience);
    }

    [Fact]
    public void Two_commands_of_a_node_work_side_by_side()
    {
        Agent agent = Life("n0", null, Handler + " a", Handler + " b");

        Send(agent, "hold", 3);

        Await("begin", 2);
        Write("go", "");
        AssertEachRanOnce(3, agent);
    }

    [Fact]
    public void Waiting_counts_only_the_node_that_takes_the_item()
    {
        Agent[] agents = Helpers(3);
        agents[2].Process.Send(Signal.Kill);
        agents[0].AwaitStatuses("n0=alive n1=alive n2=failed", Patience);

        CliResult good = agents[0].Cli("event", "-wait", "queue", "good");
        CliResult bad = agents[0].Cli("event", "-wait", "queue", "bad");

        Assert.Equal((0, 1), (good.ExitCode, bad.ExitCode));
        Assert.Matches($@"^Event \S+\n{Ledger("end")[0].Node}: ok after .*\n1 of 1 nodes succeeded\n$", good.Output);
        Assert.Matches(@"^Event \S+\nn[01]: failed: exit status 3 .*: broken\n0 of 1 nodes succeeded\n$", bad.Output);
        AwaitOutput(agents[1], $"by {Ledger("begin")[1].Node}: failed (", "history", "-name=queue");
    }

    [Fact]
    public void Commands_show_who_has_an_item_and_a_clearing_counts_for_all_nodes()
    {
        Agent[] agents = Helpers(2);
        Send(agents[0], "hold", 2);
        Await("begin", 2);
        AwaitOutput(agents[1], "running now: ", "handlers");
        string id = (string)JsonNode.Parse(agents[1].Run("handlers", "-format=json"))![0]!["item"]!;
        AwaitOutput(agents[0], "n1: has the item, not finished", "history", $"-id={id}");

        CliResult late = agents[0].Cli("event", "-wait=1s", "queue", "late");
        Assert.Equal(1, late.ExitCode);
        Assert.Matches(
            "^Error: the item is still waiting for a free node\nThe job stays in its queue until it has run. To drop it: "
            + "serf queue -cancel=[-0-9a-f]+\n$",
            late.Error);
        agents[0].Run("queue", "-clear", "queue");
        AwaitOutput(agents[1], "by n0: skipped", "history");
        Write("go", "");

        AssertEachRanOnce(2, agents);
    }

    [Fact]
    public void An_item_from_before_the_first_contact_is_not_run_again_by_the_cluster()
    {
        Agent[] agents = Helpers(2);
        Send(agents[0], "a", 5);
        Agent lonely = Life("n2", null, Handler);
        Send(lonely, "early", 3);
        Await("end", 8);

        lonely.Run("join", agents[0].Gossip);

        AwaitOutput(agents[1], "early2", "history");
        AssertEachRanOnce(8, [.. agents, lonely]);
    }

    [Theory]
    [InlineData("needs an event store", "-event-store=off", "-event-handler=one:queue=true")]
    [InlineData("cannot have no-repeat", "-event-store=events", "-event-handler=one:queue,no-repeat=true")]
    [InlineData("one:NAME", "-event-store=events", "-event-handler=one=true")]
    [InlineData("protocol version 3", "-event-store=events", "-protocol=2", "-event-worker=one:queue=true")]
    public void A_handler_that_cannot_keep_its_promise_is_refused(string reason, params string[] flags)
    {
        CliResult result = CliResult.Of(Binaries.Ours, ["agent", "-check", .. flags]);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(reason, result.Output + result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Tags_that_would_hide_the_release_are_refused()
    {
        Agent agent = Helpers(1)[0];
        Send(agent, "a", 1);
        Await("end", 1);

        CliResult result = agent.Cli("tags", "-set", "a=" + new string('x', 503));

        Assert.Contains("limit of 507 bytes", result.Output + result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Items_of_an_original_run_once_and_it_gets_no_message_of_the_queue()
    {
        Require.Peer();
        Agent[] agents = Helpers(2);
        Agent peer = StartPeer("p", $"-join={agents[0].Gossip}", $"-event-handler=user={Recorder("peer")}");
        AwaitWhole([.. agents, peer]);

        for (int number = 0; number < 6; number++)
        {
            (number % 2 == 0 ? peer : agents[0]).Run("event", "-coalesce=false", "queue", $"a{number}");
        }

        AssertEachRanOnce(6, agents);
        Assert.Equal(6, AwaitRecorded("peer", 6, Patience).Length);
        Assert.DoesNotContain("unknown type", peer.Process.Output, StringComparison.Ordinal);
    }
}

public sealed class QueueFaultTests : QueueTest
{
    [Fact]
    public void Another_node_begins_the_item_of_a_killed_sender_again()
    {
        Agent[] agents = Helpers(3);
        Send(agents[0], "hold", 3);
        Await("begin", 3);
        Send(agents[0], "a", 10);
        Array.ForEach(agents, agent => AwaitOutput(agent, "queue a9", "history"));

        agents[0].Process.Send(Signal.Kill);
        agents[0].Process.WaitForExit();
        Write("go", "");

        Await("begin", 14);
        AwaitRest(agents[1..]);
        (string Item, string Node)[] twice = [.. Ledger("begin").GroupBy(run => run.Item).Single(runs => runs.Count() > 1)];
        Assert.Equal(("n0", 2, 14), (twice[0].Node, twice.Length, Ledger("begin").Count));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_agent_finishes_its_item_before_it_ends_and_repeats_nothing_at_its_return(bool leaves)
    {
        Agent[] agents = Helpers(2);
        Send(agents[1], "hold", 2);
        Await("begin", 2);
        Send(agents[1], "a", 30);

        agents[1].Process.Send(leaves ? Signal.Interrupt : Signal.Terminate);
        agents[1].Process.WaitForOutput("Caught signal", Patience);
        Assert.Equal("n0=alive n1=alive", agents[1].Statuses());
        Write("go", "");
        agents[1].Process.WaitForExit();
        Await("end", 32);
        agents[1] = Life("n1", agents[0], Handler);
        Send(agents[1], "b", 1);

        AssertEachRanOnce(33, agents);
    }

    [Fact]
    public void A_run_that_outlasts_the_leave_is_ended_before_another_node_begins_it()
    {
        string script = Write("long.sh", $"echo $$ > '{PathOf("process")}'; exec sleep 600");
        Agent slow = Life("n0", null, $"-event-handler=one:queue=sh {script}");
        string look = $"""echo "<$(cat /proc/$(cat '{PathOf("process")}')/cmdline)>" >> '{PathOf("seen")}'""";
        Agent other = Life("n1", slow, $"-event-handler=one:queue={look}; sh {Script}");
        AwaitWhole(slow, other);
        Send(slow, "hold", 2);
        Await("begin", 1);
        AwaitRecorded("process", 1, Patience);
        Write("go", "");

        slow.Process.Send(Signal.Interrupt);
        slow.Process.WaitForOutput("Caught signal", Patience);
        slow.Process.Send(Signal.Hangup);

        Eventually.True("the item moves", Patience, () => Ledger("end").Count == 2, DescribeAll);
        Assert.Equal("<>", Recorded("seen")[1]);
        slow.Process.WaitForOutput("terminating it", Patience);
        other.AwaitStatuses("n0=left n1=alive", Patience);
        Assert.DoesNotContain("failed (", other.Run("history"), StringComparison.Ordinal);
    }

    [Fact]
    public void No_item_is_lost_when_all_agents_are_killed()
    {
        Agent[] agents = Helpers(2);
        Send(agents[0], "hold", 2);
        Await("begin", 2);
        Send(agents[0], "a", 20);
        AwaitOutput(agents[1], "queue a19", "history");
        Array.ForEach(agents, agent => agent.Process.Send(Signal.Kill));
        Array.ForEach(agents, agent => agent.Process.WaitForExit());
        File.Delete(PathOf("ledger"));
        Write("go", "");

        agents = Helpers(2);

        Await("begin", 22);
        AssertEachRanOnce(22, agents);
    }
}

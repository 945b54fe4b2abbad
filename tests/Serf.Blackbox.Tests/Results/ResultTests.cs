using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Results;

/// <summary>The results that the sender of an event or a query gets.</summary>
public sealed class ResultTests : MixedTest
{
    private const string Deploy = """
        echo "$SERF_EVENT_ATTEMPT" >> "runs-$SERF_SELF_NAME"
        case $SERF_SELF_NAME in
        broken) [ "$SERF_EVENT_ATTEMPT" -gt 1 ] || { echo 'no room on /srv'; exit 3; } ;;
        killed) [ "$SERF_EVENT_ATTEMPT" -gt 1 ] || while [ -e hold ]; do sleep 0.05; done ;;
        wordy) yes line | head -c 100000 ;;
        esac
        echo "deployed $(cat)"
        """;

    private readonly Dictionary<string, string> _addresses = [];

    [Fact]
    public void A_deploy_names_every_node_with_what_became_of_it()
    {
        Require.Peer();
        Write("deploy.sh", Deploy);
        Write("hold", "");
        Agent first = Life("first", null);
        Agent[] others = [Life("broken", first), Life("killed", first), Life("wordy", first), Life("down", first)];
        StartPeer("original", $"-join={first.Gossip}");
        Start("idle", $"-join={first.Gossip}");
        first.AwaitStatuses(
            "broken=alive down=alive first=alive idle=alive killed=alive original=alive wordy=alive", Patience);
        others[3].Process.Send(Signal.Kill);
        first.AwaitStatuses(
            "broken=alive down=failed first=alive idle=alive killed=alive original=alive wordy=alive", Patience);

        using SerfProcess command = new(
            Binaries.Ours, ["event", $"-rpc-addr={first.Rpc}", "-wait=60s", "-coalesce=false", "deploy", "v7"]);
        AwaitRecorded("runs-killed", 1);
        others[1].Process.Send(Signal.Kill);
        command.WaitForExit(Patience);
        File.Delete(PathOf("hold"));
        string[] lines = command.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(1, command.ExitCode);
        Assert.Equal("2 of 6 nodes succeeded", lines[^1]);
        Expect(lines, "first", "ok after ", ": deployed v7");
        Expect(lines, "wordy", "ok after ", ": deployed v7");
        Expect(lines, "broken", "failed: exit status 3 after ", ": no room on /srv");
        Expect(lines, "killed", "down", "");
        Expect(lines, "down", "down", "");
        Expect(lines, "idle", "no handler for it", "");
        Expect(lines, "original", "runs HashiCorp Serf or an old version, which cannot tell", "");

        // Only the failed run is repeated. Any member can be asked.
        string id = lines[0]["Event ".Length..];
        CliResult retry = others[2].Cli("event", $"-retry={id}");
        string[] repeated = retry.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal((1, 6, "3 of 6 nodes succeeded"), (retry.ExitCode, repeated.Length, repeated[^1]));
        Expect(repeated, "broken", "ok after ", ": deployed v7");
        Assert.Equal(["1", "2"], Recorded("runs-broken"));
        Assert.Equal(["1"], Recorded("runs-wordy"));

        Life("down", first);
        Life("killed", first);
        Eventually.True(
            "all have run it",
            Patience,
            () => Results(first, id).Count(node => (bool)node["success"]!) == 5,
            () => first.Run("history", $"-id={id}"));
        Assert.Equal(["1"], Recorded("runs-down"));
        Assert.Equal(["1", "2"], Recorded("runs-killed"));
        Assert.Equal(4096, ((string)Results(first, id)
            .Single(node => (string)node["node"]! == "wordy")["results"]![0]!["output"]!).Length);
    }

    [Fact]
    public void A_query_names_the_nodes_that_stay_silent_and_carries_long_answers()
    {
        Agent first = Start("first", "-event-handler=query:load=head -c 100000 /dev/zero | tr '\\0' x");
        Start("broken", "-event-handler=query:load=echo broken disk; exit 4", $"-join={first.Gossip}");
        Start("idle", $"-join={first.Gossip}");
        first.AwaitStatuses("broken=alive first=alive idle=alive", Patience);

        CliResult result = first.Cli("query", "-timeout=30s", "-expect=2", "load");
        Assert.Equal(1, result.ExitCode);
        Assert.Contains($"Response from 'first': {new string('x', 100_000)}\n", result.Output, StringComparison.Ordinal);
        Assert.Contains("broken", result.Error, StringComparison.Ordinal);
        Assert.Contains("exit status 4", result.Error, StringComparison.Ordinal);
        Assert.Contains("idle", result.Error, StringComparison.Ordinal);
        Assert.Equal(0, first.Cli("query", "-timeout=30s", "-expect=1", "load").ExitCode);
    }

    [Fact]
    public void A_rotation_keeps_the_old_key_while_a_member_is_away()
    {
        Agent first = Sealed("first", null);
        Agent second = Sealed("second", first);
        Agent third = Sealed("third", first);
        third.AwaitStatuses("first=alive second=alive third=alive", Patience);
        third.Process.Send(Signal.Kill);
        first.AwaitStatuses("first=alive second=alive third=failed", Patience);

        CliResult early = second.Cli("keys", "-rotate");
        Assert.Equal(1, early.ExitCode);
        Assert.Contains("third", early.Output + early.Error, StringComparison.Ordinal);

        // The query of the first rotation would still reach a node that starts at once.
        foreach (Agent agent in new[] { first, second })
        {
            Eventually.True(
                "no query is on its way",
                Patience,
                () => (string)JsonNode.Parse(agent.Run("info", "-format=json"))!["serf"]!["query_queue"]! == "0");
        }

        third = Sealed("third", first);
        first.AwaitStatuses("first=alive second=alive third=alive", Patience);

        CliResult late = second.Cli("keys", "-rotate");
        Assert.True(late.ExitCode == 0, late.Output + late.Error);
        foreach (Agent agent in new[] { first, second, third })
        {
            Assert.Equal(0, agent.Cli("keys", "-list").ExitCode);
            string keyring = File.ReadAllText(PathOf(agent.Name + ".keys"));
            Assert.DoesNotContain(Keys.First, keyring, StringComparison.Ordinal);
            Assert.Single(JsonNode.Parse(keyring)!.AsArray());
        }
    }

    [Fact]
    public void A_rotation_replaces_all_keys_whichever_is_in_use()
    {
        Agent first = Sealed("first", null);
        Agent second = Sealed("second", first);
        second.AwaitStatuses("first=alive second=alive", Patience);
        first.Run("keys", $"-install={Keys.Second}");
        first.Run("keys", $"-use={Keys.Second}");
        first.Run("keys", "-rotate");
        foreach (Agent agent in new[] { first, second })
        {
            string key = (string)Assert.Single(
                JsonNode.Parse(File.ReadAllText(PathOf(agent.Name + ".keys")))!.AsArray())!;
            Assert.DoesNotContain(key, new[] { Keys.First, Keys.Second });
        }
    }

    [Theory]
    [InlineData(Signal.Kill)]
    [InlineData(Signal.Terminate)]
    public void Results_outlive_the_agent(Signal signal)
    {
        string address = NextAddress();
        string[] flags =
        [
            $"-event-store={PathOf("events")}",
            $"-event-handler=user:deploy=[ $SERF_EVENT_ATTEMPT -gt 1 ] # {new string('x', 70_000)}",
            $"-event-handler=user:deploy=echo >> '{PathOf("slow")}'; while [ -e '{Write("hold", "")}' ]; do sleep 0.05; done",
        ];
        Agent agent = Keep(new Agent(Binaries.Ours, "n0", address, flags)).Started();
        agent.Run("event", "-coalesce=false", "deploy");
        AwaitRecorded("slow", 1);
        string id = (string)agent.Run("history", "-format=json", "-name=deploy")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!["id"])
            .First()!;
        Eventually.True("the quick handler has failed", Patience, () => Runs(agent, id) == "1 exit status 1");
        agent.Process.Send(signal);
        Eventually.True(
            "the signal arrives",
            Patience,
            () => agent.Process.HasExited || agent.Process.Output.Contains("Caught signal", StringComparison.Ordinal));
        File.Delete(PathOf("hold"));
        agent.Process.WaitForExit();

        agent = Keep(new Agent(Binaries.Ours, "n0", address, flags)).Started();
        string ended = "1 exit status 1, "
            + (signal == Signal.Kill ? "1 the agent ended during the run, 2 " : "1 ");
        Eventually.True(
            "the slow handler has ended", Patience, () => Runs(agent, id) == ended, () => Runs(agent, id));
        CliResult retry = agent.Cli("event", $"-retry={id}");
        Assert.Equal(0, retry.ExitCode);
        Assert.Equal(ended + ", 2 ", Runs(agent, id));
    }

    [Fact]
    public void What_cannot_end_is_not_waited_for()
    {
        string endless = $"while [ -d {Folder} ]; do sleep 0.1; done";
        Agent agent = Start("n0", "-event-store=off", $"-event-handler=user:deploy={endless}");
        CliResult unknown = agent.Cli("event", "-retry=7-0123456789abcdef");
        Assert.Equal((1, "n0: does not know the event"), (unknown.ExitCode, unknown.Output.Split('\n')[1]));

        agent.Run("event", "-coalesce=false", "deploy", "first");
        using SerfProcess command = new(
            Binaries.Ours, ["event", $"-rpc-addr={agent.Rpc}", "-wait=60s", "-coalesce=false", "deploy", "second"]);
        command.WaitForOutput("Event ", Patience);
        agent.Run("handlers", $"-skip={endless}");
        Assert.Equal(1, command.WaitForExit());
        Assert.Contains("n0: failed: skipped", command.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void The_history_has_events_runs_and_members_and_goes_on()
    {
        Agent first = Start("first", "-event-handler=user:deploy=cat");
        Agent second = Start("second", $"-join={first.Gossip}");
        second.AwaitStatuses("first=alive second=alive", Patience);
        second.Process.Send(Signal.Kill);
        first.AwaitStatuses("first=alive second=failed", Patience);
        Assert.Equal(0, first.Cli("event", "-wait=30s", "-expect=1", "-coalesce=false", "deploy", "v1").ExitCode);

        string history = string.Empty;
        Eventually.True(
            "the failure is in the history",
            Patience,
            () => (history = first.Run("history")).Contains("member-failed", StringComparison.Ordinal));
        Assert.Contains("  member-join    second\n", history, StringComparison.Ordinal);
        Assert.Contains("  member-failed  second: ", history, StringComparison.Ordinal);
        Assert.Contains("  event          deploy v1, from first (", history, StringComparison.Ordinal);
        Assert.Contains("  run            cat: ok after ", history, StringComparison.Ordinal);
        Assert.DoesNotContain("member", first.Run("history", "-name=deploy"), StringComparison.Ordinal);
        JsonNode failed = JsonNode.Parse(first.Run("members", "-detailed", "-format=json"))!["members"]![1]!;
        Assert.Equal("connection refused", (string)failed["reason"]!);
        Assert.NotNull(failed["since"]);

        using SerfProcess follower = new(Binaries.Ours, ["history", $"-rpc-addr={first.Rpc}", "-follow"]);
        follower.WaitForOutput("deploy v1", Patience);
        first.Run("event", "-coalesce=false", "deploy", "v2");
        follower.WaitForOutput("deploy v2", Patience);
    }

    private static void Expect(string[] lines, string node, string start, string end)
    {
        string line = Assert.Single(lines, line => line.StartsWith(node + ": ", StringComparison.Ordinal));
        Assert.StartsWith($"{node}: {start}", line, StringComparison.Ordinal);
        Assert.EndsWith(end, line, StringComparison.Ordinal);
    }

    [Fact]
    public void Each_event_of_a_burst_is_in_the_history_once()
    {
        Agent agent = Start("n0", "-event-handler=user:last=cat");
        using (RpcConnection client = agent.Connect())
        {
            for (int number = 0; number < 1200; number++)
            {
                client.Call("event", new() { ["Name"] = $"e{number}", ["Payload"] = "", ["Coalesce"] = true });
            }
        }

        Assert.Equal(0, agent.Cli("event", "-wait=30s", "last").ExitCode);
        string[] ids = [.. agent.Run("history", "-format=json")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!)
            .Where(entry => (string)entry["kind"]! == "event")
            .Select(entry => (string)entry["id"]!)];
        Assert.Equal(1201, ids.Length);
        Assert.Equal(ids.Length, ids.Distinct().Count());
    }

    /// <summary>Number and failure of each run that has ended.</summary>
    private static string Runs(Agent agent, string id) => string.Join(
        ", ", Results(agent, id).Single()["results"]!.AsArray().Select(run => $"{run!["attempt"]} {run["failure"]}"));

    private static JsonNode[] Results(Agent agent, string id) =>
    [
        .. agent.Run("history", $"-id={id}", "-format=json")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!)
            .Where(node => node["node"] is not null),
    ];

    private Agent Life(string name, Agent? joined)
    {
        _addresses.TryAdd(name, NextAddress());
        return Keep(new Agent(
            Binaries.Ours,
            name,
            _addresses[name],
            [
                $"-event-store={PathOf(name + "-events")}",
                $"-event-handler=user:deploy=cd '{Folder}'; sh deploy.sh",
                .. joined is null ? (string[])[] : [$"-join={joined.Gossip}"],
            ])).Started();
    }

    private Agent Sealed(string name, Agent? joined)
    {
        _addresses.TryAdd(name, NextAddress());
        if (!File.Exists(PathOf(name + ".keys")))
        {
            Write(name + ".keys", $"[\"{Keys.First}\"]");
        }

        return Keep(new Agent(
            Binaries.Ours,
            name,
            _addresses[name],
            [
                $"-keyring-file={PathOf(name + ".keys")}",
                .. joined is null ? (string[])[] : [$"-join={joined.Gossip}"],
            ])).Started();
    }
}

using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Security;

/// <summary>The setting <c>signers</c> and the flag <c>-sign</c>, with real agents.</summary>
public sealed class SigningTests : MixedTest
{
    private readonly Dictionary<string, string> _addresses = [];
    private readonly Dictionary<string, string> _keys = [];

    public SigningTests()
    {
        foreach (string person in (string[])["anna", "bob", "ops"])
        {
            _keys[person] = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf(person)).Output.Trim();
        }

        Configure("anna");
        Write("run.sh", $"""
            cd '{Folder}'
            echo "$SERF_SELF_NAME $SERF_USER_EVENT$SERF_QUERY_NAME $(cat) $SERF_SIGNER" >> runs
            [ ! -e broken ] || exit 3
            echo done
            """);
    }

    [Theory]
    [InlineData("event", "-wait", "-coalesce=false")]
    [InlineData("query", "-expect=2", "-tag=role=web")]
    public void Each_team_runs_its_own_handler_and_no_other(params string[] command)
    {
        Agent hub = Nodes("store", "web1", "web2")[0];
        foreach ((string person, string own) in ((string, string)[])[("anna", "deploy"), ("bob", "db-backup"), ("ops", "reboot")])
        {
            foreach (string name in (string[])["deploy", "db-backup", "reboot"])
            {
                CliResult result = hub.Cli([.. command, Sign(person), name, "v1"]);
                Assert.Equal(name == own ? 0 : 1, result.ExitCode);
                Assert.Equal(name != own, (result.Output + result.Error).Contains("refused: the key is not among", StringComparison.Ordinal));
            }
        }

        CliResult unsigned = hub.Cli([.. command, "deploy", "v2"]);
        Assert.Equal(2, Regex.Count(unsigned.Output + unsigned.Error, "refused: it is not signed"));
        Assert.Equal(
            ["db-backup v1 bob", "deploy v1 anna", "reboot v1 ops"],
            Recorded("runs").Where(line => line.StartsWith("web2 ", StringComparison.Ordinal)).Select(line => line[5..]).Order());
        Assert.Contains("deploy v1, from web1, signed by anna", hub.Run("history"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("store")]
    [InlineData("snapshot")]
    [InlineData("memory")]
    public void A_replay_runs_nothing_also_after_a_restart(string kind)
    {
        Agent hub = Node("hub", null, "store");
        Agent web = Node("web", hub, kind);
        hub.AwaitStatuses("hub=alive web=alive", Patience);
        Assert.Contains(", signed by anna (", hub.Run("event", "-wait", "-coalesce=false", Sign("anna"), "deploy", "v1"), StringComparison.Ordinal);
        Assert.Equal(2, Regex.Count(Replay(hub, "v1"), "refused: the signature was used before"));
        Assert.Equal(2, Regex.Count(Replay(hub, "v2"), "refused: the signature is not valid"));

        web.Process.Send(Signal.Kill);
        web.Process.WaitForExit();
        Node("web", hub, kind);
        hub.AwaitStatuses("hub=alive web=alive", Patience);

        Assert.Equal(2, Regex.Count(Replay(hub, "v1"), "refused: (the signature was used|it was signed) before"));
        Assert.Equal(["hub deploy v1 anna", "web deploy v1 anna"], Recorded("runs").Order());
    }

    [Fact]
    public void A_node_that_was_down_runs_each_event_once_unless_it_has_expired()
    {
        Agent[] agents = Nodes("store", "hub", "web");
        agents[1].Process.Send(Signal.Kill);
        agents[0].AwaitStatuses("hub=alive web=failed", Patience);
        agents[0].Run("event", "-wait", "-expect=alive", "-coalesce=false", Sign("anna"), "deploy", "v1");
        Replay(agents[0], "v1");
        agents[0].Cli("event", "-wait", "-coalesce=false", "-expires=1s", Sign("anna"), "deploy", "v2");
        DateTime expired = DateTime.UtcNow.AddSeconds(1);
        Eventually.True("the event has expired", Patience, () => DateTime.UtcNow > expired);

        Agent web = Node("web", agents[0], "store");

        Eventually.True("the node has seen all three", Patience, () => web.Run("history").Contains("has expired", StringComparison.Ordinal));
        Assert.Contains("refused: the signature was used before", web.Run("history"), StringComparison.Ordinal);
        Assert.Equal(["web deploy v1 anna"], Recorded("runs").Where(line => line.StartsWith("web", StringComparison.Ordinal)));
    }

    [Fact]
    public void An_unsigned_event_does_not_replace_a_signed_one_that_waits_to_be_merged()
    {
        Agent hub = Nodes("store", "hub")[0];
        hub.Run("event", Sign("anna"), "deploy", "v1");
        using RpcConnection forger = hub.Connect();
        Assert.Equal("", forger.Call("event", new() { ["Name"] = "deploy", ["Payload"] = "forged", ["Coalesce"] = true }).Error);
        Assert.Equal(["hub deploy v1 anna"], AwaitRecorded("runs", 1));
    }

    [Theory]
    [InlineData("store")]
    [InlineData("snapshot")]
    public void A_retry_needs_a_signature_too(string kind)
    {
        Agent hub = Nodes(kind, "web1", "web2")[0];
        Write("broken", "");
        string id = hub.Cli("event", "-wait", "-coalesce=false", Sign("anna"), "deploy", "v1").Output.Split('\n')[0][6..];
        File.Delete(PathOf("broken"));

        Assert.Equal(2, Regex.Count(hub.Cli("event", $"-retry={id}").Output, "refused: the retry is not signed"));
        Assert.Equal(1, hub.Cli("event", $"-retry={id}", Sign("bob")).ExitCode);
        Assert.Equal(2, Recorded("runs").Length);
        hub.Run("event", $"-retry={id}", Sign("anna"));
        Assert.Equal(4, Recorded("runs").Length);
        Assert.DoesNotContain("refused", hub.Run("history"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("store")]
    [InlineData("snapshot")]
    public void A_retry_is_credited_to_its_own_signer(string kind)
    {
        Write("signers.json", $$"""{"signers": {"deploy": ["anna:{{_keys["anna"]}}", "Bob M\u00fcller:{{_keys["bob"]}}"]} }""");
        Write("run.sh", """echo "$SERF_SIGNER/$SERF_RETRY_SIGNER"; [ -n "$SERF_RETRY_SIGNER" ]""");
        Agent[] agents = Nodes(kind, "web1", "web2");
        string id = agents[0].Cli("event", "-wait", "-coalesce=false", Sign("anna"), "deploy").Output.Split('\n')[0][6..];

        string output = agents[0].Run("event", $"-retry={id}", Sign("bob"));

        Assert.Equal(2, Regex.Count(output, "signed by anna, retry signed by Bob M\u00fcller .*: anna/Bob M\u00fcller"));
        agents[1].Process.WaitForOutput($"for deploy {id} is signed by Bob M\u00fcller\n");
        Eventually.True("the history", Patience, () =>
            agents[1].Run("history").Contains($", retry signed by Bob M\u00fcller ({id})", StringComparison.Ordinal));
        Assert.Contains("\"retry_signer\":\"Bob", agents[0].Run("history", "-format=json", $"-id={id}"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_client_that_resumes_learns_that_a_key_was_removed()
    {
        Agent hub = Nodes("snapshot", "hub")[0];
        hub.Run("event", "-wait", "-coalesce=false", Sign("anna"), "deploy", "v1");
        using HttpPort before = new(hub.Address);
        Assert.DoesNotContain("refused", before.Follow("/v1/events?type=user&recent=1").Await("anna"), StringComparison.Ordinal);
        Configure("bob");
        hub.Process.Send(Signal.Hangup);

        Eventually.True("the refusal", Patience, () =>
        {
            using HttpPort after = new(hub.Address);
            return after.Follow("/v1/events?type=user&recent=1&refused=true").Await("anna")
                .Contains("\"refused\":\"the key of anna was removed\"", StringComparison.Ordinal);
        });

        hub.Run("event", "-wait", "-coalesce=false", Sign("bob"), "deploy", "v2");
        using HttpPort plain = new(hub.Address);
        Assert.Contains("\"v2\"", plain.Follow("/v1/events?type=user&recent=2").Await("\"payload\""), StringComparison.Ordinal);
    }

    [Fact]
    public void A_refused_item_has_failed_and_not_expired()
    {
        Agent hub = Node("hub", null, "store", "-event-handler=one:job=cat");
        hub.Cli("event", "-wait", "job", "7");

        Eventually.True("the done entry", Patience, () => hub.Run("history").Contains("job 7, by hub: failed (", StringComparison.Ordinal));
    }

    [Fact]
    public void The_retry_of_an_open_name_does_not_run_a_handler_that_is_now_for_a_covered_one()
    {
        string Handler(string filter) => Write("signers.json", $$"""
            {"signers": {"stop": []}, "event_handlers": ["{{filter}}=sh {{PathOf("run.sh")}} any"]}
            """);
        Handler("user");
        Write("broken", "");
        Agent hub = Nodes("snapshot", "hub")[0];
        string id = hub.Cli("event", "-wait", "-coalesce=false", "open", "evil").Output.Split('\n')[0][6..];
        Handler("user:stop");
        hub.Process.Send(Signal.Hangup);
        Eventually.True("the reload", Patience, () => hub.Run("handlers").Contains("user:stop", StringComparison.Ordinal));

        Assert.Equal(1, hub.Cli("event", $"-retry={id}").ExitCode);
        Assert.Single(Recorded("runs"));
    }

    [Theory]
    [InlineData("event")]
    [InlineData("query")]
    public void Each_batch_gets_a_signature(string command)
    {
        Nodes("snapshot", "web1", "web2")[0].Run(command, "-batch=1", Sign("anna"), "deploy", "v1");
        Assert.Equal(["web1 deploy v1 anna", "web2 deploy v1 anna"], Recorded("runs"));
    }

    [Fact]
    public void Workers_and_the_work_queue_get_only_signed_events()
    {
        string[] flags =
        [
            $"-event-worker=user:work=while read -r line; do echo \"$line\" >> {PathOf("lines")}; echo ok; done",
            $"-event-handler=one:item=sh {PathOf("run.sh")}",
        ];
        Agent hub = Node("hub", null, "store", flags);
        Node("web", hub, "store", flags).AwaitStatuses("hub=alive web=alive", Patience);
        hub.AwaitStatuses("hub=alive web=alive", Patience);
        foreach (string name in (string[])["work", "item"])
        {
            Assert.Contains("refused: it is not signed", hub.Cli("event", "-wait", "-coalesce=false", name, "forged").Output, StringComparison.Ordinal);
            hub.Run("event", "-wait", "-coalesce=false", Sign("ops"), name, "v1");
        }

        Assert.Equal(2, Recorded("lines").Length);
        Assert.All(Recorded("lines"), line => Assert.Matches("\"name\":\"work\".*\"payload\":\"v1\".*\"signer\":\"ops\"", line));
        Assert.EndsWith(" item v1 ops", Assert.Single(Recorded("runs")), StringComparison.Ordinal);
    }

    [Fact]
    public void A_reload_replaces_a_key()
    {
        Agent hub = Nodes("store", "hub")[0];
        Configure("bob");
        hub.Process.Send(Signal.Hangup);

        Eventually.True("bob may deploy", Patience, () => hub.Cli("event", "-wait", "-coalesce=false", Sign("bob"), "deploy").ExitCode == 0);
        Assert.Equal(1, hub.Cli("event", "-wait", "-coalesce=false", Sign("anna"), "deploy").ExitCode);
    }

    [Fact]
    public void No_handler_runs_while_the_signature_cannot_be_saved()
    {
        Agent hub = Nodes("snapshot", "hub")[0];
        Directory.CreateDirectory(PathOf("hub.snapshot.signatures"));

        CliResult result = hub.Cli("event", "-wait", "-coalesce=false", Sign("anna"), "deploy", "v1");
        Assert.Contains("hub: failed: write ", result.Output, StringComparison.Ordinal);

        Directory.Delete(PathOf("hub.snapshot.signatures"));
        hub.Run("event", "-wait", "-coalesce=false", Sign("anna"), "deploy", "v2");
        Assert.Equal(["hub deploy v2 anna"], Recorded("runs"));
    }

    [Fact]
    public void A_check_names_the_handlers_that_are_open_to_all()
    {
        string file = Write("some.json", $$"""{"signers": {"deploy": ["anna:{{_keys["anna"]}}"]} }""");
        CliResult result = CliResult.Of(
            Binaries.Ours, "agent", "-check", "-bind=127.0.0.1", $"-config-file={file}", "-event-handler=user:deploy=true",
            "-event-handler=member-join=true", "-event-handler=query:load=true", "-event-handler=user=cat");

        Assert.Equal(
            ["query:load=true", "user=cat"],
            Regex.Matches(result.Output + result.Error, "\"(.*)\" accepts unsigned events").Select(match => match.Groups[1].Value));
    }

    [Fact]
    public void An_original_passes_a_signed_event_on_in_a_state_exchange()
    {
        Require.Peer();
        Agent peer = StartPeer("old");
        peer.RunOf(Binaries.Ours, "event", "-coalesce=false", Sign("anna"), "deploy", "v1");

        Node("web", peer, "store", "-replay");

        Assert.Equal(["web deploy v1 anna"], AwaitRecorded("runs", 1));
    }

    private string Sign(string person) => "-sign=" + PathOf(person);

    private void Configure(string deployer) => Write("signers.json", $$"""
        {"signers": {
            "deploy": ["{{deployer}}:{{_keys[deployer]}}"], "db-*": ["bob:{{_keys["bob"]}}"], "*": ["ops:{{_keys["ops"]}}"]
        } }
        """);

    // Takes the first signature out of the store of the node named hub, and sends it again.
    private string Replay(Agent hub, string payload)
    {
        byte[] mark = [.. Encoding.ASCII.GetBytes("deploy"), 0x00, 0xC2];
        byte[] log = File.ReadAllBytes(Directory.GetFiles(PathOf("hub.store"), "*.log").Single());
        string signature = Convert.ToHexString(log.AsSpan(log.AsSpan().IndexOf(mark) + mark.Length, 76));
        using HttpPort port = new(hub.Address);
        return port.Post($"/v1/event/deploy?coalesce=false&wait=30s&signature={signature}", payload).Body;
    }

    private Agent[] Nodes(string kind, params string[] names)
    {
        Agent first = Node(names[0], null, kind);
        Agent[] agents = [first, .. names[1..].Select(name => Node(name, first, kind))];
        Array.ForEach(agents, agent => agent.AwaitStatuses(string.Join(' ', names.Select(name => name + "=alive")), Patience));
        return agents;
    }

    private Agent Node(string name, Agent? joined, string kind, params string[] flags)
    {
        _addresses.TryAdd(name, NextAddress());
        string events = string.Join(',', ((string[])["deploy", "db-backup", "reboot"]).Select(one => $"user:{one},query:{one}"));
        return Keep(new Agent(
            Binaries.Ours,
            name,
            _addresses[name],
            [
                "-tag=role=web",
                $"-config-file={PathOf("signers.json")}",
                $"-event-handler={events}=sh {PathOf("run.sh")}",
                HttpPort.Flag(_addresses[name]),
                "-event-store=" + (kind == "store" ? PathOf($"{name}.store") : "off"),
                .. kind == "snapshot" ? [$"-snapshot={PathOf($"{name}.snapshot")}"] : (string[])[],
                .. joined is null ? (string[])[] : [$"-join={joined.Gossip}"],
                .. flags,
            ])).Started();
    }
}

using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Lifecycle;

/// <summary><c>serf reload</c>, and what an agent shows about its reloads and signers.</summary>
public sealed class ReloadCommandTests : BlackboxTest
{
    [Theory]
    [InlineData("""{ "tags": { "a": "2" } }""", 0, "ok", "[INFO] agent: Reload complete", "2")]
    [InlineData("""{ "tags": { "a": "2" }, }""", 1, "failed", "stays in effect: Error decoding", "1")]
    [InlineData("""{ "tags": { "a": "2" }, "label": "x" }""", 2, "partial", "incomplete: Changed settings", "2")]
    [InlineData("""{ "tags": { "a": "2" }, "log_level": "x" }""", 2, "partial", "incomplete: Invalid log level", "2")]
    [InlineData("""{ "tags": { "a": "BIG" } }""", 2, "partial", "incomplete: Failed to update tags", "1")]
    public void The_exit_code_the_log_and_the_statistics_have_the_result(
        string json, int status, string result, string logged, string tag)
    {
        Agent agent = Start("n1", "-config-file=" + Write("c.json", """{ "tags": { "a": "1" } }"""));
        Assert.Null(Info(agent)["reload"]);
        Write("c.json", json.Replace("BIG", new string('x', 600), StringComparison.Ordinal));

        CliResult reload = agent.Cli("reload");

        JsonNode info = Info(agent);
        Assert.Equal((status, result, tag), (reload.ExitCode, (string?)info["reload"]!["result"], (string?)info["tags"]!["a"]));
        Assert.Contains(logged.Split(": ")[^1], reload.Output, StringComparison.Ordinal);
        agent.Process.WaitForOutput(logged);
    }

    [Fact]
    public void The_new_handlers_are_listed_as_soon_as_the_reload_is_answered()
    {
        Agent agent = Start("n1", "-config-file=" + Write("c.json", "{}"));
        using RpcConnection client = agent.Connect();
        for (int round = 0; round < 10; round++)
        {
            Write("c.json", $$"""{ "event_handlers": ["user:e{{round}}=true"] }""");

            client.Call("reload", hasReplyBody: true);

            object? handlers = client.Call("handlers", hasReplyBody: true).Body!["Handlers"];
            object? handler = Assert.Single((IEnumerable<object?>)handlers!);
            Assert.Equal($"user:e{round}", ((IReadOnlyDictionary<string, object?>)handler!)["Events"]);
        }
    }

    [Fact]
    public void A_tags_file_that_cannot_be_written_makes_the_reload_incomplete()
    {
        Directory.CreateDirectory(PathOf("state"));
        Agent agent = Start("n1", "-tags-file=" + PathOf("state/tags"));
        Assert.Equal(0, agent.Cli("reload").ExitCode);

        Directory.Delete(PathOf("state"), recursive: true);

        Assert.Equal(2, agent.Cli("reload").ExitCode);
    }

    [Fact]
    public void Configured_tags_do_not_replace_those_of_a_tags_file()
    {
        Agent agent = Start("n1", "-tags-file=" + PathOf("tags"), "-config-file=" + Write("more.json", "{}"));
        agent.Run("tags", "-set=keep=me");
        Write("more.json", """{"tags": {"zone": "a"}}""");

        Assert.Equal(2, agent.Cli("reload").ExitCode);

        Assert.Contains("keep", File.ReadAllText(PathOf("tags")), StringComparison.Ordinal);
        Assert.DoesNotContain("zone", agent.Run("members"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_changed_keyring_file_makes_the_reload_incomplete()
    {
        Agent agent = Start("n1", "-keyring-file=" + Write("keys", $"[\"{Keys.First}\"]"));
        agent.Run("keys", $"-install={Keys.Second}");
        Assert.Equal(0, agent.Cli("reload").ExitCode);

        Write("keys", $"[\"{Keys.Second}\"]");

        Assert.Equal(2, agent.Cli("reload").ExitCode);
    }

    [Fact]
    public void A_gossip_key_is_refused_as_the_key_of_a_signer()
    {
        string key = CliResult.Of(Binaries.Ours, "keygen").Output.Trim();
        Agent agent = Start("n1", $"-encrypt={key}", "-config-file=" + Write("c.json", "{}"));
        string path = Write("c.json", $$"""{ "signers": { "deploy": ["anna:{{key}}"] } }""");

        CliResult[] results =
            [agent.Cli("reload"), CliResult.Of(Binaries.Ours, "agent", "-check", "-bind=127.0.0.1", $"-encrypt={key}", $"-config-file={path}")];

        Assert.All(results, result => Assert.Contains("its key is a gossip key", result.Output + result.Error, StringComparison.Ordinal));
        Assert.DoesNotContain(key, agent.Run("info") + agent.Process.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void Concurrent_reloads_and_signals_all_end()
    {
        Agent agent = Start("n1", "-config-file=" + Write("c.json", "{}"));
        Write("c.json", "{");
        SerfProcess[] commands =
            [.. Enumerable.Range(0, 8).Select(_ => Keep(new SerfProcess(Binaries.Ours, ["reload", $"-rpc-addr={agent.Rpc}"])))];
        agent.Process.Send(Signal.Hangup);

        Assert.All(commands, command =>
        {
            Assert.Equal(1, command.WaitForExit());
            Assert.StartsWith("Reload failed.", command.Output, StringComparison.Ordinal);
        });
    }

    [Fact]
    public void A_failed_revocation_and_lost_protection_are_visible()
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("anna.key")).Output.Trim();
        Directory.CreateDirectory(PathOf("conf"));
        string signers = $$"""{ "signers": { "deploy": ["anna:{{key}}"], "wipe": [] } }""";
        string file = Write("conf/signers.json", signers);
        string address = NextAddress();
        Agent agent = Keep(new Agent(Binaries.Ours, "n1", address, [$"-config-dir={PathOf("conf")}", HttpPort.Flag(address)]));
        agent.Started().Process.WaitForOutput($"[INFO] agent: Signers of \"deploy\": anna:{key}\n");
        using HttpPort port = new(address);

        File.WriteAllText(file, """{ "signers": { "deploy": [,] } }""");
        agent.Process.Send(Signal.Hangup);
        agent.Process.WaitForOutput("[ERR] agent: Reload failed");
        JsonNode shown = Info(agent)["signers"]!;
        Assert.Equal(($"anna:{key}", "nobody"), ((string?)shown["deploy"], (string?)shown["wipe"]));
        AwaitMetrics(
            "serf_last_reload_successful 0", "serf_protected_names 2",
            $"serf_signer_info{{name=\"deploy\",signer=\"anna\",key=\"{key}\"}} 1",
            "serf_signer_info{name=\"wipe\",signer=\"\",key=\"\"} 1");

        File.Delete(file);
        Write("conf/signers.json.dpkg-old", signers);
        CliResult reload = agent.Cli("reload");

        Assert.Equal(0, reload.ExitCode);
        Assert.Matches("(?s)signers.json.dpkg-old.*Warning: \"deploy\" was removed from signers", reload.Error);
        agent.Process.WaitForOutput("[WARN] agent: \"deploy\" was removed from signers");
        Assert.Null(Info(agent)["signers"]);
        AwaitMetrics("serf_last_reload_successful 1", "serf_protected_names 0");

        void AwaitMetrics(params string[] lines) => Eventually.True(
            "the metrics", TimeSpan.FromSeconds(10), () => !lines.Except(port.Get("/metrics").Body.Split('\n')).Any());
    }

    [Theory]
    [InlineData("-event-store=")]
    [InlineData("-snapshot=")]
    public void A_start_warns_of_protection_that_was_lost_since_the_last_run(string flag)
    {
        Directory.CreateDirectory(PathOf("conf"));
        string file = Write("conf/signers.json", """{ "signers": { "deploy": [] } }""");
        Assert.Empty(Lost());
        File.Delete(file);
        Assert.Equal(["\"deploy\""], Lost(reloaded: """{ "signers": { "wipe": [] } }"""));
        File.Delete(file);
        Assert.Equal(["\"wipe\""], Lost());
        Assert.Empty(Lost());

        string[] Lost(string? reloaded = null)
        {
            Agent agent = Start("n1", $"-config-dir={PathOf("conf")}", flag + PathOf("state"));
            agent.Process.WaitForOutput("Received event: member-join");
            if (reloaded is not null)
            {
                File.WriteAllText(file, reloaded);
                agent.Run("reload");
            }

            agent.Process.Send(Signal.Kill);
            agent.Process.WaitForExit();
            return [.. agent.Process.Output.Split('\n')
                .Where(line => line.Contains("now run without a signature", StringComparison.Ordinal))
                .Select(line => line.Split("agent: ")[1].Split(' ')[0])];
        }
    }

    [Fact]
    public void The_unit_reloads_an_agent_with_a_token_and_its_socket_allows_nothing_else()
    {
        string socket = PathOf("reload.sock");
        Dictionary<string, string> environment = new() { ["SERF_RELOAD_SOCKET"] = socket };
        string config = Write("c.json", """{ "rpc_auth": "token" }""");
        Agent agent = Keep(new Agent(Binaries.Ours, "n1", NextAddress(), [$"-config-file={config}"], environment)).Started();
        string command = File.ReadLines(Path.Combine(Binaries.RepositoryRoot(), "dist", "serf.service"))
            .Single(line => line.StartsWith("ExecReload=", StringComparison.Ordinal))
            .Replace("ExecReload=/usr/bin/serf", Binaries.Ours, StringComparison.Ordinal);

        Assert.Equal(0, CliResult.Of("env", $"SERF_RELOAD_SOCKET={socket}", "SERF_RPC_AUTH=token", "sh", "-c", command).ExitCode);
        Write("c.json", "{");
        Assert.Equal(1, CliResult.Of("env", $"SERF_RELOAD_SOCKET={socket}", "SERF_RPC_AUTH=token", "sh", "-c", command).ExitCode);

        Assert.Equal("Error reloading: Authentication required\n", agent.Cli("reload").Output);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(socket));
        Assert.All(["members", "leave", "info"], name => Assert.EndsWith(
            "Unsupported command\n", CliResult.Of(Binaries.Ours, name, $"-rpc-addr=unix://{socket}").Output, StringComparison.Ordinal));
    }

    [Fact]
    public void An_agent_without_the_commands_is_no_success()
    {
        Require.Peer();
        Agent peer = StartPeer("n1");

        CliResult reload = peer.CliOf(Binaries.Ours, "reload");
        CliResult ready = peer.CliOf(Binaries.Ours, "wait", "-ready");

        Assert.Equal((1, 1), (reload.ExitCode, ready.ExitCode));
        Assert.Contains("Send it SIGHUP", reload.Output, StringComparison.Ordinal);
        Assert.Contains("does not support -ready", ready.Output, StringComparison.Ordinal);
    }

    private static JsonNode Info(Agent agent) => JsonNode.Parse(agent.Run("info", "-format=json"))!;
}

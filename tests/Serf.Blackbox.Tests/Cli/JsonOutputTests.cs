using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Deploys;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Cli;

/// <summary>A command that accepts <c>-format=json</c> prints JSON in all its modes.</summary>
public sealed class JsonOutputTests : DeployCluster
{
    // In this order, each succeeds.
    private static readonly string[] _lines =
    [
        "members", "members -detailed -role=web", "wait", "info", "top", "reachability", "rtt web", "version", "version -v",
        "handlers", "handlers -skip=true", "keys -list", "keys -rotate", "invite", "invite -list", "dashboard",
        "event hello", "event -wait hello", "event -follow hello", "event -batch=1 hello",
        "event -dry-run hello", "event -keep hello v1", "query load", "query -batch=1 load",
        "run -n -- echo hi", "run -n -batch=1 -check=true -- echo hi", "run -n -dry-run -- true",
        "deploy -before=pwd app v1 -- echo hi", "deploy -dry-run app v2 -- true", "deploy app v2 -- true",
        "rollback -dry-run app", "rollback app", "deploy app v3 -- true", "rollback app",

        // These have nothing to do.
        "rollback app", "rollback -dry-run app", "rollback app v1", "deploy app v1",
        "deploy -dry-run app v1", "event -keep hello v1", "event -keep -dry-run hello v1",

        "kept", "kept app", "kept -delete app",
        "queue -create jobs", "queue", "queue -list", "queue -retry-failed jobs", "queue -drain", "queue -resume",
        "queue -delete jobs", "history -since=7d",
    ];

    // These run until they are interrupted, or read their input. Their own tests read their JSON.
    private static readonly string[] _streaming = ["decode", "monitor", "watch"];

    [Fact]
    public void Every_command_with_the_flag_is_tried()
    {
        IEnumerable<string> commands = Regex.Matches(CliResult.Of(Binaries.Ours, "help").Output, @"(?m)^    ([a-z-]+)  ")
            .Select(match => match.Groups[1].Value)
            .Where(name => CliResult.Of(Binaries.Ours, "help", name).Output.Contains("\n  -format=", StringComparison.Ordinal));

        Assert.Equal(commands.Order(), _lines.Select(line => line.Split(' ')[0]).Concat(_streaming).Distinct().Order());
    }

    [Fact]
    public void Each_mode_prints_nothing_but_json()
    {
        Machine web = Server(
            "web", Web, "-event-handler=user:hello=true", "-event-handler=query:load=echo 1", HttpPort.Flag(NextAddress()));

        foreach (string line in _lines)
        {
            string[] words = line.Split(' ');
            CliResult result = Anna(web, [words[0], "-format=json", .. words[1..]]);

            Assert.True(result.ExitCode == 0 && IsJson(result.Output), $"{line}: {result}");
        }
    }

    [Fact]
    public void A_repeated_rollback_has_the_lines_of_one_that_changes_no_node()
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Server("web2", Web);
        Machine ci = Server("ci");
        Ship(web1, "v1");
        Ship(web1, "v2");
        Machine.Succeed(Anna(web1, "rollback", "app"));

        CliResult repeat = Anna(web1, "rollback", "-format=json", "app");

        Assert.Equal(
            ["web1 True", "web2 True"],
            repeat.Output.TrimEnd().Split('\n').Select(line => JsonNode.Parse(line)!).Select(one => $"{one["node"]} {(bool?)one["success"]}"));
        Assert.Empty(Anna(web1, "rollback", "app").Output);
        Assert.Equal("[]", JsonNode.Parse(Anna(web1, "rollback", "-format=json", "-dry-run", "app").Output)!["batches"]!.ToJsonString());

        ShutDown(web1, ci);
        ShutDown(web2, ci);
        Assert.Equal("{\"rolled_back\":true,\"version\":\"v1\"}\n", Anna(ci, "rollback", "-format=json", "app").Output);
    }

    [Fact]
    public void An_event_an_invite_and_the_version_have_their_fields()
    {
        Machine web = Server("web", "-event-handler=user:hello=echo hi");

        JsonNode sent = JsonNode.Parse(web.Run("event", "-format=json", "hello"))!;
        JsonNode made = JsonNode.Parse(web.Run("invite", "-format=json", "-uses=2", "-expires=2d"))!;
        Machine.Succeed(Keep(new Machine("new", PathOf("new"), NextAddress())).Join((string)made["token"]!));
        JsonNode invite = JsonNode.Parse(web.Run("invite", "-list", "-format=json"))!["invites"]![0]!;
        JsonNode version = JsonNode.Parse(web.Run("version", "-format=json"))!;

        Assert.Equal(("hello", true), ((string?)sent["event"], (bool?)sent["coalesce"]));
        AwaitMatch(web, 0, "hi", "history", $"-id={sent["id"]}", "-follow");
        Assert.Equal(
            ((string?)made["invites"]![0]!["id"], "open", 2, "[\"new\"]"),
            ((string?)invite["id"], (string?)invite["state"], (int?)invite["uses"], invite["admitted"]!.ToJsonString()));
        Assert.Equal(
            $"{version["hashicorp_serf"]}\nAgent Protocol: {version["protocol"]} (Understands back to: {version["protocol_min"]})\n"
            + $"Serf.Native {version["serf_native"]}\n",
            web.Run("version"));
    }

    [Fact]
    public void A_script_that_asks_for_only_the_ID_gets_it_in_any_format()
    {
        Assert.Matches(@"^\d+-[0-9a-f]{16}\n$", Server("web").Run("event", "-format=json", "-print-id", "hello"));
    }

    // One value, or one on each line.
    private static bool IsJson(string output)
    {
        Utf8JsonReader reader = new(Encoding.UTF8.GetBytes(output), new JsonReaderOptions { AllowMultipleValues = true });
        try
        {
            while (reader.Read())
            {
                reader.Skip();
            }

            return output is ['{' or '[', ..];
        }
        catch (JsonException)
        {
            return false;
        }
    }
}

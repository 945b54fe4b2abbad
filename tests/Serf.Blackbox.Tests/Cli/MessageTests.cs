using System;
using System.Collections.Generic;
using System.IO;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Cli;

/// <summary>Errors and warnings reach the user, once, wherever stdout goes.</summary>
public sealed class MessageTests : InviteTest
{
    private Dictionary<string, string> Home => new() { ["HOME"] = Folder };

    [Theory]
    [InlineData("members -tag bad", "Error: Invalid tag: 'bad'\n")]
    [InlineData("agent -tag bad", "==> Error: Invalid tag: 'bad'\n")]
    public void A_fatal_error_is_on_both_streams_and_once_where_they_are_one(string words, string error)
    {
        Require.Tool("script");
        string command = $"'{Binaries.Ours}' {words}";

        Assert.Equal(new CliResult(error, error, 1), CliResult.Of("sh", "-c", command));
        Assert.Equal(new CliResult(error, "", 1), CliResult.Of("sh", "-c", command + " 2>&1"));
        foreach (string redirection in (string[])["", " >/dev/null", " 2>/dev/tty"])
        {
            Assert.Equal(
                error.Replace("\n", "\r\n", StringComparison.Ordinal),
                CliResult.Of("script", "-qec", command + redirection, "/dev/null").Output);
        }
    }

    [Theory]
    [InlineData("members")]
    [InlineData("agent")]
    public void A_wrong_flag_prints_the_help_only_if_stderr_is_no_terminal(string name)
    {
        Require.Tool("script");
        const string Reason = "flag provided but not defined: -tga; did you mean \"-tag\"?";
        string command = $"'{Binaries.Ours}' {name} -tga";
        string help = CliResult.Of(Binaries.Ours, "help", name).Output;

        CliResult shown = CliResult.Of("script", "-qec", command + " >/dev/null", "/dev/null");
        CliResult saved = CliResult.Of("script", "-qec", $"{command} 2>'{PathOf("errors")}'", "/dev/null");

        Assert.Equal(
            (1, $"{Reason}\r\nUsage: serf {name} [options]\r\nFor options and examples, run \"serf help {name}\".\r\n"),
            (shown.ExitCode, shown.Output));
        Assert.Equal((1, $"{help}\n{Reason}\n"), (saved.ExitCode, File.ReadAllText(PathOf("errors"))));
    }

    [Fact]
    public void An_agent_that_gives_up_joining_says_so_on_stderr()
    {
        CliResult result = CliResult.Of(
            Binaries.Ours, "agent", $"-bind={NextAddress()}:17946", $"-rpc-addr=unix://{PathOf("rpc")}",
            $"-retry-join={NextAddress()}:17946", "-retry-max=1", "-retry-interval=1s");

        Assert.Equal((1, "==> Error: maximum retry join attempts made, exiting\n"), (result.ExitCode, result.Error));
    }

    [Fact]
    public void No_error_takes_the_place_of_a_key()
    {
        Assert.Equal(0, CliResult.Of(Binaries.Ours, "keygen", $"-sign={PathOf("key")}").ExitCode);

        CliResult again = CliResult.Of(Binaries.Ours, "keygen", $"-sign={PathOf("key")}");

        Assert.Equal((1, ""), (again.ExitCode, again.Output));
        Assert.Contains("file exists", again.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("init -dir=/dev/null/serf")]
    [InlineData("join serf1:cut")]
    [InlineData("join - </dev/null")]
    [InlineData("invite -cancel=- </dev/null")]
    [InlineData("invite -rpc-addr=")]
    public void An_error_of_a_setup_command_is_only_on_stderr(string words)
    {
        CliResult result = CliResult.Of("sh", Home, ["-c", $"'{Binaries.Ours}' {words}"]);

        Assert.Equal((1, ""), (result.ExitCode, result.Output));
        Assert.Matches(@"\AError.*\n\z", result.Error);
    }

    [Fact]
    public void An_error_of_reset_is_only_on_stderr()
    {
        Machine machine = Blank("web1");
        Machine.Succeed(machine.Init());

        CliResult result = machine.Cli("reset", $"-dir={machine.Folder}");

        Assert.Equal(1, result.ExitCode);
        Assert.DoesNotContain("add -yes", result.Output, StringComparison.Ordinal);
        Assert.Contains("add -yes", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Keygen_refuses_a_mistyped_flag_without_repeating_its_value()
    {
        CliResult result = CliResult.Of(Binaries.Ours, "keygen", "-sing=secret");

        Assert.Equal((1, ""), (result.ExitCode, result.Output));
        Assert.EndsWith("did you mean \"-sign\"?\n", result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("=secret", result.Error, StringComparison.Ordinal);
        Assert.Empty(CliResult.Of(Binaries.Ours, "keygen").Error);
    }

    [Fact]
    public void A_token_is_refused_as_a_tag_and_hidden_in_errors()
    {
        Machine web1 = First();
        string token = web1.Invite().Trim();
        (string Words, string Error)[] cases =
        [
            ($"tags -set=t={token}", "a tag must not contain a token"),
            ($"tags -set={token}=t", "a tag must not contain a token"),
            ($"tags -set={token}", "Invalid tag"),
            ($"members -rpc-addr={token}", "not an address"),
            ($"query -timeout={token} load", "invalid value"),
            ($"rtt {token}", "Could not find"),
        ];

        Assert.All(cases, one =>
        {
            CliResult result = web1.Cli(one.Words.Split(' '));
            Machine.Fail(result, one.Error);
            Assert.DoesNotContain(token[^30..], result.Output + result.Error, StringComparison.Ordinal);
        });
        Assert.DoesNotContain("serf1:", web1.Cli("members").Output, StringComparison.Ordinal);
        Assert.Equal(0, web1.Cli("tags", "-set=peer=serf1:7946").ExitCode);
    }

    [Fact]
    public void An_event_that_lacks_its_signature_names_the_flag()
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", $"-sign={PathOf("key")}").Output.Trim();
        File.WriteAllText(PathOf("signers.json"), $$"""{"signers": {"dep*": ["anna:{{key}}"]} }""");
        Agent agent = Start("alpha", $"-config-file={PathOf("signers.json")}", "-event-handler=user=true");

        CliResult sent = agent.Cli("event", "deploy");
        CliResult awaited = agent.Cli("event", "-wait", "deploy");

        Machine.Fail(sent, "it is not signed", "-sign=KEY");
        Assert.Equal(sent, agent.Cli("event", "-print-id", "deploy"));
        Machine.Fail(awaited, "it is not signed", "-sign=KEY");
        Assert.Empty(agent.Cli("event", "other").Error);
        Assert.Empty(agent.Cli("event", $"-sign={PathOf("key")}", "deploy").Error);
    }

    [Fact]
    public void Top_lists_events_in_a_pipe()
    {
        Agent agent = Start("alpha", "-event-handler=user=exit 3");
        Assert.Equal(1, agent.Cli("event", "-wait", "deploy", "v7").ExitCode);

        Assert.Matches("deploy v7 .* 1 failed; alpha: exit status 3", agent.Run("top"));
        JsonNode last = Assert.Single(JsonNode.Parse(agent.Run("top", "-format=json"))!["events"]!.AsArray())!;
        Assert.Equal(("deploy", "1 failed; alpha: exit status 3"), ((string)last["name"]!, (string)last["result"]!));
    }

    [Fact]
    public void The_directory_of_init_is_named_by_commands_and_by_an_agent_that_does_not_use_it()
    {
        Machine machine = Blank("web1", ".serf");
        Machine.Succeed(machine.Init());
        string start = $"serf agent -config-dir={machine.Folder}";

        Machine.Fail(CliResult.Of(Binaries.Ours, Home, ["members"]), $"dial unix {machine.Socket}", start);
        Assert.Matches($"^==> Warning: .* is not encrypted.*{Regex.Escape(start)}\n$", WarningsOf(Home));
        Assert.Contains(start, WarningsOf(Home, $"-encrypt={Convert.ToBase64String(new byte[32])}"), StringComparison.Ordinal);
        Assert.Contains(start, (string)JsonNode.Parse(WarningsOf(Home, "-log-format=json"))!["message"]!, StringComparison.Ordinal);
        Assert.Empty(WarningsOf(Home, $"-config-dir={machine.Folder}/../.serf/"));
        Assert.Empty(WarningsOf(Home, $"-config-file={machine.Configuration}"));
    }

    [Fact]
    public void After_init_a_bare_agent_is_refused_with_the_command_that_starts_the_node()
    {
        Machine machine = Blank("web1", ".serf");
        Machine.Succeed(machine.Init());

        Machine.Fail(CliResult.Of(Binaries.Ours, Home, ["agent"]), $"serf agent -config-dir={machine.Folder}");
        Machine.Fail(CliResult.Of(Binaries.Ours, Home, ["agent", "-check"]), $"serf agent -config-dir={machine.Folder}");
    }

    [Theory]
    [InlineData("SERF_ENCRYPT_KEY", "")]
    [InlineData("SERF_AGENT_ENCRYPT_KEY", "\"\"")]
    [InlineData("SERF_AGENT_KEYRING_FILE", "")]
    public void An_empty_key_variable_is_named_unless_there_is_another_key(string name, string value)
    {
        Dictionary<string, string> environment = Home;
        environment[name] = value;

        Machine.Fail(CliResult.Of(Binaries.Ours, environment, ["agent", "-bind=127.0.0.1"]), $"{name} is set but empty");
        Machine.Fail(CliResult.Of(Binaries.Ours, environment, ["agent", "-check"]), $"{name} is set but empty");
        Assert.Empty(WarningsOf(environment, $"-encrypt={Convert.ToBase64String(new byte[32])}"));
    }

    [Fact]
    public void Commands_a_clean_restart_and_a_failed_join_do_not_fill_the_log()
    {
        Machine web1 = First();
        Machine web2 = Add("web2", web1);
        web2.AwaitAlive(2);
        web2.Process.Send(Signal.Terminate);
        Assert.Equal(0, web2.Process.WaitForExit(Machine.Patience));
        web2.Start();
        web1.AwaitAlive(2);
        web2.AwaitAlive(2);
        web2.Process.Send(Signal.Terminate);
        Assert.Equal(0, web2.Process.WaitForExit(Machine.Patience));
        Assert.DoesNotMatch("Accepted client|Refuting a dead", web2.Process.Output);

        web1.Kill();
        web2.Start().Process.WaitForOutput(", retrying in ", Machine.Patience);
        Assert.Matches(@"agent: Join failed: failed to join .*refused, retrying in ", web2.Process.Output);
        Assert.DoesNotContain("error joining", web2.Process.Output, StringComparison.Ordinal);
    }

    /// <summary>Starts and stops an agent.</summary>
    /// <returns>Its stderr.</returns>
    private string WarningsOf(Dictionary<string, string> environment, params string[] flags)
    {
        using SerfProcess agent = new(
            Binaries.Ours,
            ["agent", $"-bind={NextAddress()}:17946", $"-rpc-addr=unix://{PathOf(Path.GetRandomFileName())}", .. flags],
            environment);
        agent.WaitForOutput("Log data will now stream", Machine.Patience);
        agent.Send(Signal.Kill);
        _ = agent.WaitForExit();
        return agent.Error;
    }
}

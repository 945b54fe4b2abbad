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

    [Theory]
    [InlineData("SERF_ENCRYPT_KEY", "")]
    [InlineData("SERF_AGENT_ENCRYPT_KEY", "\"\"")]
    [InlineData("SERF_AGENT_KEYRING_FILE", "")]
    public void An_empty_key_variable_is_named_unless_there_is_another_key(string name, string value)
    {
        Dictionary<string, string> environment = Home;
        environment[name] = value;

        Assert.Equal($"==> Warning: {name} is set but empty, so this agent is not encrypted\n", WarningsOf(environment));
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

using System;
using System.Collections.Generic;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>The RPC port as a socket file that by default only its owner may use.</summary>
public sealed class UnixSocketTests : BlackboxTest
{
    private string SocketPath => PathOf("serf.sock");

    private string Address => "unix://" + SocketPath;

    [Fact]
    public void An_agent_serves_and_commands_connect()
    {
        Agent agent = StartOnFile("n1");

        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(SocketPath));
        Assert.Contains($"                       RPC addr: '{Address}'\n", agent.Process.Output, StringComparison.Ordinal);
        Assert.StartsWith("n1 ", Cli("members", $"-rpc-addr={Address}").Output, StringComparison.Ordinal);
        Assert.Equal(0, InEnvironment("event", "deploy").ExitCode);
        Assert.Equal("Graceful leave complete\n", InEnvironment("leave").Output);
        Assert.Equal(0, agent.Process.WaitForExit());
        Assert.False(File.Exists(SocketPath));
    }

    [Fact]
    public void A_configuration_file_can_name_the_socket_file()
    {
        string config = Write("config.json", $$"""{ "rpc_addr": "{{Address}}" }""");
        SerfProcess agent = Keep(new SerfProcess(
            Binaries.Ours, ["agent", "-node=n1", $"-bind={NextAddress()}:17946", $"-config-file={config}"]));
        agent.WaitForOutput("Log data will now stream");

        Assert.Equal(0, Cli("info", $"-rpc-addr={Address}").ExitCode);
    }

    [Fact]
    public void A_dead_agents_file_is_replaced_and_a_living_ones_is_not()
    {
        Agent killed = StartOnFile("n1");
        killed.Process.Send(Signal.Kill);
        killed.Process.WaitForExit();
        Assert.True(File.Exists(SocketPath));
        Assert.Equal(
            (1, $"Error connecting to Serf agent: dial unix {SocketPath}: connect: connection refused\n"),
            Outcome(Cli("members", $"-rpc-addr={Address}")));

        Agent agent = StartOnFile("n2");
        CliResult second = Cli("agent", "-node=n3", $"-bind={NextAddress()}:17946", $"-rpc-addr={Address}");

        Assert.Equal(1, second.ExitCode);
        Assert.EndsWith(
            $"==> Error starting RPC listener: listen unix {SocketPath}: bind: address already in use\n",
            second.Output,
            StringComparison.Ordinal);
        Assert.StartsWith("n2 ", Cli("members", $"-rpc-addr={Address}").Output, StringComparison.Ordinal);
        Assert.False(agent.Process.HasExited);
    }

    [Fact]
    public void Without_an_agent_the_reason_is_told()
    {
        string longPath = PathOf(new string('x', 120));
        Assert.Equal(
            (1, $"Error connecting to Serf agent: dial unix {SocketPath}: connect: no such file or directory\n"),
            Outcome(Cli("members", $"-rpc-addr={Address}")));
        Assert.Contains(
            "path too long", Cli("members", $"-rpc-addr=unix://{longPath}").Output, StringComparison.Ordinal);
        Assert.Equal(
            (1, "Error connecting to Serf agent: dial unix: missing path\n"),
            Outcome(Cli("members", "-rpc-addr=unix://")));
    }

    // The last of two equal flags counts.
    [Fact]
    public void A_group_gets_the_socket_file_after_each_start()
    {
        string[] group = CliResult.Of("sh", ["-c", "id -gn; id -g"]).Output.Split('\n');
        foreach (string name in group[..2])
        {
            Agent agent = Start("n1", $"-rpc-addr={Address}", $"-rpc-group={name}");
            Assert.Equal($"660 {group[1]}\n", CliResult.Of("stat", ["-c", "%a %g", SocketPath]).Output);
            agent.Process.Send(Signal.Kill);
            agent.Process.WaitForExit();
        }
    }

    [Fact]
    public void A_reload_opens_and_closes_the_socket_file()
    {
        string group = CliResult.Of("sh", ["-c", "id -g"]).Output.Trim();
        Start("n1", $"-rpc-addr={Address}", "-config-file=" + Write("group.json", "{}"));
        (int, string) Reload(string settings)
        {
            Write("group.json", settings);
            return (Cli("reload", $"-rpc-addr={Address}").ExitCode, CliResult.Of("stat", ["-c", "%a %g", SocketPath]).Output);
        }

        Assert.Equal((0, $"660 {group}\n"), Reload($$"""{"rpc_group": "{{group}}"}"""));
        Assert.Equal((2, $"660 {group}\n"), Reload("""{"rpc_group": "no-such-group"}"""));
        Assert.Equal((0, $"600 {group}\n"), Reload("{}"));
    }

    [Theory]
    [InlineData("-rpc-mode=rw", "\"rw\" is not a file mode such as 0660")]
    [InlineData("-rpc-group=no-such-group", "rpc_group \"no-such-group\" is not in /etc/group")]
    [InlineData("-rpc-mode=0666", "Every user on this machine can control this agent")]
    [InlineData("-rpc-group=54321", "The group of the RPC socket cannot enter")]
    [InlineData("-rpc-group=54321 -rpc-mode=0640", "rpc_mode does not let it write")]
    [InlineData("-rpc-group=54321 -rpc-addr=127.0.0.1:0", "rpc_addr is not a Unix socket")]
    public void The_check_finds_a_wrong_group_or_mode(string flags, string expected)
    {
        string closed = Directory.CreateDirectory(PathOf("closed"), (UnixFileMode)0x1C0).FullName;
        CliResult result = Cli(
            ["agent", "-check", $"-bind={NextAddress()}", $"-rpc-addr=unix://{closed}/rpc", .. flags.Split(' ')]);
        Assert.Contains(expected, result.Output + result.Error, StringComparison.Ordinal);
    }

    private Agent StartOnFile(string name) => Start(name, $"-rpc-addr={Address}");

    private static CliResult Cli(params string[] arguments) => CliResult.Of(Binaries.Ours, arguments);

    private CliResult InEnvironment(params string[] arguments) => CliResult.Of(
        Binaries.Ours, new Dictionary<string, string> { ["SERF_RPC_ADDR"] = Address }, arguments);

    private static (int, string) Outcome(CliResult result) => (result.ExitCode, result.Output);
}

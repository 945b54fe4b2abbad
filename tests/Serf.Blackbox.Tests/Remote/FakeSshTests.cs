using System;
using System.Collections.Generic;
using System.IO;
using System.Text.RegularExpressions;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Remote;

/// <summary>Client commands through an <c>ssh</c> that records its arguments, and runs the command itself.</summary>
public sealed partial class FakeSshTests : CommandCluster
{
    private readonly Agent _web;

    public FakeSshTests()
    {
        _web = Webs(1, Handler(), "-event-handler=query:load=echo 0.5")[0];
        Directory.CreateDirectory(PathOf("bin"));
        File.CreateSymbolicLink(PathOf("bin/serf"), Binaries.Ours);
        Write("login", "");
        WriteProgram("bin/ssh", $"""
            #!/bin/sh
            echo "$*" >> {PathOf("logins")}
            echo $$ >> {PathOf("sessions")}
            for command; do :; done
            export SERF_RPC_ADDR={_web.Rpc}
            . {PathOf("login")}
            eval "exec $command"
            """);
    }

    [Fact]
    public void Commands_print_and_exit_as_on_the_server()
    {
        string sign = $"-sign={PathOf("anna")}";
        _web.Run("event", "-wait", Archive(), "deploy", "v0");

        // The plan of a rollout depends on whether the last one has failed.
        Assert.Equal(1, _web.Cli("run", sign, "-batch=1", "--", "false").ExitCode);
        string[] commands =
        [
            "members", "members -format=json", "members -name=(", "rtt nobody", "keys -list", "queue", "wait -alive=1",
            "wait -alive=2 -timeout=1ms", "reachability", "query load", "event other", "invite", "force-leave nobody",
            "history -id=1-0000000000000000", "completion nodes", $"event -wait -file={PathOf("app.tar")} deploy v1",
            $"run {sign} -- echo one; echo two", $"run {sign} -batch=1 -- exit 3", $"run {sign} -dry-run -- true",
        ];

        Assert.All(commands, command =>
        {
            Assert.Equal(Comparable(_web.Cli(command.Split(' '))), Comparable(Remote(command.Split(' '))));

            // Later, another process may have this ID.
            Assert.False(Directory.Exists($"/proc/{Recorded("sessions")[^1]}"));
        });
        Assert.Equal(commands.Length, Recorded("logins").Length);
    }

    [Fact]
    public void The_address_of_the_dashboard_is_that_of_a_tunnel_whose_command_is_named()
    {
        string address = NextAddress();
        Agent served = Keep(new Agent(Binaries.Ours, "served", address, [HttpPort.Flag(address)])).Started();
        Write("login", $"export SERF_RPC_ADDR={served.Rpc}");

        CliResult result = Remote("dashboard");

        Assert.Equal(served.Run("dashboard").Replace(address, "127.0.0.1", StringComparison.Ordinal), result.Output);
        Assert.Contains($"ssh -fN -L {HttpPort.Port}:{address}:{HttpPort.Port} ", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Commands_of_several_steps_log_in_once()
    {
        string sign = $"-sign={PathOf("anna")}";
        string[] commands =
        [
            $"event {Archive()} deploy v1", "event -batch=1 deploy v2", $"event -keep {Archive()} deploy v3",
            "event -keep deploy v4", "rollback deploy", "kept", "kept -delete deploy", "query -batch=1 load",
            $"run {sign} -batch=1 -check=true {Archive()} -- true", "history", "top", "handlers", "info",
            $"deploy {sign} -check=true {Archive()} app v1 -- true", $"deploy {sign} app v2 -- true", "kept app",
            $"rollback {sign} app", $"kept -delete {sign} app",
        ];

        Assert.All(commands, command => AssertLogsInOnce(() => Remote(command.Split(' '))));
    }

    [Fact]
    public void The_choice_among_the_keys_of_the_ssh_agent_needs_no_further_login()
    {
        Require.Tool("ssh-agent");
        Write("session", $"""
            cd {Folder}
            export PATH={PathOf("bin")}:$PATH SERF_RPC_ADDR=ssh://web1
            ssh-add -q carl dora && serf "$@"
            """);
        Assert.All(["carl", "dora"], name => Assert.Equal(
            0, CliResult.Of("ssh-keygen", "-q", "-N", "", "-t", "ed25519", "-f", PathOf(name)).ExitCode));
        string signers = $"[\"dora:ssh-ed25519 {File.ReadAllText(PathOf("dora.pub")).Split(' ')[1]}\"]";
        Agent other = Node(
            "other", null, Handler(), Setting($"\"run_signers\": {signers}, \"signers\": {{\"*\": {signers}}}"));
        Write("login", $"SERF_RPC_ADDR={other.Rpc}");

        Assert.All(["run -- true", "event -sign=ssh-agent -wait deploy v1"], command => AssertLogsInOnce(
            () => CliResult.Of("ssh-agent", ["-a", PathOf($"{command[0]}.sock"), "sh", PathOf("session"), .. command.Split(' ')])));
    }

    [Fact]
    public void A_stop_passes_unread_output_and_needs_no_further_login()
    {
        SerfProcess run = BeginBlockedRun();

        run.Send(Signal.Terminate);

        AssertEnds(1, "Stopped on 1 node: web1", ResultOf(run));
        AwaitNoChildren();
        Assert.Single(Recorded("logins"));
    }

    [Fact]
    public void A_stalled_agent_reads_the_stop_although_it_cannot_send_its_output()
    {
        SerfProcess run = BeginBlockedRun();
        _web.Process.Send(Signal.Stop);

        run.Send(Signal.Interrupt);
        AwaitText(() => run.Error, "Stopping ");
        run.Send(Signal.Kill);
        run.WaitForExit();
        _web.Process.Send(Signal.Continue);

        AwaitNoChildren();
    }

    [Fact]
    public void The_address_becomes_arguments_and_the_socket_stays_one_word()
    {
        CliResult result = Remote("members", "-rpc-addr=ssh://a.b@[::1]:2222/no such/it's;$(id)");

        AssertEnds(1, Regex.Escape("dial ssh://a.b@[::1]:2222: dial unix /no such/it's;$(id): connect: no"), result);
        Assert.Matches("^-T -a .* -l a.b -p 2222 -- ::1 sh -c '.*' sh '", Assert.Single(Recorded("logins")));
        AssertEnds(0, "web1", Remote("completion", "nodes"));
        Assert.Equal([false, true], Array.ConvertAll(Recorded("logins"), line => line.Contains("BatchMode=yes")));
    }

    [Theory]
    [InlineData("sh")]
    [InlineData("zsh")]
    [InlineData("fish")]
    public void The_program_of_a_service_without_root_is_found(string shell)
    {
        Require.Tool(shell);
        Directory.CreateDirectory(PathOf("a home/.local/bin"));
        File.Delete(PathOf("bin/serf"));
        File.CreateSymbolicLink(PathOf("a home/.local/bin/serf"), Binaries.Ours);
        File.CreateSymbolicLink(PathOf("bin/sh"), "/bin/sh");
        Write("login", $"""
            exec env HOME='{PathOf("a home")}' PATH={PathOf("bin")} "$(command -v {shell})" -c "$command"
            """);

        AssertEnds(0, "web1 .*alive", Remote("members"));
        AssertEnds(1, "dial unix /no such/it's: ", Remote("members", "-rpc-addr=ssh://web1/no such/it's"));
    }

    [Fact]
    public void A_malformed_address_starts_nothing_and_is_not_repeated()
    {
        string[] addresses = ["", "-v", "-l@web1", "@web1", "a:secret@web1", "web 1", "web1:0", "web1:", "::1", "w/a\nb"];

        Assert.All(addresses, address => AssertEnds(
            1,
            @"\A([^:]*: invalid \w+ in the address; expected \S+\n)+\z",
            Remote("members", $"-rpc-addr=ssh://{address}")));
        AssertEnds(1, "serf once does not work through ssh", Remote("once", "key", "--", "true"));
        Assert.Empty(Recorded("logins"));
    }

    [Fact]
    public void A_failed_login_is_explained()
    {
        (string Login, string Error)[] cases =
        [
            ("exit 127", "serf is not in the PATH of ssh commands on web1, or is too old"),
            ("exit 0", @"ssh has ended before serf has started \(exit status 0\)"),
            (@"printf 'Log in as admin.\033[2J\r\n'; exit 142", @"142\)\nThe server has printed: Log in as admin[^\e\r]+2J\n"),
            ("exec yes", "the login has printed more than 64 KiB"),
            (@"printf 'no\033[2J\r\n' >&2; exit 255", @"dial ssh://web1: no[^\e\r]+2J\n"),
        ];

        foreach ((string login, string error) in cases)
        {
            Write("login", login);
            AssertEnds(1, error, Remote("members"));
        }

        AssertEnds(1, "cannot start ssh: no such file", CliResult.Of(
            "sh", "-c", $"PATH={Folder} exec {Binaries.Ours} members -rpc-addr=ssh://web1"));
    }

    [Fact]
    public void Text_of_a_login_is_skipped_or_shown_while_it_waits()
    {
        Write("login", $"head -c 65536 /dev/zero; echo Touch the key >&2; {Await("touched")}");

        SerfProcess members = BeginRemote("members");
        AwaitText(() => members.Error, "Touch the key");
        Write("touched", "");

        Assert.Equal(new CliResult(_web.Run("members"), "Touch the key\n", 0), ResultOf(members));
    }

    [Fact]
    public void A_signal_during_the_login_ends_ssh_and_its_children()
    {
        Write("login", Sleep);
        SerfProcess members = BeginRemote("members");
        string child = AwaitRecorded("children", 1)[0];
        Eventually.True("the child runs", Patience, () => IsRunning(child));

        members.Send(Signal.Interrupt);

        Assert.NotEqual(0, members.WaitForExit(Patience));
        AwaitNoChildren();
    }

    [Fact]
    public void Polling_pauses_between_logins_and_gives_up_if_the_first_is_refused()
    {
        Write("login", "echo 'Permission denied (publickey).' >&2; exit 255");
        AssertEnds(1, "Permission denied", Remote("wait", "-timeout=1h"));
        Assert.Single(Recorded("logins"));

        Write("login", "echo 'Connection refused' >&2; exit 255");
        AssertEnds(1, "Connection refused", Remote("wait", "-timeout=2s"));
        Assert.InRange(Recorded("logins").Length - 1, 1, 3);
    }

    [Theory]
    [InlineData("EventMemberJoin", "monitor")]
    [InlineData("Ack from", "query", "-timeout=1h", "nothing")]
    [InlineData("web1", "history", "-follow")]
    public void A_lost_connection_is_a_failure(string start, params string[] words)
    {
        Keep(_web.OpenQueryStream());
        SerfProcess command = BeginRemote(words);
        Eventually.True(start, Patience, () => Regex.IsMatch(command.Output, start), command.Describe);

        SerfProcess.Send(int.Parse(Assert.Single(Recorded("sessions"))), Signal.Kill);

        Assert.Equal(1, command.WaitForExit(Patience));
    }

    [Fact]
    public void Commands_that_change_the_node_name_it()
    {
        Assert.All(["tags -set=a=b", "reload", "leave"], command =>
        {
            CliResult result = Remote(command.Split(' '));
            Assert.Equal((0, "Node web1, through ssh://web1\n"), (result.ExitCode, result.Error));
        });
        Assert.Equal(0, _web.Process.WaitForExit(Patience));
    }

    private static CliResult Comparable(CliResult result) =>
        new(TimeOrId().Replace(result.Output, "*"), TimeOrId().Replace(result.Error, "*"), result.ExitCode);

    [GeneratedRegex(@"[\d.]+[mµ]?s\b|\b\d+-[0-9a-f]{16}\b")]
    private static partial Regex TimeOrId();

    private void AssertLogsInOnce(Func<CliResult> run)
    {
        int before = Recorded("logins").Length;
        CliResult result = run();
        Assert.True(result.ExitCode == 0, result.Output + result.Error);
        Assert.Equal(before + 1, Recorded("logins").Length);
    }

    /// <summary>Starts a command that prints more than all buffers hold, for a client whose output nobody reads.</summary>
    private SerfProcess BeginBlockedRun()
    {
        string client = $"serf run -sign={PathOf("anna")} 'yes | head -c 8000000; {Sleep}'";
        SerfProcess run = BeginWithSsh("sh", ["-c", $"mkfifo {PathOf("pipe")}; exec {client} 1<> {PathOf("pipe")}"]);
        AwaitRecorded("children", 1, Patience);
        AwaitText(() => File.ReadAllText($"/proc/{run.Id}/wchan"), "pipe_write");
        return run;
    }

    private CliResult Remote(params string[] words) => ResultOf(BeginRemote(words));

    private SerfProcess BeginRemote(params string[] words) => BeginWithSsh(Binaries.Ours, words);

    private SerfProcess BeginWithSsh(string program, string[] words) => Keep(new SerfProcess(
        program,
        words,
        new Dictionary<string, string>
        {
            ["SERF_RPC_ADDR"] = "ssh://web1",
            ["PATH"] = $"{PathOf("bin")}:{Environment.GetEnvironmentVariable("PATH")}",
        }));
}

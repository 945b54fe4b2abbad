using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Once;

/// <summary><c>serf once</c> with real agents.</summary>
public sealed class OnceTests : BlackboxTest
{
    [Fact]
    public void One_of_five_runs_the_job_and_votes_survive_a_restart_of_all()
    {
        Agent first = Voter("n0");
        Agent[] agents = [first, .. Enumerable.Range(1, 4).Select(number => Voter($"n{number}", first))];
        Array.ForEach(agents, agent => agent.AwaitStatuses("n0=alive n1=alive n2=alive n3=alive n4=alive"));
        SerfProcess[] calls = [.. agents.Append(first).Select(agent => Begin(agent, "job", "--", "echo", "ran"))];
        Assert.Equal([0, 3, 3, 3, 3, 3], calls.Select(call => call.WaitForExit()).Order());
        Assert.Equal("ran\n", string.Concat(calls.Select(call => call.Output + call.Error)));
        Array.ForEach(agents, agent => AwaitVoters(agent, "n0, n1, n2, n3, n4"));

        Array.ForEach(agents, agent => agent.Process.Send(Signal.Stop));
        Array.ForEach(agents, Kill);
        Agent again = Voter("n0");
        CliResult alone = again.Cli("once", "-timeout=3s", "-of=1", "new", "--", "true");
        Assert.Equal(4, alone.ExitCode);
        Assert.Matches("1 of 5 voters have answered; no answer from n1, n2, n3, n4.*serf once -reset-voters", alone.Error);
        Voter("n3", again);
        Voter("n4", again);
        Assert.Equal(3, again.Cli("once", "job", "--", "true").ExitCode);
        Assert.Equal(0, again.Cli("once", "new", "--", "true").ExitCode);
    }

    [Fact]
    public void A_key_stays_taken_when_its_voter_is_replaced_and_a_reset_follows_the_loss_of_another()
    {
        Agent first = Voter("n0");
        Assert.Equal(0, first.Cli("once", "key", "--", "true").ExitCode);
        Agent second = Voter("n1", first);
        first.Run("leave");
        Agent third = Voter("n2", second);
        AwaitVoters(third, "n1, n2");
        Assert.Equal(3, third.Cli("once", "key", "--", "true").ExitCode);
        Assert.Equal(0, third.Cli("once", "other", "--", "true").ExitCode);
        Assert.Equal(1, third.Cli("once", "-reset-voters").ExitCode);

        Kill(second);

        Eventually.True("the reset succeeds", TimeSpan.FromMinutes(1), () => third.Cli("once", "-reset-voters").Output == "The voters are now n2\n");
        Assert.Equal((3, 0), (third.Cli("once", "key", "--", "true").ExitCode, third.Cli("once", "new", "--", "true").ExitCode));
    }

    [Fact]
    public void New_nodes_that_reach_a_minority_of_their_join_addresses_run_nothing()
    {
        Agent first = Voter("n0");
        string[] absent = [.. Enumerable.Range(0, 4).Select(_ => $"-retry-join={NextAddress()}:1")];
        Agent second = Start("n1", [$"-event-store={PathOf("n1")}", $"-join={first.Gossip}", .. absent]);
        AwaitVoters(second, "n0, n1");

        CliResult call = second.Cli("once", "-timeout=3s", "key", "--", "true");

        Assert.Equal(4, call.ExitCode);
        Assert.Contains("5 addresses to join, but knows only 2 members", call.Error, StringComparison.Ordinal);
        Assert.Equal(0, second.Cli("once", "-of=2", "key", "--", "true").ExitCode);
    }

    [Fact]
    public void A_call_outlives_an_agent_that_is_killed_with_unread_requests()
    {
        Agent agent = Voter("n0");
        SerfProcess slow = Begin(agent, "-of=1", "job", "--", "sh", "-c", "echo ready; sleep 2");
        slow.WaitForOutput("ready\n");

        Kill(agent);

        Assert.Equal(0, slow.WaitForExit());
        Assert.Contains("the history and alerts lack this result", slow.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void The_result_of_a_command_that_ends_while_its_agent_restarts_reaches_the_history()
    {
        Agent agent = Voter("n0");
        string wait = $"echo ready; until [ -e '{PathOf("go")}' ]; do sleep 0.05; done; echo done; exit 7";
        SerfProcess slow = Begin(agent, "-daily=02:30", "job", "--", "sh", "-c", wait);
        slow.WaitForOutput("ready\n");
        Kill(agent);
        File.WriteAllText(PathOf("go"), "");
        slow.WaitForOutput("done\n");

        agent = Keep(new Agent(Binaries.Ours, "n0", agent.Address, [$"-event-store={PathOf("n0")}"])).Started();

        Assert.Equal(2, slow.WaitForExit());
        Eventually.True(
            "the history has the end",
            Eventually.Patience,
            () => agent.Run("history").Contains("ended on n0: exit status 7", StringComparison.Ordinal));
    }

    [Fact]
    public void The_only_voter_keeps_its_keys_under_another_name()
    {
        Agent first = Voter("n0");
        Assert.Equal(0, first.Cli("once", "-of=1", "key", "--", "true").ExitCode);
        Kill(first);

        Agent renamed = Start("n1", $"-event-store={PathOf("n0")}");

        Assert.Equal((0, 3), (renamed.Cli("once", "-of=1", "new", "--", "true").ExitCode, renamed.Cli("once", "key", "--", "true").ExitCode));
    }

    [Fact]
    public void Voters_that_are_all_renamed_keep_their_keys_and_leave_no_old_name()
    {
        Agent first = Voter("n0");
        Agent[] old = [first, Voter("n1", first), Voter("n2", first)];
        Array.ForEach(old, agent => AwaitVoters(agent, "n0, n1, n2"));
        Assert.Equal(0, first.Cli("once", "key", "--", "true").ExitCode);
        Array.ForEach(old, agent => agent.Process.Send(Signal.Stop));
        Array.ForEach(old, Kill);

        Agent renamed = Start("r0", $"-event-store={PathOf("n0")}");
        Start("r1", $"-event-store={PathOf("n1")}", $"-join={renamed.Gossip}");
        Start("r2", $"-event-store={PathOf("n2")}", $"-join={renamed.Gossip}");

        AwaitVoters(renamed, "r0, r1, r2");
        renamed.AwaitStatuses("r0=alive r1=alive r2=alive");
        Assert.Equal((0, 3), (renamed.Cli("once", "new", "--", "true").ExitCode, renamed.Cli("once", "key", "--", "true").ExitCode));
    }

    [Fact]
    public void A_copy_of_a_running_voter_is_a_voter_of_its_own()
    {
        Agent first = Voter("n0");
        Agent second = Voter("n1", first);
        AwaitVoters(second, "n0, n1");
        Assert.Equal(0, first.Cli("once", "key", "--", "true").ExitCode);
        Directory.CreateDirectory(PathOf("n2"));
        Array.ForEach(["head", "members", "votes"], file => File.Copy(PathOf($"n0/{file}"), PathOf($"n2/{file}")));

        Agent clone = Voter("n2", second);

        clone.Process.WaitForOutput("This node's data is a copy of that of n0, which stays a member");
        AwaitVoters(first, "n0, n1, n2");
        second.AwaitStatuses("n0=alive n1=alive n2=alive");
        Assert.Equal(3, clone.Cli("once", "key", "--", "true").ExitCode);
    }

    [Fact]
    public void A_run_holds_back_later_periods_even_after_the_restart_of_its_agent_and_is_in_the_history()
    {
        Agent agent = Voter("n0");
        SerfProcess slow = Begin(agent, "-daily=02:30", "job", "--", "sh", "-c", $"echo ready; until [ -e '{PathOf("go")}' ]; do sleep 0.05; done; exit 7");
        slow.WaitForOutput("ready\n");
        Kill(agent);
        agent = Keep(new Agent(Binaries.Ours, "n0", agent.Address, [$"-event-store={PathOf("n0")}"])).Started();

        CliResult next = agent.Cli("once", "-every=1h", "job", "--", "echo", "ran");

        Assert.Equal((3, ""), (next.ExitCode, next.Output));
        Assert.Contains("is still running on n0", next.Error, StringComparison.Ordinal);
        Assert.Equal("ran\n", agent.Run("once", "-every=1s", "-overlap", "job", "--", "echo", "ran"));
        File.WriteAllText(PathOf("go"), "");
        Assert.Equal(2, slow.WaitForExit());
        Eventually.True(
            "the history has the end", TimeSpan.FromSeconds(30), () => agent.Run("history", "-name=job").Contains("ended on n0: exit status 7", StringComparison.Ordinal));
    }

    [Fact]
    public void A_command_that_outlives_its_killed_caller_holds_back_later_periods_until_it_ends()
    {
        Agent agent = Voter("n0");
        SerfProcess slow = Begin(agent, "-daily=02:30", "job", "--", "sh", "-c", $"echo ready; until [ -e '{PathOf("go")}' ] || [ ! -d '{Folder}' ]; do sleep 0.05; done");
        slow.WaitForOutput("ready\n");
        slow.Send(Signal.Kill);

        Assert.Equal(3, agent.Cli("once", "-every=1s", "job", "--", "true").ExitCode);

        File.WriteAllText(PathOf("go"), "");
        Eventually.True("the next period runs", TimeSpan.FromSeconds(30), () => agent.Cli("once", "-every=1s", "job", "--", "true").ExitCode == 0);
        Assert.Contains("\"state\":\"skipped\",\"node\":\"n0\"", agent.Run("history", "-node=n0", "-format=json"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_run_that_is_killed_together_with_its_caller_ends_as_failed()
    {
        Agent agent = Voter("n0");

        agent.Cli("once", "-daily=02:30", "job", "--", "sh", "-c", "kill -9 $PPID $$");

        Eventually.True(
            "the history has the end",
            2 * Eventually.Patience,
            () => agent.Run("history").Contains("no result, because serf once was killed", StringComparison.Ordinal));
        Assert.Contains("Job job failed on n0", agent.Run("top"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("#!/bin/sh\r\necho ran\n", "needs \"/bin/sh\\r\"")]
    [InlineData("\u007fELF\0\0\0\0", "cannot start: exec format error")]
    public void A_program_that_cannot_start_leaves_the_key_to_a_script_without_an_interpreter_line(string content, string reason)
    {
        Agent agent = Voter("n0");

        CliResult broken = agent.Cli("once", "key", "--", WriteProgram("broken", content));

        Assert.Equal(1, broken.ExitCode);
        Assert.Contains(reason, broken.Error, StringComparison.OrdinalIgnoreCase);
        Assert.Equal("ran a b\n", agent.Run("once", "key", "--", WriteProgram("plain", "echo ran \"$1\"\n"), "a b"));
    }

    [Theory]
    [InlineData("exit 3", "exit status 3")]
    [InlineData("exit 4", "exit status 4")]
    [InlineData("kill -9 $$", "signal: killed")]
    public void A_failed_command_has_one_exit_code_and_keeps_its_key(string script, string reason)
    {
        Agent agent = Voter("n0");

        Assert.Equal(
            new CliResult("", $"Error: sh has failed: {reason}\n", 2),
            agent.Cli("once", "-of=1", "key", "--", "sh", "-c", script));
        Assert.Equal(new CliResult("", "", 3), agent.Cli("once", "-of=1", "key", "--", "true"));
    }

    [Theory]
    [InlineData("echo ready; exec sleep 60", "signal: interrupt")]
    [InlineData("trap 'kill $!; exit 130' INT; sleep 60 & echo ready; wait", "exit status 130")]
    public void A_command_that_ends_by_Ctrl_C_was_stopped(string script, string reason)
    {
        SerfProcess call = Begin(Voter("n0"), "-of=1", "key", "--", "sh", "-c", script);
        call.WaitForOutput("ready\n");

        call.Send(Signal.Interrupt);

        Assert.Equal((2, $"Error: sh was stopped: {reason}\n"), (call.WaitForExit(), call.Error));
    }

    [Fact]
    public void The_command_has_the_input_the_output_and_the_signals()
    {
        Agent agent = Voter("n0");
        string once = $"'{Binaries.Ours}' once -rpc-addr={agent.Rpc} -of=1";
        Assert.Equal(
            new CliResult("in\n", "-v\n", 0),
            CliResult.Of("sh", "-c", $"echo in | {once} a -- sh -c 'cat; echo $0 >&2' -v"));
        Assert.Equal(
            new CliResult("lives\n", "", 0),
            CliResult.Of("sh", "-c", $"trap '' HUP; {once} b -- sh -c 'kill -HUP $$; echo lives'"));

        foreach (Signal signal in new[] { Signal.Terminate, Signal.Interrupt, Signal.Hangup, Signal.User1 })
        {
            SerfProcess call = Begin(
                agent, "-of=1", $"{signal}", "--", "sh", "-c",
                $"trap 'kill $!; echo got; exit 0' {(int)signal}; sleep 60 & echo ready; wait");
            call.WaitForOutput("ready\n");
            call.Send(signal);
            Assert.Equal((0, "ready\ngot\n"), (call.WaitForExit(), call.Output));
        }
    }

    [Fact]
    public void A_key_with_a_period_is_free_again_in_the_next_one()
    {
        Agent agent = Voter("n0");
        Assert.Equal([0, 3], [Every("8760h", "year"), Every("8760h", "year")]);
        Assert.Equal(0, Every("1s", "second"));
        Eventually.True("the next second has come", TimeSpan.FromSeconds(30), () => Every("1s", "second") == 0);

        int Every(string period, string key) =>
            agent.Cli("once", "-of=1", $"-every={period}", key, "--", "true").ExitCode;
    }

    [Fact]
    public void Errors_go_to_standard_error_with_exit_code_1_and_take_no_key()
    {
        Agent agent = Voter("n0");
        AssertError("start it with -event-store", Start("plain", "-event-store=off").Cli("once", "key", "--", "true"));
        AssertError("refused", agent.Cli("once", $"-rpc-addr={NextAddress()}:{Agent.RpcPort}", "key", "--", "true"));
        AssertError("not found", agent.Cli("once", "-of=1", "key", "--", PathOf("missing")));
        AssertError("-of=1 key -- true", agent.Cli("once", "key", "-of=1", "--", "true"));
        AssertError("Expected KEY -- COMMAND", agent.Cli("once", "key", "true"));
        AssertError("whole number of seconds", agent.Cli("once", "-every=10ms", "key", "--", "true"));
        AssertError("time of day", agent.Cli("once", "-daily=24:00", "key", "--", "true"));
        AssertError("timeout", agent.Cli("once", "-timeout=0", "key", "--", "true"));
        Assert.Equal(0, agent.Cli("once", "-of=1", "key", "--", "true").ExitCode);

        static void AssertError(string text, CliResult result)
        {
            Assert.Equal((1, ""), (result.ExitCode, result.Output));
            Assert.Contains(text, result.Error.TrimEnd().Split('\n')[^1], StringComparison.Ordinal);
        }
    }

    [Fact]
    public void An_agent_that_cannot_write_its_vote_gives_none()
    {
        Agent agent = Voter("n0");
        Directory.CreateDirectory(PathOf("n0/votes"));

        CliResult result = agent.Cli("once", "-of=1", "-timeout=3s", "key", "--", "true");
        Assert.Equal(4, result.ExitCode);
        Assert.Contains("cannot store its vote: write ", result.Error, StringComparison.Ordinal);

        Directory.Delete(PathOf("n0/votes"));
        Assert.Equal(0, agent.Cli("once", "-of=1", "key", "--", "true").ExitCode);
    }

    private static void Kill(Agent agent)
    {
        agent.Process.Send(Signal.Kill);
        agent.Process.WaitForExit();
    }

    private static void AwaitVoters(Agent agent, string names) => Eventually.True(
        $"the voters are {names}", TimeSpan.FromSeconds(30), () => agent.Run("info").Contains($"voters = {names}\n", StringComparison.Ordinal));

    private Agent Voter(string name, Agent? seed = null) =>
        Start(name, [$"-event-store={PathOf(name)}", .. seed is null ? (string[])[] : [$"-join={seed.Gossip}"]]);

    private SerfProcess Begin(Agent agent, params string[] arguments) =>
        Keep(new SerfProcess(Binaries.Ours, ["once", $"-rpc-addr={agent.Rpc}", .. arguments]));
}

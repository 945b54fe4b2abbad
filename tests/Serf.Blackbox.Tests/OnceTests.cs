using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox;

/// <summary><c>serf once</c> with real agents.</summary>
public sealed class OnceTests : BlackboxTest
{
    [Fact]
    public void One_of_five_runs_each_job_while_a_majority_lives_and_votes_survive_a_restart_of_all()
    {
        Agent first = Voter("n0");
        Agent[] agents = [first, .. Enumerable.Range(1, 4).Select(number => Voter($"n{number}", first))];
        Array.ForEach(agents, agent => agent.AwaitStatuses("n0=alive n1=alive n2=alive n3=alive n4=alive"));
        for (int count = 5; count >= 3; count--)
        {
            SerfProcess[] calls =
                [.. agents[..count].Append(first).Select(agent => Begin(agent, $"job{count}", "--", "echo", "ran"))];
            Assert.Equal([0, .. Enumerable.Repeat(3, count)], calls.Select(call => call.WaitForExit()).Order());
            Assert.Equal("ran\n", string.Concat(calls.Select(call => call.Output + call.Error)));
            Kill(agents[count - 1]);
        }

        Assert.Equal(
            new CliResult("", "Error: no majority for new: 2 of 5 voters have answered; no answer from n2, n3, n4\n", 4),
            first.Cli("once", "-timeout=3s", "new", "--", "echo", "ran"));

        Array.ForEach(agents[..2], Kill);
        Agent again = Voter("n0");
        Assert.Equal(4, again.Cli("once", "-timeout=200ms", "-of=1", "new", "--", "true").ExitCode);
        Voter("n3", again);
        Voter("n4", again);
        Assert.Equal(3, again.Cli("once", "job3", "--", "true").ExitCode);
        Assert.Equal(0, again.Cli("once", "new", "--", "true").ExitCode);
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
        AssertError("start it with -event-store", Start("plain").Cli("once", "key", "--", "true"));
        AssertError("refused", agent.Cli("once", $"-rpc-addr={NextAddress()}:{Agent.RpcPort}", "key", "--", "true"));
        AssertError("not found", agent.Cli("once", "-of=1", "key", "--", PathOf("missing")));
        AssertError("Expected KEY -- COMMAND", agent.Cli("once", "key", "-of=1", "--", "true"));
        AssertError("whole number of seconds", agent.Cli("once", "-every=10ms", "key", "--", "true"));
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

    private Agent Voter(string name, Agent? seed = null) =>
        Start(name, [$"-event-store={PathOf(name)}", .. seed is null ? (string[])[] : [$"-join={seed.Gossip}"]]);

    private SerfProcess Begin(Agent agent, params string[] arguments) =>
        Keep(new SerfProcess(Binaries.Ours, ["once", $"-rpc-addr={agent.Rpc}", .. arguments]));
}

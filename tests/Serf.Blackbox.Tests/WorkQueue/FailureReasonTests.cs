using System;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>What a real persistent handler leaves behind when it fails.</summary>
public sealed class FailureReasonTests : BlackboxTest
{
    [Theory]
    [InlineData("python3", "input(); {}['address']", "failed", "exit status 1", "KeyError: 'address'")]
    [InlineData("node", "process.stdin.on('data', () => { throw new Error('no address'); });", "failed", "exit status 1", "Error: no address")]
    [InlineData("node", "require('./absent');", "waiting", "cannot start: exit status 1", "Error: Cannot find module './absent'")]
    public void The_job_and_its_history_have_the_exception(string program, string source, string state, string failure, string cause)
    {
        Require.Tool(program);
        Agent agent = StartWith($"{program} {Write("worker", source)}");

        string id = agent.Run("event", "-print-id", "mail", "anna").Trim();

        Eventually.True("the job has its reason", Eventually.Patience, () =>
        {
            JsonNode job = JsonNode.Parse(agent.Run("queue", $"-id={id}", "-format=json"))!;
            return ((string?)job["state"], (string?)job["reason"]) == (state, $"{failure}: {cause}");
        });
        Assert.Contains($"): {cause}\n", agent.Run("history", $"-id={id}"), StringComparison.Ordinal);
        string last = agent.Run("history", $"-id={id}", "-format=json");
        Assert.Equal(cause, (string?)JsonNode.Parse(last)!["results"]![0]!["last_line"]);
        Eventually.True("the agent prints it", Eventually.Patience, () => agent.Process.Error.Contains(cause, StringComparison.Ordinal));
    }

    [Fact]
    public void A_handler_that_outlives_a_killed_agent_can_print_and_finish_its_job()
    {
        string script = $"read -r line; echo begun >> {PathOf("runs")}; read -r line; echo working >&2; echo done >> {PathOf("runs")}";
        Agent agent = StartWith($"sh {Write("worker", script)}");
        agent.Run("event", "mail", "anna");
        AwaitRecorded("runs", 1);

        agent.Process.Send(Signal.Kill);

        Assert.Equal(["begun", "done"], AwaitRecorded("runs", 2));
    }

    private Agent StartWith(string command) => Start("alpha", $"-event-store={PathOf("events")}", $"-event-worker=one:mail={command}");
}

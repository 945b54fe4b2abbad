using System;
using System.Collections.Generic;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>The RPC client of docs/protocol/rpc.md#writing-a-client and its examples work.</summary>
public sealed class RpcPageTests : BlackboxTest
{
    private readonly Runbook _page = new(Path.Combine(Binaries.RepositoryRoot(), "docs", "protocol", "rpc.md"));

    [Fact]
    public void The_client_lists_members_asks_follows_and_answers()
    {
        Require.Tool("python3");
        Examples.CopyTo(Folder);
        string token = Write("token", "secret");
        Agent agent = Start(
            "web1", "-tag", "role=web", "-event-handler=query:load=echo 0.5", $"-rpc-auth-file={token}");
        Dictionary<string, string> variables = new()
        {
            ["SERF_RPC_ADDR"] = agent.Rpc, ["SERF_RPC_AUTH"] = "secret", ["PYTHONDONTWRITEBYTECODE"] = "1",
        };
        SerfProcess follower = Keep(new SerfProcess("python3", [PathOf("answer.py")], variables));

        CliResult example = CliResult.Of("python3", variables, [PathOf("example.py")]);
        Assert.Equal((_page["example.txt"], string.Empty), (example.Output, example.Error));

        // The follower may have begun after the event of the example.
        Eventually.True("an event is printed", TimeSpan.FromSeconds(30), () =>
        {
            CliResult.Of(Binaries.Ours, variables, ["event", "-coalesce=false", "config", "v2"]);
            return follower.Output.Contains("event config b'v2'\n", StringComparison.Ordinal);
        }, follower.Describe, TimeSpan.FromMilliseconds(200));
        AssertHeard(true, () => CliResult.Of(Binaries.Ours, variables, ["query", "version"])
            .Output.Contains("Response from 'web1': 1.4\n", StringComparison.Ordinal));
        Start("db1", $"-join={agent.Gossip}");
        follower.WaitForOutput("member-join db1\n");
    }

    [Fact]
    public void The_worker_runs_jobs_reports_failures_and_finishes_its_job_at_a_stop()
    {
        Require.Tool("python3");
        Examples.CopyTo(Folder);
        Agent agent = Start("web1", $"-event-store={PathOf("events")}");
        Dictionary<string, string> variables = new() { ["SERF_RPC_ADDR"] = agent.Rpc, ["PYTHONDONTWRITEBYTECODE"] = "1" };
        SerfProcess worker = Keep(new SerfProcess("python3", [PathOf("worker.py")], variables));
        Eventually.True(
            "the worker is known", TimeSpan.FromSeconds(30), () => agent.Run("queue").Contains("sleep", StringComparison.Ordinal), worker.Describe);

        Assert.Contains("slept", agent.Run("event", "-wait", "sleep", "0"), StringComparison.Ordinal);
        Assert.Contains("failed: ValueError", agent.Cli("event", "-wait", "sleep", "long").Output, StringComparison.Ordinal);
        string id = agent.Run("event", "-print-id", "sleep", "0.5").Trim();
        worker.WaitForOutput($"begin {id}\n");
        worker.Send(Signal.Terminate);

        Assert.Equal((0, ""), (worker.WaitForExit(), worker.Error));
        Eventually.True(
            "the job has succeeded", TimeSpan.FromSeconds(30), () => agent.Run("queue", $"-id={id}").Contains("succeeded", StringComparison.Ordinal), worker.Describe);
    }

    [Fact]
    public void The_client_uses_a_Unix_socket_and_a_token_file()
    {
        Require.Tool("python3");
        Examples.CopyTo(Folder);
        string token = Write("token", "secret\n");
        string address = $"unix://{PathOf("rpc")}";
        Start("web1", "-tag", "role=web", "-event-handler=query:load=echo 0.5", $"-rpc-auth-file={token}", $"-rpc-addr={address}");
        Dictionary<string, string> variables = new() { ["SERF_RPC_ADDR"] = address, ["SERF_RPC_AUTH_FILE"] = token };

        CliResult example = CliResult.Of("python3", variables, [PathOf("example.py")]);

        Assert.Equal((_page["example.txt"], string.Empty), (example.Output, example.Error));
    }
}

using System;
using System.Collections.Concurrent;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Channels;
using System.Threading.Tasks;
using Microsoft.Extensions.Hosting;
using Serf.Jobs.Rpc;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Serf.Native.Client;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>How jobs end that are stopped, canceled, timed out or stuck, with real agents.</summary>
[Trait("Category", "Long")]
public sealed class JobVerdictTests : IAsyncDisposable
{
    private static readonly TimeSpan _long = TimeSpan.FromMinutes(2);

    private readonly AgentFixture _fixture = new(AgentProcess.Ours);
    private readonly ConcurrentQueue<ClusterJob> _begun = [];

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_success_after_the_timeout_is_a_failure()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        (AgentConnection worker, ChannelReader<WorkRecord> records) =
            await WorkAsync(agent, new() { Timeout = TimeSpan.FromMilliseconds(50) });
        string id = await client.SendJobAsync("q", "x");
        WorkRecord job = await NextAsync(records);

        WorkRecord cancel = await NextAsync(records);
        await worker.Call(RpcJobCommands.FinishJob, new() { Run = job.Run, Failure = "" });

        Assert.Equal(("cancel", job.Run, "timeout"), (cancel.Kind, cancel.Run, cancel.Reason));
        JobResult result = await ResultAsync(client, id);
        Assert.Equal((JobStatus.Failed, "not finished within 50ms"), (result.Status, result.Failure));
    }

    [Fact]
    public async Task A_client_that_is_killed_after_its_stop_counts_nothing()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        string id = await client.SendJobAsync("q", "x");
        for (int deploy = 0; deploy < 3; deploy++)
        {
            (AgentConnection worker, ChannelReader<WorkRecord> records) = await WorkAsync(agent, new(), stops: true);
            Assert.Equal(1, (await NextAsync(records)).Attempt);
            worker.Close();
        }

        await client.HandleJobsAsync("q", SucceedAsync);
        Assert.Equal("attempt 1", (await ResultAsync(client, id)).Output);
    }

    [Theory]
    [InlineData("returns when it is canceled")]
    [InlineData("throws at the stop")]
    [InlineData("gives back at the stop")]
    public async Task A_job_that_a_stop_interrupts_runs_again_and_counts_nothing(string manner)
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync("a");
        await using TestHost host = await TestHost.StartAsync("app", null, "Agent=" + agent.RpcAddress);
        IHostApplicationLifetime lifetime = host.Get<IHostApplicationLifetime>();
        await host.Cluster.HandleJobsAsync("q", async (job, cancel) =>
        {
            if (manner == "returns when it is canceled")
            {
                await ReturnWhenCanceledAsync(job, cancel);
                return;
            }

            await ReturnWhenCanceledAsync(job, lifetime.ApplicationStopping);
            if (manner == "throws at the stop")
            {
                throw new OperationCanceledException();
            }

            job.GiveBack();
        });
        string id = await client.SendJobAsync("q", "x");
        await TestHost.UntilAsync(() => !_begun.IsEmpty, "the run");

        if (manner == "returns when it is canceled")
        {
            await host.Cluster.DisposeAsync();
        }
        else
        {
            lifetime.StopApplication();
        }

        await client.HandleJobsAsync("q", SucceedAsync);
        Assert.Equal("attempt 1", (await ResultAsync(client, id)).Output);
    }

    [Fact]
    public async Task A_canceled_job_frees_its_handler_on_another_node()
    {
        (AgentProcess agent, ISerfCluster worker) = await StartAsync("a");
        (_, ISerfCluster client) = await StartAsync("b", "-join=" + agent.GossipAddress);
        await worker.HandleJobsAsync(
            "q", (job, cancel) => job.Text == "endless" ? ReturnWhenCanceledAsync(job, cancel) : default);
        string id = await client.SendJobAsync("q", "endless");
        await TestHost.UntilAsync(() => !_begun.IsEmpty, "the run");
        string next = await client.SendJobAsync("q", "next");

        Assert.False(await client.RetryJobAsync(id));
        Assert.True(await client.CancelJobAsync(id));

        Assert.Equal(JobStatus.Succeeded, (await ResultAsync(client, next)).Status);
        Assert.Equal(JobStatus.Canceled, (await ResultAsync(client, id)).Status);
        Assert.False(await client.CancelJobAsync(id));
        Assert.False(await client.CancelJobAsync(next));
    }

    [Fact]
    public async Task A_failed_job_can_be_retried()
    {
        (_, ISerfCluster client) = await StartAsync("a");
        await client.HandleJobsAsync(
            "q", (job, cancel) => job.Attempt == 1 ? throw new IOException() : SucceedAsync(job, cancel));
        string id = await client.SendJobAsync("q", "x");
        Assert.Equal(JobStatus.Failed, (await ResultAsync(client, id)).Status);

        Assert.True(await client.RetryJobAsync(id));

        Assert.Equal("attempt 2", (await ResultAsync(client, id)).Output);
        ClusterException unknown =
            await Assert.ThrowsAsync<ClusterException>(() => client.RetryJobAsync("9" + id).AsTask());
        Assert.Equal(ClusterError.Rejected, unknown.Error);
    }

    [Fact]
    public async Task An_output_above_the_limit_fails_the_job()
    {
        (_, ISerfCluster client) = await StartAsync("a");
        string largest = new('\u00e4', 2048);
        await client.HandleJobsAsync("q", (job, _) =>
        {
            job.Output = largest + job.Text;
            return default;
        });

        Assert.Equal(largest, (await ResultAsync(client, await client.SendJobAsync("q", ""))).Output);
        Assert.Equal(
            "the output has 4097 bytes, and the limit is 4096: store it elsewhere, and return its address",
            (await ResultAsync(client, await client.SendJobAsync("q", "x"))).Failure);
    }

    [Fact]
    public async Task A_frozen_application_is_named_and_loses_its_jobs_until_it_answers()
    {
        (AgentProcess agent, _) = await StartAsync("a");
        (AgentProcess other, ISerfCluster client) = await StartAsync("b", "-join=" + agent.GossipAddress);
        using RpcRelay relay = new(agent.RpcAddress);
        ISerfCluster frozen = await _fixture.ConnectAsync(new() { Address = relay.Address, Timeout = _long });
        await frozen.HandleJobsAsync(
            "q", ReturnWhenCanceledAsync, new() { Concurrency = 2, Timeout = TimeSpan.FromSeconds(1) });
        TaskCompletionSource thaw = new(TaskCreationOptions.RunContinuationsAsynchronously);
        relay.Freeze = thaw.Task;
        string[] ids = await Task.WhenAll(Enumerable.Range(0, 5).Select(n => client.SendJobAsync("q", $"{n}").AsTask()));

        await TestHost.UntilAsync(
            () => agent.Warnings.Any(static line => line.Contains("does not answer", StringComparison.Ordinal)),
            "the warning");
        await TestHost.UntilAsync(IsNamedAsync, "the state");
        await using (await client.HandleJobsAsync("q", SucceedAsync))
        {
            JobResult[] results = await Task.WhenAll(ids.Select(id => ResultAsync(client, id)));
            Assert.All(results, static result => Assert.Equal(("b", "attempt 1"), (result.Node, result.Output)));
        }

        thaw.SetResult();
        await TestHost.UntilAsync(async () => !await IsNamedAsync(), "the answer");
        string later = await client.SendJobAsync("q", "later");
        await TestHost.UntilAsync(() => _begun.Any(job => job.Id == later), "a new run");
        Assert.All(_begun, job => Assert.Equal(later, job.Id));

        async Task<bool> IsNamedAsync() =>
            (await other.SucceedAsync("queue")).Contains("application does not answer: a", StringComparison.Ordinal);
    }

    private static ValueTask SucceedAsync(ClusterJob job, CancellationToken cancel)
    {
        job.Output = $"attempt {job.Attempt}";
        return default;
    }

    private static Task<JobResult> ResultAsync(ISerfCluster client, string id) =>
        client.WaitForJobAsync(id).AsTask().WaitAsync(_long);

    private static Task<WorkRecord> NextAsync(ChannelReader<WorkRecord> records) =>
        records.ReadAsync().AsTask().WaitAsync(_long);

    /// <summary>A worker that knows only the protocol of release 1.19.</summary>
    /// <param name="stops">It returns when it has a job, and the agent has its stop.</param>
    private static async Task<(AgentConnection, ChannelReader<WorkRecord>)> WorkAsync(
        AgentProcess agent, WorkRequest work, bool stops = false)
    {
        Channel<WorkRecord> records = Channel.CreateUnbounded<WorkRecord>();
        AgentConnection connection =
            await AgentConnection.OpenAsync(AgentAddress.Parse(agent.RpcAddress), "", _long, default);
        RpcResponse reply = await connection.Call(
            RpcJobCommands.Work,
            work with { Name = ByteString.FromText("q"), Handler = "" },
            body => records.Writer.TryWrite(AgentConnection.Read<WorkRecord>(body)));
        if (stops)
        {
            await records.Reader.WaitToReadAsync().AsTask().WaitAsync(_long);
            await connection.Stop(reply.Sequence);
        }

        return (connection, records.Reader);
    }

    private async ValueTask ReturnWhenCanceledAsync(ClusterJob job, CancellationToken cancel)
    {
        _begun.Enqueue(job);
        await Task.WhenAny(Task.Delay(Timeout.Infinite, cancel));
    }

    private async Task<(AgentProcess, ISerfCluster)> StartAsync(string name, params string[] flags)
    {
        AgentProcess agent = _fixture.NewAgent(name);
        await agent.StartAsync([$"-event-store={agent.Folder}/store", .. flags]);
        return (agent, await _fixture.ConnectAsync(new() { Address = agent.RpcAddress }));
    }
}

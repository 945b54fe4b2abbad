using System;
using System.Collections.Concurrent;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Serf.Library.Tests.Client;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Hosting;

public sealed class FatalHandlerExceptionTests
{
    private const int Limit = 180_000;

    private readonly MailHandler _handler = new();

    [Fact(Timeout = Limit)]
    public async Task An_embedded_node_does_not_retry()
    {
        await using TestHost host = await TestHost.StartAsync("a", AddHandler);

        await CheckEventsAsync(host.Cluster, runCount: 1);
    }

    [Fact(Timeout = Limit)]
    public async Task A_test_cluster_does_not_retry()
    {
        await using TestCluster test = new(seed: 1);
        ISerfCluster node = await test.AddAsync("a");
        await using TestHost host = await TestHost.StartAsync("a", serf =>
        {
            serf.Services.AddSingleton(node);
            AddHandler(serf);
        });

        await CheckEventsAsync(node, runCount: 1, test);
        await CheckJobsAsync(node, runCount: 1);
    }

    [Fact(Timeout = Limit)]
    public async Task An_agent_does_not_retry()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "a");
        await agent.StartAsync($"-event-store={agent.Folder}/store");
        await using TestHost host = await TestHost.StartAsync("app", AddHandler, "Agent=" + agent.RpcAddress);

        await CheckEventsAsync(host.Cluster, runCount: 1);
        await CheckJobsAsync(host.Cluster, runCount: 1);
    }

    private void AddHandler(SerfBuilder serf) =>
        serf.AddEventHandler<MailHandler>("notice", new() { Retries = 1 }).Services.AddSingleton(_handler);

    private async Task CheckEventsAsync(ISerfCluster cluster, int runCount, TestCluster? test = null)
    {
        foreach (string text in (string[])["first", "bad", "down", "last"])
        {
            await cluster.PublishAsync("notice", text);
        }

        if (test is not null)
        {
            await test.AdvanceAsync(TimeSpan.FromMinutes(1));
        }

        await TestHost.UntilAsync(() => _handler.Texts.Contains("last"), "the last event");
        string[] expected = ["first", .. Enumerable.Repeat("bad", runCount), "down", "down", "last"];
        Assert.Equal(expected, _handler.Texts);
    }

    private static async Task CheckJobsAsync(ISerfCluster cluster, int runCount)
    {
        MailHandler handler = new();
        await using IAsyncDisposable worker =
            await cluster.HandleJobsAsync("mail", (job, _) => handler.SendAsync(job.Text), new() { Retries = 1 });

        string id = await cluster.SendJobAsync("mail", "bad");
        JobResult result = await cluster.WaitForJobAsync(id);

        Assert.Equal(JobStatus.Failed, result.Status);
        Assert.EndsWith(": no address", result.Failure, StringComparison.Ordinal);
        Assert.Equal(runCount, handler.Texts.Count);
        handler.IsMended = true;
        Assert.True(await cluster.RetryJobAsync(id));
        Assert.Equal(JobStatus.Succeeded, (await cluster.WaitForJobAsync(id)).Status);
    }

    private sealed class MailHandler : IClusterEventHandler
    {
        public ConcurrentQueue<string> Texts { get; } = [];

        public bool IsMended { get; set; }

        public ValueTask HandleAsync(ClusterEvent received, CancellationToken cancel) => SendAsync(received.Text);

        public ValueTask SendAsync(string text)
        {
            Texts.Enqueue(text);
            return text switch
            {
                "bad" when !IsMended => throw new FatalHandlerException("no address"),
                "down" => throw new InvalidOperationException("the server is down"),
                _ => ValueTask.CompletedTask,
            };
        }
    }
}

using System;
using System.Collections.Concurrent;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Serf.Library.Tests.Client;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Hosting;

/// <summary>The start and the stop of an application.</summary>
public sealed class LifecycleTests
{
    private readonly Work _work = new();

    [Fact(Timeout = 120_000)]
    public async Task A_call_starts_the_node_and_handlers_wait_for_the_application()
    {
        await using TestHost host = new("a", AddHandler);
        _work.Allowed.SetResult();

        await using IEventSubscription events = await host.Cluster.SubscribeAsync("x");
        await host.Cluster.PublishAsync("x", "1");
        Assert.Equal("1", (await events.FirstAsync()).Text);
        await host.Host.StartAsync();

        await TestHost.UntilAsync(() => !_work.Done.IsEmpty, "the handler");
        Assert.Equal(["1"], _work.Done);
    }

    [Fact(Timeout = 120_000)]
    public async Task A_call_before_the_start_reports_a_wrong_setting()
    {
        await using TestHost host = new("a", null, "EncryptionKey=short");

        await Assert.ThrowsAsync<ArgumentException>(async () => await host.Cluster.PublishAsync("x", "1"));
        await Assert.ThrowsAsync<ArgumentException>(async () => await host.Cluster.WatchMembersAsync().FirstAsync());
        await Assert.ThrowsAsync<ArgumentException>(() => host.Host.StartAsync());
    }

    [Fact(Timeout = 120_000)]
    public async Task A_node_with_a_wrong_key_is_unhealthy()
    {
        await using TestHost a = await TestHost.StartAsync("a", null, "EncryptionKey=AQEBAQEBAQEBAQEBAQEBAQ==");
        await using TestHost b = await TestHost.StartAsync(
            "b", null, "EncryptionKey=AgICAgICAgICAgICAgICAg==", $"Join={a.Address}");

        Assert.Equal(HealthStatus.Unhealthy, await b.HealthAsync());
    }

    [Fact(Timeout = 120_000)]
    public async Task After_the_shutdown_timeout_a_node_does_not_wait_for_a_silent_member()
    {
        await using TestCluster cluster = new();
        ISerfCluster node = await cluster.AddAsync("a");
        await cluster.AddAsync("b");
        await using TestHost host = await TestHost.StartAsync("a", serf => serf.Services.AddSingleton(node));
        cluster.Partition("b");
        await node.PublishAsync("x", "unconfirmed");
        long start = cluster.Time.GetTimestamp();

        await host.Host.StopAsync(new CancellationToken(canceled: true));

        Assert.InRange(cluster.Time.GetElapsedTime(start), TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1.5));
    }

    [Fact(Timeout = 180_000)]
    public async Task A_client_starts_before_its_agent()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        _work.Allowed.SetResult();
        await using TestHost host = await TestHost.StartAsync("a", AddHandler, $"Agent={agent.RpcAddress}");
        Assert.Equal(HealthStatus.Unhealthy, await host.HealthAsync());
        ClusterException error =
            await Assert.ThrowsAsync<ClusterException>(async () => await host.Cluster.PublishAsync("x", "0"));
        Assert.Equal(ClusterError.AgentUnreachable, error.Error);

        await agent.StartAsync();
        await TestHost.UntilAsync(() => host.Cluster.State == ClusterState.Joined, "the connection");
        await host.Cluster.PublishAsync("x", "1");

        await TestHost.UntilAsync(() => _work.Done.Contains("1"), "the event");
    }

    [Fact(Timeout = 120_000)]
    public async Task A_stop_lets_handlers_finish_and_use_the_node()
    {
        await using TestHost host = await StartWithThreeEventsAsync();

        Task stopping = host.Host.StopAsync();
        await TestHost.UntilAsync(() => Has(host, "Events left: 3"), "the wait for the handler");
        _work.Allowed.SetResult();
        await stopping;

        Assert.Equal(["1", "2", "3"], _work.Done);
        Assert.False(Has(host, "not handled"));
    }

    [Fact(Timeout = 120_000)]
    public async Task A_stop_counts_the_events_that_its_timeout_leaves_and_those_that_come_later()
    {
        await using TestHost host = await StartWithThreeEventsAsync();
        using CancellationTokenSource timeout = new();

        Task stopping = host.Host.StopAsync(timeout.Token);
        await TestHost.UntilAsync(() => Has(host, "Events left: 3"), "the wait for the handler");
        await DeliverAsync(host, "4");
        await timeout.CancelAsync();
        await stopping;

        await TestHost.UntilAsync(() => Has(host, "Events not handled: 4"), "the count");
        Assert.Equal(ClusterState.Stopped, host.Cluster.State);
    }

    [Fact(Timeout = 120_000)]
    public async Task Services_without_a_host_can_be_disposed_synchronously()
    {
        ISerfCluster cluster;
        using (ServiceProvider services = new ServiceCollection().AddLogging().AddMetrics()
            .AddSerf(options => options.Node.Bind = "127.0.0.1:0").Services.BuildServiceProvider())
        {
            cluster = services.GetRequiredService<ISerfCluster>();
            await cluster.PublishAsync("x", "1");
        }

        Assert.True(cluster.Completion.IsCompletedSuccessfully);
    }

    private static bool Has(TestHost host, string text) =>
        host.Lines.Any(line => line.Text.Contains(text, StringComparison.Ordinal));

    // The subscription is newer than the handler, and gets each event after it.
    private static async Task DeliverAsync(TestHost host, string text)
    {
        await using IEventSubscription events = await host.Cluster.SubscribeAsync("x");
        await host.Cluster.PublishAsync("x", text);
        await events.FirstAsync();
    }

    private void AddHandler(SerfBuilder serf) => serf.AddEventHandler<Handler>("x").Services.AddSingleton(_work);

    private async Task<TestHost> StartWithThreeEventsAsync()
    {
        TestHost host = await TestHost.StartAsync("a", AddHandler);
        foreach (string text in (string[])["1", "2", "3"])
        {
            await DeliverAsync(host, text);
        }

        return host;
    }

    private sealed class Work
    {
        public TaskCompletionSource Allowed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ConcurrentQueue<string> Done { get; } = [];
    }

    private sealed class Handler(Work work, ISerfCluster cluster, IHostApplicationLifetime lifetime)
        : IClusterEventHandler
    {
        public async ValueTask HandleAsync(ClusterEvent received, CancellationToken cancel)
        {
            bool isEarly = !lifetime.ApplicationStarted.IsCancellationRequested;
            await work.Allowed.Task.WaitAsync(cancel);
            await cluster.PublishAsync("done", received.Text, cancel: cancel);
            work.Done.Enqueue(isEarly ? "too early" : received.Text);
        }
    }
}

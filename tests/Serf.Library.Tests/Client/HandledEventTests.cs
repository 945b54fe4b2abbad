using System;
using System.Collections.Concurrent;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Serf.Native.Front;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>Which of the events that a client receives become jobs when their name becomes a queue.</summary>
[Trait("Category", "Long")]
public sealed class HandledEventTests : IAsyncDisposable
{
    private readonly AgentFixture _fixture = new(AgentProcess.Ours);
    private readonly Mail _mail = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_those_after_the_end_of_the_handler_do(bool hasStore)
    {
        (AgentProcess seed, ISerfCluster sender) = await StartAsync();
        AgentProcess agent = _fixture.NewAgent("b");
        await agent.StartAsync(hasStore ? [$"-event-store={agent.Folder}/store"] : ["-event-store=off"]);
        await agent.JoinAsync(seed.GossipAddress);
        await using (TestHost host = await StartHostAsync("Agent=" + agent.RpcAddress))
        {
            await UntilKeptAsync(seed, sender, isKept: false);
            await sender.PublishAsync("mail", "handled");
            await TestHost.UntilAsync(() => _mail.Texts.Contains("handled"), "the event");
        }

        if (hasStore)
        {
            // Until then the agent keeps the events for the handler.
            await agent.SucceedAsync("handlers", "-skip=app test/Mail");
        }

        await UntilKeptAsync(seed, sender, isKept: true);

        Assert.Equal("probe", await FirstJobAsync(sender));
    }

    [Fact]
    public async Task A_handler_that_comes_and_goes_on_an_open_stream_counts_only_meanwhile()
    {
        (AgentProcess agent, ISerfCluster client) = await StartAsync();
        IEventSubscription events = await client.SubscribeAsync();

        // The agent refuses a handler with this name, so it uses the stream, as those of release 1.19 do.
        ((ClusterFront)client).AddHandler("mail", "Mail #1", _mail.HandleAsync);
        await ((ClusterFront)client).AnnounceHandlersAsync();
        await agent.SucceedAsync("reload");
        await client.PublishAsync("mail", "handled");
        await TestHost.UntilAsync(() => _mail.Texts.Contains("handled"), "the event");
        Assert.DoesNotContain("mail", await agent.SucceedAsync("queue"), StringComparison.Ordinal);

        await ((ClusterFront)client).DrainAsync();
        await UntilKeptAsync(agent, client, isKept: true);

        Assert.Equal("probe", await FirstJobAsync(client));
        Assert.Equal(
            ["handled", "probe"], await _fixture.RunAsync(events.Take(2).Select(static one => one.Text).ToListAsync()));
    }

    [Fact]
    public async Task Those_of_a_subscription_or_of_a_read_only_client_do()
    {
        (AgentProcess agent, ISerfCluster client) =
            await StartAsync("""{"rpc_auth": "write", "rpc_read_auth": "read"}""");
        await client.SubscribeAsync("mail");
        await using TestHost host = await StartHostAsync("Agent=" + agent.RpcAddress, "Token=read");

        await client.PublishAsync("mail", "observed");
        await TestHost.UntilAsync(() => _mail.Texts.Contains("observed"), "the event");

        Assert.Equal("observed", await FirstJobAsync(client));
    }

    // Members learn of a change of handlers a moment later.
    private static Task UntilKeptAsync(AgentProcess agent, ISerfCluster sender, bool isKept) => TestHost.UntilAsync(
        async () =>
        {
            await sender.PublishAsync("mail", "probe");
            return (await agent.SucceedAsync("queue")).Contains("mail", StringComparison.Ordinal) == isKept;
        },
        isKept ? "an unhandled event" : "the handler");

    private async Task<string> FirstJobAsync(ISerfCluster client)
    {
        TaskCompletionSource<string> first = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await client.HandleJobsAsync(
            "mail",
            (job, _) =>
            {
                first.TrySetResult(job.Text);
                return default;
            });
        return await _fixture.RunAsync(first.Task);
    }

    private async Task<(AgentProcess, ISerfCluster)> StartAsync(string settings = "{}")
    {
        AgentProcess agent = _fixture.NewAgent("a");
        await File.WriteAllTextAsync(agent.Folder + "/serf.json", settings);
        await agent.StartAsync($"-event-store={agent.Folder}/store", $"-config-file={agent.Folder}/serf.json");
        string? token = settings == "{}" ? null : "write";
        return (agent, await _fixture.ConnectAsync(new() { Address = agent.RpcAddress, Token = token }));
    }

    private Task<TestHost> StartHostAsync(params string[] settings) => TestHost.StartAsync(
        "app",
        serf =>
        {
            serf.Services.AddSingleton(_mail);
            serf.AddEventHandler<Mail>("mail");
        },
        settings);

    private sealed class Mail : IClusterEventHandler
    {
        public ConcurrentQueue<string> Texts { get; } = [];

        public ValueTask HandleAsync(ClusterEvent received, CancellationToken cancel)
        {
            Texts.Enqueue(received.Text);
            return default;
        }
    }
}

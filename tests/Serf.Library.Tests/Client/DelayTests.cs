using System;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Threading.Tasks;
using Serf.Library.Tests.Embedded;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>Delayed jobs of applications, with real agents.</summary>
[Trait("Category", "Long")]
public sealed class DelayTests : IAsyncDisposable
{
    private static readonly TimeSpan _long = TimeSpan.FromMinutes(2);
    private static readonly SendJobOptions _later = new() { Delay = TimeSpan.FromSeconds(2) };

    private readonly AgentFixture _agents = new(AgentProcess.Ours);
    private readonly NodeFixture _nodes = new();

    public async ValueTask DisposeAsync()
    {
        await _nodes.DisposeAsync();
        await _agents.DisposeAsync();
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 1)]
    [InlineData(false, 1 << 20)]
    [InlineData(true, 1 << 20)]
    public async Task A_job_starts_at_its_time_with_the_trace_of_its_sender(bool isSigned, int size)
    {
        AgentProcess agent = _agents.NewAgent("a");
        string keyFile = agent.Folder + "/app.key";
        string config = agent.Folder + "/signers.json";
        string key = await AgentProcess.KeygenAsync(keyFile);
        await File.WriteAllTextAsync(config, isSigned ? $$$"""{"signers": {"*": ["app:{{{key}}}"]}}""" : "{}");
        await agent.StartAsync(
        [
            $"-event-store={agent.Folder}/store", "-config-file=" + config,
            "-event-handler=one:q=echo $(date +%s%3N) $TRACEPARENT $(tr -cd x | wc -c)",
        ]);
        ISerfCluster client =
            await _agents.ConnectAsync(new() { Address = agent.RpcAddress, SigningKeyFile = isSigned ? keyFile : null });
        using Activity request = new Activity("request").Start();
        DateTimeOffset earliest = DateTimeOffset.UtcNow + _later.Delay;

        await client.SendJobAsync("q", "beyond the signature's lifetime", new SendJobOptions { Delay = TimeSpan.FromDays(100) });
        JobReceipt receipt = await client.SendJobAsync("q", new string('x', size), _later);
        JobResult result = await client.WaitForJobAsync(receipt.Id).AsTask().WaitAsync(_long);

        string[] printed = result.Output!.Split(' ');
        Assert.Equal($"{size}", printed[2].Trim());
        Assert.InRange(long.Parse(printed[0], CultureInfo.InvariantCulture), earliest.ToUnixTimeMilliseconds(), long.MaxValue);
        Assert.StartsWith($"00-{request.TraceId}-", printed[1], StringComparison.Ordinal);
        Assert.NotNull(receipt.DueAt);
    }

    [Fact]
    public async Task No_subscription_gets_a_delayed_job_and_an_embedded_node_sends_none()
    {
        AgentProcess agent = await StartAsync("-event-handler=one:q=true");
        ISerfCluster client = await _agents.ConnectAsync(new() { Address = agent.RpcAddress });
        ISerfCluster node = await _nodes.StartAsync(NodeFixture.Options("embedded"));
        await node.JoinAsync([agent.GossipAddress]);
        await using IEventSubscription ofClient = await client.SubscribeAsync("q");
        await using IEventSubscription ofNode = await node.SubscribeAsync("q");

        JobReceipt receipt = await client.SendJobAsync("q", "later", _later);
        await client.WaitForJobAsync(receipt.Id).AsTask().WaitAsync(_long);
        await client.SendJobAsync("q", "now");

        Assert.Equal("now", (await ofClient.FirstAsync().AsTask().WaitAsync(_long)).Text);
        Assert.Equal("now", (await ofNode.FirstAsync().AsTask().WaitAsync(_long)).Text);
        await AssertUnsupportedAsync(node);
    }

    [Fact]
    public async Task An_earlier_agent_gets_no_delayed_job()
    {
        using RpcRelay relay = new((await StartAsync()).RpcAddress) { HiddenKey = "Large" };

        await AssertUnsupportedAsync(await _agents.ConnectAsync(new() { Address = relay.Address }));

        Assert.DoesNotContain("publish", relay.Requests, StringComparison.Ordinal);
    }

    private static async Task AssertUnsupportedAsync(ISerfCluster cluster)
    {
        ClusterException error =
            await Assert.ThrowsAsync<ClusterException>(() => cluster.SendJobAsync("q", "x", _later).AsTask());
        Assert.Equal(ClusterError.Unsupported, error.Error);
    }

    private async Task<AgentProcess> StartAsync(params string[] flags)
    {
        AgentProcess agent = _agents.NewAgent("a");
        await agent.StartAsync([$"-event-store={agent.Folder}/store", .. flags]);
        return agent;
    }
}

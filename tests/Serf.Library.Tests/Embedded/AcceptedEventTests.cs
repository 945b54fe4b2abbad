using System;
using System.Collections.Concurrent;
using System.Linq;
using System.Threading.Tasks;
using Serf.Cluster.Rpc;
using Serf.Library.Tests.Client;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Embedded;

/// <summary>What the end of a call to send means while the node stops, or is cut off.</summary>
[Trait("Category", "Long")]
public sealed class AcceptedEventTests
{
    [Fact]
    public async Task Both_backends_log_once_that_they_hold_the_only_copy()
    {
        await using AgentFixture agents = new(AgentProcess.Ours);
        await using NodeFixture nodes = new();
        AgentProcess server = agents.NewAgent("server");
        await server.StartAsync($"-event-store={server.Folder}/store");
        AgentProcess sidecar = agents.NewAgent("sidecar");
        await sidecar.StartAsync("-event-store=off", $"-join={server.GossipAddress}");
        ConcurrentQueue<string> log = [];
        ISerfCluster client =
            await agents.ConnectAsync(new SerfClientOptions { Address = sidecar.RpcAddress }.LogTo(log.Enqueue));
        ISerfCluster node = await nodes.StartAsync(NodeFixture.Options("node").LogTo(log.Enqueue));
        await nodes.JoinAsync(node, server.GossipAddress);

        // This ends when the members have the server's hello, which tells of its store.
        await server.SucceedAsync("queue", "-create", "jobs");
        await client.PublishAsync("before", "");
        await node.PublishAsync("before", "");
        await node.PublishAsync("jobs", "stored");

        server.Kill();
        foreach (ISerfCluster sender in new[] { client, node })
        {
            await nodes.UntilAsync(() => sender.Members["server"].State != MemberState.Alive, "the failure");
            await sender.PublishAsync(sender.Name, "");
            await nodes.UntilAsync(() => Warnings(sender.Name) > 0, "the warning");
        }

        ClusterException refusal =
            await Assert.ThrowsAsync<ClusterException>(() => node.PublishAsync("jobs", "lost").AsTask());
        Assert.Equal(ClusterError.Rejected, refusal.Error);
        await node.PublishAsync("node", "");
        await node.DisposeAsync();
        Assert.Equal((0, 1), (Warnings("before"), Warnings("node")));

        int Warnings(string name) => log.Count(
            line => line.EndsWith($"\"{name}\" was sent, but {SendWarning.OnlyCopy}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_node_that_stops_sends_no_event_whose_call_has_failed()
    {
        await using NodeFixture nodes = new();
        ISerfCluster receiver = await nodes.StartAsync(NodeFixture.Options("receiver"));
        ISerfCluster sender = await nodes.StartAsync(NodeFixture.Options("sender"));
        await nodes.JoinAsync(sender, NodeFixture.AddressOf(receiver));
        IEventSubscription events = await receiver.SubscribeAsync("e");

        Task[] calls =
        [
            .. Enumerable.Range(0, 400).Select(
                number => sender.PublishAsync("e", $"{number}", new() { Coalesce = false }).AsTask()),
        ];
        await nodes.RunAsync(calls[0]);
        await nodes.RunAsync(sender.DisposeAsync());
        await Task.WhenAll(calls).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        await receiver.PublishAsync("e", "end", new() { Coalesce = false });
        int count = await nodes.RunAsync(events.TakeWhile(static one => one.Text != "end").CountAsync());
        Assert.Equal(calls.Count(static call => call.IsCompletedSuccessfully), count);
    }
}

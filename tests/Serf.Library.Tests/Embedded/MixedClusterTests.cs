using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.RegularExpressions;
using System.Threading;
using System.Threading.Tasks;
using Serf.Library.Tests.Client;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Embedded;

[Trait("Category", "Long")]
public sealed class PeerClusterTests
{
    [Fact]
    public async Task An_embedded_node_and_both_agents_exchange_encrypted_events_and_queries()
    {
        await using AgentFixture ours = new(AgentProcess.Ours), peers = new(AgentProcess.Peer);
        await using NodeFixture nodes = new();
        SerfNodeOptions options = NodeFixture.Options("node");
        options.EncryptionKey = MixedClusterTests.Key;
        List<ISerfCluster> all = [await nodes.StartAsync(options)];
        foreach ((AgentFixture fixture, string name) in new[] { (ours, "ours"), (peers, "peer") })
        {
            AgentProcess agent = fixture.NewAgent(name);
            await agent.StartAsync("-encrypt=" + MixedClusterTests.Key);
            await agent.JoinAsync(NodeFixture.AddressOf(all[0]));
            all.Add(await fixture.ConnectAsync(new() { Address = agent.RpcAddress }));
        }

        await nodes.UntilAsync(() => all.TrueForAll(static member => member.Members.Count == 3), "the joins");
        List<IEventSubscription> subscriptions = [];
        foreach (ISerfCluster member in all)
        {
            subscriptions.Add(await member.SubscribeAsync("e"));
            await member.AnswerAsync("q", (query, _) => ValueTask.FromResult(member.Name + query.Text));
        }

        foreach (ISerfCluster sender in all)
        {
            await sender.PublishAsync("e", sender.Name, new() { Coalesce = false });
            foreach (IEventSubscription events in subscriptions)
            {
                Assert.Equal(sender.Name, (await nodes.RunAsync(events.FirstAsync())).Text);
            }

            List<QueryReply> replies = await nodes.RunAsync(
                sender.QueryAsync("q", "!", new() { Timeout = TimeSpan.FromSeconds(50) }).ToListAsync());
            Assert.Equal(["node!", "ours!", "peer!"], replies.Select(static reply => reply.Text).Order());
        }

        ISerfCluster stranger = await nodes.StartAsync(NodeFixture.Options("stranger"));
        await Assert.ThrowsAsync<ClusterException>(() => nodes.RunAsync(stranger.JoinAsync([NodeFixture.AddressOf(all[0])])));
    }
}

/// <summary>The commands of an agent, with an embedded node in its cluster.</summary>
[Trait("Category", "Long")]
public sealed class MixedClusterTests
{
    internal const string Key = "AQEBAQEBAQEBAQEBAQEBAQ==";
    private const string NewKey = "AgICAgICAgICAgICAgICAg==";

    [Theory]
    [InlineData("deploy", "good", 0, "app: ok.*Deploy")]
    [InlineData("deploy", "bad", 1, "app: failed.*no such version")]
    [InlineData("other", "good", 1, "app: no handler(?s:.*)no node has a handler")]
    public async Task Event_wait_reports_the_result_of_a_hosted_handler(string name, string payload, int code, string output)
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        await agent.StartAsync();
        await using TestHost host = await TestHost.StartAsync(
            "app", static serf => serf.AddEventHandler<Deploy>("deploy"), "Profile=local");
        await agent.JoinAsync(host.Address);

        (int Code, string Output) result = await agent.RunAsync("event", "-wait=50s", name, payload);

        Assert.True(result.Code == code && Regex.IsMatch(result.Output, output), $"{result}");
    }

    [Theory]
    [InlineData("-wait=50s")]
    [InlineData("-batch=1")]
    public async Task A_hosted_handler_fails_an_event_with_files(string mode)
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        await agent.StartAsync($"-event-store={agent.Folder}/store");
        await using TestHost host = await TestHost.StartAsync(
            "app", static serf => serf.AddEventHandler<Deploy>("deploy"), "Profile=local");
        await agent.JoinAsync(host.Address);

        await System.IO.File.WriteAllTextAsync($"{agent.Folder}/app.tar", "content");
        (int Code, string Output) result = await agent.RunAsync("event", mode, $"-file={agent.Folder}/app.tar", "deploy", "good");

        Assert.True(result.Code == 1 && Regex.IsMatch(result.Output, "app: failed.*cannot receive files"), $"{result}");
    }

    [Fact]
    public async Task A_hosted_handler_is_retried_unless_that_would_undo_a_newer_event()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        await agent.StartAsync();
        await using TestHost host = await TestHost.StartAsync(
            "app", static serf => serf.AddEventHandler<Deploy>("deploy"), "Profile=local");
        await agent.JoinAsync(host.Address);
        string id = Regex.Match((await agent.RunAsync("event", "-wait=50s", "deploy", "bad")).Output, @"Event (\S+)").Groups[1].Value;

        (int Code, string Output) again = await agent.RunAsync("event", "-wait=50s", "-format=json", "-retry=" + id);
        await agent.SucceedAsync("event", "-wait=50s", "deploy", "good");
        (int Code, string Output) late = await agent.RunAsync("event", "-wait=50s", "-retry=" + id);

        Assert.True(again.Code == 1 && again.Output.Contains("\"attempt\":2", StringComparison.Ordinal), $"{again}");
        Assert.True(late.Code == 1 && late.Output.Contains("app: refused: the newer event", StringComparison.Ordinal), $"{late}");
    }

    [Fact]
    public async Task A_node_without_handlers_does_not_fail_event_wait()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        await using NodeFixture nodes = new();
        await agent.StartAsync("-event-handler=user:deploy=true");
        await agent.JoinAsync(NodeFixture.AddressOf(await nodes.StartAsync(NodeFixture.Options("app"))));

        string output = await agent.SucceedAsync("event", "-wait=50s", "deploy");

        Assert.Contains("app: no handler", output, StringComparison.Ordinal);
        Assert.Contains("agent: ok", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rotated_keys_and_the_members_outlive_a_restart()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        await using NodeFixture nodes = new();
        await agent.StartAsync("-encrypt=" + Key);
        SerfNodeOptions options = NodeFixture.Options("app");
        (options.EncryptionKey, options.DataDirectory) = (Key, nodes.FolderOf("app"));
        ISerfCluster node = await nodes.StartAsync(options);
        await agent.JoinAsync(options.Bind = NodeFixture.AddressOf(node));

        await agent.SucceedAsync("keys", "-install=" + NewKey);
        await agent.SucceedAsync("keys", "-use=" + NewKey);
        await agent.SucceedAsync("keys", "-remove=" + Key);
        await nodes.RunAsync(node.DisposeAsync());
        node = await nodes.StartAsync(options);

        await nodes.UntilAsync(() => node.Members.Count == 2, "the join without an address");
        IEventSubscription events = await node.SubscribeAsync();
        await agent.SucceedAsync("event", "e", "after");
        Assert.Equal("after", (await nodes.RunAsync(events.FirstAsync(static received => !received.IsGap))).Text);
        string keys = await agent.SucceedAsync("keys", "-list");
        Assert.Matches(NewKey + @"\s+\[2/2\]", keys);
        Assert.DoesNotContain(Key, keys, StringComparison.Ordinal);
    }

    private sealed class Deploy : IClusterEventHandler
    {
        public ValueTask HandleAsync(ClusterEvent received, CancellationToken cancel) =>
            received.Text == "bad" ? throw new FormatException("no such version") : default;
    }
}

using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Client;

[Trait("Category", "Long")]
public sealed class NativeAgentFaultTests() : AgentFaultTests(AgentProcess.Ours)
{
    [Fact]
    public async Task A_read_only_token_reads_and_is_refused_everything_else()
    {
        AgentProcess agent = Fixture.NewAgent("a");
        agent.RpcAddress = $"unix://{agent.Folder}/rpc";
        await StartAsync(agent, """{"rpc_auth": "write", "rpc_read_auth": "read"}""");
        ISerfCluster reader = await Fixture.ConnectAsync(new() { Address = agent.RpcAddress, Token = "read" });
        ISerfCluster writer = await Fixture.ConnectAsync(new() { Address = agent.RpcAddress, Token = "write" });
        IEventSubscription events = await reader.SubscribeAsync();

        Func<Task>[] calls =
        [
            async () => await reader.PublishAsync("e", "no"),
            async () => await reader.QueryAsync("q").ToListAsync(),
            async () => await reader.AnswerAsync("q", static (query, _) => new ValueTask<string>(query.Text)),
            async () => await reader.JoinAsync([agent.GossipAddress]),
            async () => await reader.ForceLeaveAsync("b"),
            async () => await reader.UpdateTagsAsync(new Dictionary<string, string?> { ["a"] = "b" }),
            async () => await reader.TryClaimAsync("k", 1, TimeSpan.FromHours(1)),
        ];
        foreach (Func<Task> call in calls)
        {
            await AssertFailsAsync(ClusterError.WrongToken, call());
        }

        await writer.PublishAsync("e", "yes");
        Assert.Equal("yes", (await Fixture.RunAsync(events.FirstAsync())).Text);
        Assert.True(await writer.TryClaimAsync("k", 1, TimeSpan.FromHours(1)));
    }

    // The join skips the events that the other agent has had. No later event reveals the gap.
    [Fact]
    public async Task Events_that_the_agent_has_not_received_are_one_gap()
    {
        (AgentProcess other, ISerfCluster sender) = await ConnectAsync();
        AgentProcess agent = Fixture.NewAgent("b");
        await agent.StartAsync();
        ISerfCluster client = await Fixture.ConnectAsync(new() { Address = agent.RpcAddress });
        IEventSubscription events = await client.SubscribeAsync("e");
        await sender.PublishAsync("e", "skipped");

        await Fixture.JoinAsync(client, other.GossipAddress);

        Assert.True((await Fixture.RunAsync(events.FirstAsync())).IsGap);
        await sender.PublishAsync("e", "after");
        Assert.Equal("after", (await Fixture.RunAsync(events.FirstAsync())).Text);
    }

    [Fact]
    public async Task An_event_that_reaches_the_agent_too_late_is_a_gap_before_the_next_event()
    {
        (AgentProcess agent, ISerfCluster client) = await ConnectAsync();
        IEventSubscription events = await client.SubscribeAsync();
        using UdpClient peer = new();
        peer.Connect(IPEndPoint.Parse(agent.GossipAddress));

        await peer.SendAsync(Packet(0x10, 'a'));
        Assert.Equal("a", (await Fixture.RunAsync(events.FirstAsync(static received => !received.IsGap))).Name);
        await peer.SendAsync(Packet(0, 'b'));
        await peer.SendAsync(Packet(0x10, 'c'));

        Assert.Equal([true, false], await Fixture.RunAsync(events.Take(2).Select(static one => one.IsGap).ToListAsync()));

        // A user event of the Lamport time 65,536 * high + 9.
        static byte[] Packet(byte high, char name) =>
            [8, 3, 0x82, 0xa5, .. "LTime"u8, 0xce, 0, high, 0, 9, 0xa4, .. "Name"u8, 0xa1, (byte)name];
    }

    [Fact]
    public async Task A_slow_reader_gets_a_gap_and_delays_no_other()
    {
        const int Count = 17_000;
        (_, ISerfCluster client) = await ConnectAsync();
        IEventSubscription slow = await client.SubscribeAsync("e");
        IEventSubscription other = await client.SubscribeAsync("end");
        await Fixture.RunAsync(Parallel.ForAsync(
            0, Count, new ParallelOptions { MaxDegreeOfParallelism = 64 },
            (number, cancel) => client.PublishAsync("e", BitConverter.GetBytes(number), cancel: cancel)));
        await client.PublishAsync("end", "");
        await Fixture.RunAsync(other.FirstAsync(static received => !received.IsGap));
        Assert.InRange(await Fixture.RunAsync(slow.TakeWhile(static received => !received.IsGap).CountAsync()), 1, 16_384);
    }
}

[Trait("Category", "Long")]
public sealed class PeerAgentFaultTests() : AgentFaultTests(AgentProcess.Peer);

/// <summary>A client whose agent dies, hangs or refuses it.</summary>
public abstract class AgentFaultTests(string program) : IAsyncDisposable
{
    // With a store, a subscription would resume without a gap.
    private readonly string[] _withoutStore = program == AgentProcess.Peer ? [] : ["-event-store=off"];

    internal AgentFixture Fixture { get; } = new(program);

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return Fixture.DisposeAsync();
    }

    [Fact]
    public async Task After_a_restart_of_the_agent_subscriptions_get_a_gap_and_all_goes_on()
    {
        (AgentProcess agent, ISerfCluster client) = await ConnectAsync(flags: _withoutStore);
        IEventSubscription early = await client.SubscribeAsync();
        TaskCompletionSource asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await client.AnswerAsync("q", async (query, cancel) =>
        {
            await Task.Delay(asked.TrySetResult() ? Timeout.Infinite : 0, cancel);
            return "answer";
        });
        Task open = client.QueryAsync("q", options: new() { Timeout = TimeSpan.FromMinutes(10) }).ToListAsync().AsTask();
        await Fixture.RunAsync(asked.Task);

        agent.Kill();
        await AssertFailsAsync(ClusterError.AgentUnreachable, open);
        await Fixture.UntilAsync(() => client.State == ClusterState.Reconnecting, "the loss");
        await AssertFailsAsync(ClusterError.AgentUnreachable, client.PublishAsync("e", "lost").AsTask());
        IEventSubscription late = await client.SubscribeAsync("e");

        await agent.StartAsync([.. _withoutStore, "-tag=new=yes"]);
        await Fixture.UntilAsync(() => client.State == ClusterState.Joined, "the new connection");
        Assert.Equal("yes", client.Members["a"].Tags["new"]);
        await client.PublishAsync("e", "after");
        foreach (IEventSubscription events in new[] { early, late })
        {
            List<ClusterEvent> received = await Fixture.RunAsync(events.Take(2).ToListAsync());
            Assert.Equal([(true, ""), (false, "after")], received.Select(static one => (one.IsGap, one.Text)));
        }

        QueryOptions patient = new() { Timeout = TimeSpan.FromMinutes(1) };
        Assert.Equal("answer", (await Fixture.RunAsync(client.QueryAsync("q", options: patient).SingleAsync())).Text);
    }

    [Fact]
    public async Task A_frozen_agent_is_noticed_and_calls_can_be_canceled_meanwhile()
    {
        (AgentProcess agent, ISerfCluster client) = await ConnectAsync(TimeSpan.FromSeconds(3), _withoutStore);
        IEventSubscription events = await client.SubscribeAsync();
        agent.Signal("STOP");
        await Fixture.UntilAsync(() => agent.IsStopped, "the stop");
        using CancellationTokenSource cancel = new();
        Task canceled = client.PublishAsync("e", "canceled", cancel: cancel.Token).AsTask();
        Task publish = client.PublishAsync("e", "unknown").AsTask();
        Task tags = client.UpdateTagsAsync(new Dictionary<string, string?> { ["a"] = "b" }).AsTask();
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Fixture.RunAsync(canceled));
        await AssertFailsAsync(ClusterError.AgentUnreachable, publish);
        await AssertFailsAsync(ClusterError.AgentUnreachable, tags);
        await Fixture.UntilAsync(() => client.State == ClusterState.Reconnecting, "the loss");

        agent.Signal("CONT");
        await Fixture.RunAsync(events.FirstAsync(static received => received.IsGap));
        await Fixture.UntilAsync(() => client.State == ClusterState.Joined, "the new connection");
    }

    [Fact]
    public async Task Disposal_ends_calls_that_a_frozen_agent_does_not_answer()
    {
        (AgentProcess agent, ISerfCluster client) = await ConnectAsync(TimeSpan.FromHours(1));
        agent.Signal("STOP");
        await Fixture.UntilAsync(() => agent.IsStopped, "the stop");
        Task[] calls =
        [
            .. Enumerable.Range(0, 1000).Select(_ => client.PublishAsync("e", new byte[50_000]).AsTask()),
            client.SubscribeAsync().AsTask(), client.ForceLeaveAsync("b").AsTask(),
            client.QueryAsync("q").ToListAsync().AsTask(),
        ];
        await Fixture.RunAsync(client.DisposeAsync());
        foreach (Task call in calls)
        {
            await Assert.ThrowsAsync<ObjectDisposedException>(() => Fixture.RunAsync(call));
        }
    }

    [Fact]
    public async Task A_wrong_or_missing_token_is_refused()
    {
        AgentProcess agent = Fixture.NewAgent("a");
        await StartAsync(agent, """{"rpc_auth": "right"}""");
        await AssertFailsAsync(ClusterError.WrongToken, Fixture.ConnectAsync(new() { Address = agent.RpcAddress }));
        await AssertFailsAsync(
            ClusterError.WrongToken, Fixture.ConnectAsync(new() { Address = agent.RpcAddress, Token = "wrong" }));
        ISerfCluster client = await Fixture.ConnectAsync(new() { Address = agent.RpcAddress, Token = "right" });
        await client.UpdateTagsAsync(new Dictionary<string, string?> { ["a"] = "b" });
        Assert.Equal("b", client.Members["a"].Tags["a"]);
    }

    internal static async Task StartAsync(AgentProcess agent, string configuration)
    {
        string file = Path.Combine(agent.Folder, "serf.json");
        await File.WriteAllTextAsync(file, configuration);
        await agent.StartAsync("-config-file=" + file);
    }

    internal async Task AssertFailsAsync(ClusterError error, Task call) =>
        Assert.Equal(error, (await Assert.ThrowsAsync<ClusterException>(() => Fixture.RunAsync(call))).Error);

    internal async Task<(AgentProcess Agent, ISerfCluster Client)> ConnectAsync(TimeSpan? timeout = null, string[]? flags = null)
    {
        AgentProcess agent = Fixture.NewAgent("a");
        await agent.StartAsync(["-log-level=warn", .. flags ?? []]);
        SerfClientOptions options = new() { Address = agent.RpcAddress, Timeout = timeout ?? TimeSpan.FromMinutes(1) };
        return (agent, await Fixture.ConnectAsync(options));
    }
}

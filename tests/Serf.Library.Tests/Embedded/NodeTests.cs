using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading.Tasks;
using Serf.Library.Tests.Client;
using Serf.Native;
using Serf.Native.Embedded;
using Serf.Native.Front;
using Xunit;

namespace Serf.Library.Tests.Embedded;

public sealed class NodeTests : IDisposable
{
    private const string Key = "AQEBAQEBAQEBAQEBAQEBAQ==";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("serf-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact(Timeout = 60_000)]
    public async Task Encrypted_nodes_exchange_events_and_queries()
    {
        await using ISerfCluster a = await StartAsync("a"), b = await StartAsync("b");
        Assert.Equal(1, await b.JoinAsync([a.Members["a"].Address.ToString()]));
        await using IEventSubscription events = await b.SubscribeAsync("deploy");
        await b.AnswerAsync("load", (query, _) => ValueTask.FromResult(query.Text + "!"));
        await a.WatchMembersAsync().FirstAsync(members => members.Count == 2);

        await a.PublishAsync("deploy", "v1");

        ClusterEvent got = await events.FirstAsync();
        Assert.Equal(("v1", "a"), (got.Text, got.Sender));
        Assert.Equal(["b Answered x!", "a NoHandler "], await RepliesAsync(a));
    }

    [Fact(Timeout = 60_000)]
    public async Task A_taken_port_a_taken_directory_and_a_missing_key_are_refused()
    {
        await using ISerfCluster a = await StartAsync("a");
        string bind = a.Members["a"].Address.ToString();

        Assert.Equal(ClusterError.PortInUse, await ErrorOfAsync(SerfCluster.StartAsync(new() { Bind = bind })));
        Assert.Equal(ClusterError.StorageFailed, await ErrorOfAsync(StartAsync("a")));
        await Assert.ThrowsAsync<ArgumentException>(() => SerfCluster.StartAsync(new()));
    }

    [Fact(Timeout = 60_000)]
    public async Task An_exception_on_the_node_thread_ends_calls_and_frees_the_port()
    {
        await using ISerfCluster a = await StartAsync("a");
        IEventSubscription events = await a.SubscribeAsync();
        Task claim = a.TryClaimAsync("key", voters: 3, TimeSpan.FromHours(1)).AsTask();

        ((EmbeddedNode)((ClusterFront)a).Backend!).Post(_ => throw new InvalidOperationException());

        Assert.Equal(ClusterError.NodeFailed, await ErrorOfAsync(a.Completion));
        Assert.Equal(ClusterError.NodeFailed, await ErrorOfAsync(claim));
        Assert.Equal(ClusterError.NodeFailed, await ErrorOfAsync(events.FirstAsync().AsTask()));
        await using ISerfCluster next = await SerfCluster.StartAsync(new() { Bind = a.Members["a"].Address.ToString() });
    }

    [Fact(Timeout = 60_000)]
    public async Task A_claim_outlives_a_restart()
    {
        foreach (bool isFirst in (bool[])[true, false])
        {
            await using ISerfCluster a = await StartAsync("a");
            Assert.Equal(isFirst, await a.TryClaimAsync("key", voters: 1, TimeSpan.FromHours(1)));
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task An_agent_makes_embedded_nodes_voters()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        await agent.StartAsync($"-event-store={agent.Folder}/store");
        await using ISerfCluster client = await SerfCluster.ConnectAsync(new() { Address = agent.RpcAddress });
        Assert.True(await client.TryClaimAsync("key", voters: 1, TimeSpan.FromHours(1)));
        Assert.Equal(ClusterError.Rejected, await ErrorOfAsync(client.ResetVotersAsync().AsTask()));
        await using ISerfCluster a = await SerfCluster.StartAsync(new()
        {
            Name = "a", Bind = "127.0.0.1:0", Join = { agent.GossipAddress }, DataDirectory = _folder.FullName,
        });

        // Three voters need a majority of two.
        Assert.True(await client.TryClaimAsync("both", voters: 3, TimeSpan.FromHours(1)));
        agent.Signal("INT");
        await a.WatchMembersAsync().FirstAsync(members => members["agent"].State == MemberState.Left);

        Assert.False(await a.TryClaimAsync("key", voters: 1, TimeSpan.FromHours(1)));
        Assert.True(await a.TryClaimAsync("other", voters: 1, TimeSpan.FromHours(1)));
    }

    [Fact(Timeout = 60_000)]
    public async Task A_slow_reader_gets_one_gap()
    {
        ISerfCluster a = await StartAsync("a");
        IEventSubscription events = await a.SubscribeAsync();
        await Task.WhenAll(Enumerable.Range(0, 17_000).Select(number => a.PublishAsync("e", $"{number}").AsTask()));
        await a.DisposeAsync();

        List<ClusterEvent> all = await events.ToListAsync();
        Assert.Equal((EventQueue.CountMax, EventQueue.CountMax + 1), (all.FindIndex(one => one.IsGap), all.Count));
    }

    [Fact(Timeout = 60_000)]
    public async Task A_cluster_in_memory_survives_a_kill_and_a_partition()
    {
        await using TestCluster test = new(seed: 1);
        ISerfCluster a = await test.AddAsync("a"), b = await test.AddAsync("b"), c = await test.AddAsync("c");
        await b.AnswerAsync("load", (query, _) => ValueTask.FromResult(query.Text + "!"));
        Assert.True(await a.TryClaimAsync("key", voters: 3, TimeSpan.FromHours(1)));

        test.Kill("c");
        Assert.Equal(["b Answered x!", "a NoHandler ", "c Missing "], await RepliesAsync(a));
        await test.AdvanceAsync(TimeSpan.FromSeconds(10));
        Assert.Equal(MemberState.Failed, a.Members["c"].State);
        c = await test.AddAsync("c");
        Assert.False(await c.TryClaimAsync("key", voters: 3, TimeSpan.FromHours(1)));

        test.Partition("c");
        Assert.Equal(ClusterError.NoMajority, await ErrorOfAsync(c.TryClaimAsync("other", 3, TimeSpan.FromHours(1)).AsTask()));
        Assert.Equal(MemberState.Failed, a.Members["c"].State);
        test.Heal();
        await test.AdvanceAsync(TimeSpan.FromMinutes(2));
        Assert.Equal(MemberState.Alive, a.Members["c"].State);
    }

    [Fact(Timeout = 60_000)]
    public async Task The_voters_can_be_reset_only_when_most_are_gone()
    {
        await using TestCluster test = new(seed: 1);
        ISerfCluster a = await test.AddAsync("a");
        await test.AddAsync("b");
        await test.AddAsync("c");
        Assert.True(await a.TryClaimAsync("key", voters: 3, TimeSpan.FromHours(1)));
        await test.AdvanceAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(ClusterError.Rejected, await ErrorOfAsync(a.ResetVotersAsync().AsTask()));

        test.Kill("b");
        test.Kill("c");
        Assert.Equal(ClusterError.NoMajority, await ErrorOfAsync(a.TryClaimAsync("new", 3, TimeSpan.FromHours(1)).AsTask()));
        await a.ResetVotersAsync();

        Assert.True(await a.TryClaimAsync("other", voters: 3, TimeSpan.FromHours(1)));
        Assert.False(await a.TryClaimAsync("key", voters: 3, TimeSpan.FromHours(1)));
    }

    private static async Task<ClusterError> ErrorOfAsync(Task call) =>
        (await Assert.ThrowsAsync<ClusterException>(() => call)).Error;

    private static ValueTask<List<string>> RepliesAsync(ISerfCluster node) =>
        node.QueryAsync("load", "x").Select(reply => $"{reply.Member} {reply.Outcome} {reply.Text}").ToListAsync();

    private Task<ISerfCluster> StartAsync(string name) => SerfCluster.StartAsync(new()
    {
        Name = name, Bind = "127.0.0.1:0", EncryptionKey = Key, DataDirectory = Path.Join(_folder.FullName, name),
    });
}

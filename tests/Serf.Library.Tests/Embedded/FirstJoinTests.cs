using System;
using System.Collections.Concurrent;
using System.Linq;
using System.Threading.Tasks;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Embedded;

/// <summary>Calls and the log before a node has joined.</summary>
public sealed class FirstJoinTests
{
    private readonly ConcurrentQueue<string> _lines = [];
    private readonly string _network = $"127.12.{Random.Shared.Next(256)}.";
    private readonly int _port = Random.Shared.Next(10_000, 30_000);

    [Fact(Timeout = 120_000)]
    public async Task Calls_wait_for_a_peer_that_starts_later()
    {
        await using ISerfCluster node = await StartAsync(1, TimeSpan.FromHours(1), 2);
        Task<string[]> asking = node.QueryAsync("load").Select(reply => reply.Member).Order().ToArrayAsync().AsTask();
        await UntilLoggedAsync("Join failed");

        await using ISerfCluster peer = await StartAsync(2, TimeSpan.Zero);

        Assert.Equal(["n1", "n2"], await asking);
    }

    [Fact(Timeout = 120_000)]
    public async Task Calls_fail_with_the_error_of_the_join_until_it_succeeds()
    {
        await using ISerfCluster node = await StartAsync(1, TimeSpan.FromMilliseconds(100), 2);
        await UntilLoggedAsync("Join failed");

        ClusterException error =
            await Assert.ThrowsAsync<ClusterException>(async () => await node.PublishAsync("x", "1"));
        Assert.Equal(ClusterError.JoinFailed, error.Error);
        Assert.Contains($"{_network}2", error.Message, StringComparison.Ordinal);

        await using ISerfCluster peer = await StartAsync(2, TimeSpan.Zero);
        await TestHost.UntilAsync(() => node.State == ClusterState.Joined, "the join");
        await node.PublishAsync("x", "2");
    }

    [Theory(Timeout = 120_000)]
    [InlineData(ClusterState.Joined, new[] { 1 })]
    [InlineData(ClusterState.Joining, new[] { 1, 2 })]
    public async Task A_node_that_finds_only_itself_says_so_and_runs_alone(ClusterState state, int[] join)
    {
        await using ISerfCluster node = await StartAsync(1, TimeSpan.FromMilliseconds(100), join);
        await UntilLoggedAsync("[WARN] serf: This node has reached only itself");

        await node.PublishAsync("x", "1");

        Assert.Equal(state, node.State);
    }

    private Task UntilLoggedAsync(string text) =>
        TestHost.UntilAsync(() => _lines.Any(line => line.Contains(text, StringComparison.Ordinal)), text);

    private Task<ISerfCluster> StartAsync(int number, TimeSpan joinTimeout, params int[] join)
    {
        SerfNodeOptions options = new()
        {
            Name = $"n{number}",
            Bind = $"{_network}{number}:{_port}",
            JoinTimeout = joinTimeout,
            RetryInterval = TimeSpan.FromMilliseconds(100),
        };
        Array.ForEach(join, peer => options.Join.Add($"{_network}{peer}"));
        return SerfCluster.StartAsync(options.LogTo(_lines.Enqueue));
    }
}

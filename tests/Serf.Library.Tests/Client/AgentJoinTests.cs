using System;
using System.Linq;
using System.Threading.Tasks;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>A hosted client whose agent is not in its cluster yet.</summary>
[Trait("Category", "Long")]
public sealed class AgentJoinTests : IAsyncDisposable
{
    private readonly AgentFixture _fixture = new(AgentProcess.Ours);
    private readonly AgentProcess _seed;
    private readonly AgentProcess _agent;

    public AgentJoinTests() => (_seed, _agent) = (_fixture.NewAgent("seed"), _fixture.NewAgent("a"));

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task Calls_wait_for_the_first_join()
    {
        await StartAgentAsync();
        await using TestHost host = await StartHostAsync("00:05:00");

        Task<string[]> asking = host.Cluster.QueryAsync("q").Select(static one => one.Member).ToArrayAsync().AsTask();
        await _seed.StartAsync();

        Assert.Equal(["a", "seed"], (await _fixture.RunAsync(asking)).Order());
    }

    [Fact]
    public async Task Calls_fail_until_the_first_join_and_never_after_it()
    {
        await _seed.StartAsync("-encrypt=AQEBAQEBAQEBAQEBAQEBAQ==");
        await StartAgentAsync();
        await using TestHost host = await StartHostAsync("00:00:00");
        Func<Task>[] calls =
        [
            async () => await host.Cluster.PublishAsync("e", ""),
            async () => await host.Cluster.QueryAsync("q").ToArrayAsync(),
            async () => await host.Cluster.TryClaimAsync("key", 1, TimeSpan.FromHours(1)),
            async () => await host.Cluster.ResetVotersAsync(),
            async () => await host.Cluster.SendJobAsync("q", ""),
        ];
        foreach (Func<Task> call in calls)
        {
            ClusterException error = await Assert.ThrowsAsync<ClusterException>(() => _fixture.RunAsync(call()));
            Assert.Equal(ClusterError.JoinFailed, error.Error);
            Assert.Contains(_seed.GossipAddress, error.Message, StringComparison.Ordinal);
        }

        _seed.Kill();
        await _seed.StartAsync();
        await TestHost.UntilAsync(() => host.Cluster.State == ClusterState.Joined, "the join");
        _seed.Kill();
        _agent.Kill();
        await StartAgentAsync();
        await TestHost.UntilAsync(() => host.Cluster.State == ClusterState.Joining, "the new connection");
        await host.Cluster.PublishAsync("e", "");
    }

    private Task StartAgentAsync() => _agent.StartAsync("-retry-join=" + _seed.GossipAddress, "-retry-interval=1s");

    private Task<TestHost> StartHostAsync(string joinTimeout) =>
        TestHost.StartAsync("app", null, "Agent=" + _agent.RpcAddress, "JoinTimeout=" + joinTimeout);
}

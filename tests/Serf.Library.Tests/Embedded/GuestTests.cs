using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Threading.Tasks;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Embedded;

/// <summary>The node and its application do not take each other down.</summary>
public sealed class GuestTests
{
    [Fact]
    public async Task A_name_conflict_stops_only_the_later_node()
    {
        await using NodeFixture nodes = new();
        ISerfCluster a = await AddAsync(nodes, "a"), b = await AddAsync(nodes, "b"), c = await AddAsync(nodes, "c");
        await nodes.UntilAsync(() => a.Members.Count + b.Members.Count + c.Members.Count == 9, "the join");
        SerfNodeOptions options = NodeFixture.Options("b");
        options.Join.Add(NodeFixture.AddressOf(a));

        ISerfCluster twin = await nodes.StartAsync(options);

        ClusterException stop = await Assert.ThrowsAsync<ClusterException>(() => nodes.RunAsync(twin.Completion));
        ClusterException call = await Assert.ThrowsAsync<ClusterException>(async () => await twin.PublishAsync("e", ""));
        Assert.Equal(
            (ClusterError.NameConflict, ClusterError.NameConflict, ClusterState.Stopped), (stop.Error, call.Error, twin.State));
        await nodes.StartAsync(new() { Bind = NodeFixture.AddressOf(twin) });
        await nodes.RunAsync(twin.DisposeAsync());
        IEventSubscription events = await b.SubscribeAsync();
        await a.PublishAsync("e", "after");
        Assert.Equal("after", (await nodes.RunAsync(events.FirstAsync())).Text);
        Assert.Equal((MemberState.Alive, b.Members["b"].Address), (a.Members["b"].State, a.Members["b"].Address));
    }

    [Fact]
    public async Task A_node_takes_part_while_the_thread_pool_is_blocked()
    {
        await using NodeFixture nodes = new();
        ISerfCluster a = await AddAsync(nodes, "a");
        using Process child = SampleProcess.Start("Serf.Library.Tests", Program.BlockedMode, NodeFixture.AddressOf(a));
        try
        {
            Assert.Equal("blocked", await nodes.RunAsync(child.StandardOutput.ReadLineAsync()));
            await nodes.UntilAsync(() => a.Members.Count == 2, "the join");

            // A join needs TCP, a query needs UDP, and the detection of a failure needs the timers.
            ISerfCluster killed = await nodes.StartAsync(NodeFixture.Options("killed"));
            Assert.Equal(1, await nodes.JoinAsync(killed, a.Members["blocked"].Address.ToString()));
            await nodes.UntilAsync(() => a.Members.Count == 3, "the second join");
            await nodes.KillAsync("killed");
            Assert.Equal("killed has failed", await nodes.RunAsync(child.StandardOutput.ReadLineAsync()));
            QueryOptions options = new() { Nodes = { "blocked" }, Timeout = TimeSpan.FromMinutes(1) };
            QueryReply reply = await nodes.RunAsync(a.QueryAsync("q", options: options).SingleAsync());
            Assert.Equal((QueryOutcome.NoHandler, MemberState.Alive), (reply.Outcome, a.Members["blocked"].State));
        }
        finally
        {
            child.Kill();
        }

        Assert.Equal("", await child.StandardOutput.ReadToEndAsync());
    }

    private static Task<ISerfCluster> AddAsync(NodeFixture nodes, string name) =>
        nodes.AddAsync(name, new Dictionary<string, string>(), false);
}

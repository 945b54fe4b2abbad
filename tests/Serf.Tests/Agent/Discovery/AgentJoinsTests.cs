using System;
using System.IO;
using System.Threading;
using Serf.Agent.Configuration;
using Serf.Agent.Discovery;
using Serf.Agent.Lifecycle;
using Serf.Agent.Logging;
using Serf.Cluster;
using Serf.Host;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Xunit;

namespace Serf.Tests.Agent.Discovery;

/// <summary>Why a node is not ready, while its joins are in progress. The test ends each join.</summary>
public sealed class AgentJoinsTests : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    private readonly LonelyNode _node = new(NodeAddress.FromIPv4(0x7F000001, 7946));
    private readonly NodeLoop _loop;
    private readonly AgentJoins _joins;

    public AgentJoinsTests()
    {
        SerfNode node = _node.Node;
        _loop = new NodeLoop(new NodeMailbox());
        _loop.Add(new NodeTimer(node));
        AgentLog log = new(Stream.Null, LogLevel.Err);
        _joins = new AgentJoins(Options("-retry-join=127.0.0.8"), node, _loop, log, new AgentNotices(), 7946);
        node.Start(MonotonicClock.Now);
        _loop.Start();
    }

    public void Dispose()
    {
        _joins.StopResolving();
        _loop.Stop();
        _joins.Dispose();
    }

    [Fact]
    public void Only_the_join_of_the_last_reload_decides()
    {
        _joins.StartRetry();
        AwaitJoins(1);
        OnLoop(_ => _joins.Reload(Options("-retry-join=127.0.0.9")));

        Assert.Equal("joining 127.0.0.8", ObstacleAfter(1, "127.0.0.8: no route"));
        AwaitJoins(2);
        Assert.Equal("127.0.0.9: no route", ObstacleAfter(2, "127.0.0.9: no route"));
    }

    [Fact]
    public void A_node_is_ready_if_a_reload_leaves_no_address()
    {
        _joins.StartRetry();
        AwaitJoins(1);
        Assert.Equal("127.0.0.8: no route", ObstacleAfter(1, "127.0.0.8: no route"));

        OnLoop(_ => _joins.Reload(Options()));

        Assert.Null(Obstacle());
    }

    private static AgentOptions Options(params string[] flags) => AgentSetup.Check(
        Arguments.Of(["-bind=127.0.0.1", .. flags]), new AgentMachine(() => "a", _ => true));

    private string? ObstacleAfter(int join, string error)
    {
        OnLoop(now =>
        {
            _joins.RecordUnanswered(error);
            _node.Node.Swim.StreamFailed(_node.Dialled[join - 1], error, now);
            _node.Node.Advance(now);
        });
        return Obstacle();
    }

    private string? Obstacle()
    {
        string? obstacle = null;
        OnLoop(_ => obstacle = _joins.NotReadyReason);
        return obstacle;
    }

    private void AwaitJoins(int count)
    {
        int found = 0;
        Assert.True(SpinWait.SpinUntil(
            () =>
            {
                OnLoop(_ => found = _node.Dialled.Count);
                return found >= count;
            },
            _patience));
    }

    private void OnLoop(Action<Instant> action)
    {
        using ManualResetEventSlim done = new(false);
        _loop.Post(now =>
        {
            action(now);
            done.Set();
        });
        Assert.True(done.Wait(_patience));
    }

    private sealed class NodeTimer(SerfNode node) : ILoopTimer
    {
        public Instant NextDeadline => node.NextDeadline;

        public void Advance(Instant now) => node.Advance(now);
    }
}

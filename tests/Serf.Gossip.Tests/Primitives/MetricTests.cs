using System.Linq;
using Serf.Primitives.Diagnostics;
using Xunit;

namespace Serf.Gossip.Tests.Primitives;

public sealed class MetricTests
{
    [Fact]
    public void Every_metric_has_a_key_of_its_own()
    {
        Assert.Equal(60, Metric.All.Count);
        Assert.Equal(Metric.All.Count, Metric.All.Select(metric => metric.Key).Distinct().Count());
        Assert.All(Metric.All, metric => Assert.Matches("^[a-z_]+(\\.[A-Za-z_-]+)+\\.?$", metric.Key));
        Assert.All(Metric.All, metric => Assert.Same(metric, Metric.All[metric.Index]));
        Assert.Equal(
            ["agent.invoke.", "serf.events.", "serf.queries."],
            Metric.All.Select(metric => metric.Key).Where(key => key.EndsWith('.')));
    }

    [Fact]
    public void Keys_are_the_originals()
    {
        (Metric Metric, string Key, MetricKind Kind)[] expected =
        [
            (Metric.RuntimeThreads, "runtime.num_goroutines", MetricKind.Gauge),
            (Metric.RuntimeDelay, "runtime.gc_pause_ns", MetricKind.Sample),
            (Metric.RpcCommand, "agent.ipc.command", MetricKind.Counter),
            (Metric.MemberFlapped, "serf.member.flap", MetricKind.Counter),
            (Metric.Queries, "serf.queries", MetricKind.Counter),
            (Metric.QueryDuplicateResponses, "serf.query_duplicate_responses", MetricKind.Counter),
            (Metric.MessageSent, "serf.msgs.sent", MetricKind.Sample),
            (Metric.QueryQueueDepth, "serf.queue.Query", MetricKind.Sample),
            (Metric.SnapshotCompaction, "serf.snapshot.compact", MetricKind.Sample),
            (Metric.CoordinateZeroRoundTrip, "serf.coordinate.zero-rtt", MetricKind.Counter),
            (Metric.PushPullTime, "memberlist.pushPullNode", MetricKind.Sample),
            (Metric.DeadTaken, "memberlist.msg.dead", MetricKind.Counter),
            (Metric.StreamSent, "memberlist.tcp.sent", MetricKind.Counter),
            (Metric.PacketReceived, "memberlist.udp.received", MetricKind.Counter),
            (Metric.DegradedTimeout, "memberlist.degraded.timeout", MetricKind.Counter),
            (Metric.BroadcastQueueDepth, "memberlist.queue.broadcasts", MetricKind.Sample),
            (Metric.LocalStateSize, "memberlist.size.local", MetricKind.Gauge),
            (Metric.HealthScore, "memberlist.health.score", MetricKind.Gauge),
            (Metric.NodesLeft, "memberlist.node.instances.left", MetricKind.Gauge),
        ];
        Assert.All(expected, row => Assert.Equal((row.Key, row.Kind), (row.Metric.Key, row.Metric.Kind)));
    }

    [Fact]
    public void Nothing_comes_of_values_that_nobody_wants()
    {
        NoMetrics none = NoMetrics.Instance;

        none.Add(Metric.Queries, 1);
        none.Add(Metric.QueriesByName, "load"u8, 1);
        none.Stop(Metric.GossipTime, none.Start());

        Assert.Equal(0, none.Start());
    }
}

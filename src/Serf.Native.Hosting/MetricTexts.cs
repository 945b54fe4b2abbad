using System.Collections.Generic;
using Serf.Primitives.Diagnostics;

namespace Serf.Native;

/// <summary>The units, in UCUM notation, and the descriptions of an embedded node's metrics.</summary>
internal static class MetricTexts
{
    private static readonly Dictionary<Metric, (string Unit, string Description)> _all = new()
    {
        [Metric.MemberJoined] = ("{member}", "Members that have joined"),
        [Metric.MemberLeft] = ("{member}", "Members that have left"),
        [Metric.MemberFailed] = ("{member}", "Members that have failed"),
        [Metric.MemberUpdated] = ("{update}", "Changes of a member's tags"),
        [Metric.MemberFlapped] = ("{member}", "Failed members that came back soon"),
        [Metric.UserEvents] = ("{event}", "Accepted user events"),
        [Metric.Queries] = ("{query}", "Accepted queries"),
        [Metric.QueryAcks] = ("{message}", "Acknowledgements of queries"),
        [Metric.QueryResponses] = ("{message}", "Responses to queries"),
        [Metric.QueryDuplicateAcks] = ("{message}", "Repeated acknowledgements of queries"),
        [Metric.QueryDuplicateResponses] = ("{message}", "Repeated responses to queries"),
        [Metric.MessageReceived] = ("By", "Size of a received Serf message"),
        [Metric.MessageSent] = ("By", "Size of a gossiped Serf message"),
        [Metric.IntentQueueDepth] = ("{message}", "Joins and leaves that wait for gossip"),
        [Metric.EventQueueDepth] = ("{message}", "Events that wait for gossip"),
        [Metric.QueryQueueDepth] = ("{message}", "Queries that wait for gossip"),
        [Metric.SnapshotLine] = ("ms", "Time to write a line of the snapshot"),
        [Metric.SnapshotCompaction] = ("ms", "Time to rewrite the snapshot"),
        [Metric.CoordinateMove] = ("ms", "Change of this node's network coordinate"),
        [Metric.CoordinateRejected] = ("{coordinate}", "Rejected network coordinates"),
        [Metric.CoordinateZeroRoundTrip] = ("{probe}", "Probes with a round-trip time of zero"),
        [Metric.GossipTime] = ("ms", "Duration of a round of gossip"),
        [Metric.ProbeTime] = ("ms", "Duration of a probe"),
        [Metric.PingLost] = ("{probe}", "Probes whose ping got no answer in time"),
        [Metric.RetryThrottled] = ("{retry}", "Retries and repairs that were throttled"),
        [Metric.TransferFailed] = ("{request}", "Requests for events, jobs or votes without a response"),
        [Metric.TreeFallback] = ("{fallback}", "Changes from the broadcast tree to gossip"),
        [Metric.PushPullTime] = ("ms", "Duration of a state exchange that this node began"),
        [Metric.AliveTaken] = ("{message}", "Accepted reports that a member is alive"),
        [Metric.SuspectTaken] = ("{message}", "Accepted reports that a member is suspect"),
        [Metric.DeadTaken] = ("{message}", "Accepted reports that a member is dead"),
        [Metric.StreamAccepted] = ("{connection}", "Accepted TCP connections"),
        [Metric.StreamConnected] = ("{connection}", "TCP connections opened for a state exchange"),
        [Metric.StreamSent] = ("By", "Bytes sent over TCP"),
        [Metric.PacketSent] = ("By", "Bytes sent over UDP"),
        [Metric.PacketReceived] = ("By", "Bytes received over UDP"),
        [Metric.DegradedProbe] = ("{probe}", "Probes that got more time, because this node is slow"),
        [Metric.DegradedTimeout] = ("{suspicion}", "Suspicions that ended with too few confirmations"),
        [Metric.BroadcastQueueDepth] = ("{message}", "Membership messages that wait for gossip"),
        [Metric.RemoteStateSize] = ("By", "Size of a peer's state"),
        [Metric.LocalStateSize] = ("By", "Size of this node's state"),
        [Metric.HealthScore] = ("1", "This node's health score; 0 is the best"),
        [Metric.NodesAlive] = ("{member}", "Members that the failure detector takes for alive"),
        [Metric.NodesSuspect] = ("{member}", "Members that the failure detector suspects"),
        [Metric.NodesDead] = ("{member}", "Members that the failure detector takes for dead"),
        [Metric.NodesLeft] = ("{member}", "Members that the failure detector knows to have left"),
    };

    public static (string? Unit, string? Description) Of(Metric metric) => _all.GetValueOrDefault(metric);
}

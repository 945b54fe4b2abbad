using System;
using System.Collections.Generic;

namespace Serf.Primitives.Diagnostics;

/// <summary>
/// Everything that is counted or timed, with the original's keys. Durations are in milliseconds, sizes in
/// bytes. A metric whose key ends with a dot has values for each name, of which there is a limited number.
/// </summary>
internal sealed class Metric
{
    /// <summary>The start of all keys.</summary>
    public const string Prefix = "serf-agent";

    /// <summary>
    /// Replaces names beyond <c>NameCountMax</c>, and of those that are too long to be
    /// keys.
    /// </summary>
    public const string OtherName = "_other";

    // The constructor adds each metric, so this list must come first.
    private static readonly List<Metric> _all = [];

    /// <summary>Threads of the process, in place of the original's goroutines.</summary>
    public static readonly Metric RuntimeThreads = new("runtime.num_goroutines", MetricKind.Gauge);

    /// <summary>Bytes on the heap, garbage included.</summary>
    public static readonly Metric RuntimeHeapSize = new("runtime.alloc_bytes", MetricKind.Gauge);

    /// <summary>Resident memory of the process.</summary>
    public static readonly Metric RuntimeResidentSize = new("runtime.sys_bytes", MetricKind.Gauge);

    /// <summary>Bytes allocated since the start, where the original counts objects.</summary>
    public static readonly Metric RuntimeAllocated = new("runtime.malloc_count", MetricKind.Gauge);

    /// <summary>Allocated bytes that were collected.</summary>
    public static readonly Metric RuntimeFreed = new("runtime.free_count", MetricKind.Gauge);

    /// <summary>
    /// Allocated bytes that are still live, so that the three metrics add up as they do in the original.
    /// </summary>
    public static readonly Metric RuntimeLive = new("runtime.heap_objects", MetricKind.Gauge);

    /// <summary>The total time that collections have paused the process, in nanoseconds.</summary>
    public static readonly Metric RuntimeDelayTotal = new("runtime.total_gc_pause_ns", MetricKind.Gauge);

    /// <summary>Collections since the start.</summary>
    public static readonly Metric RuntimeCollections = new("runtime.total_gc_runs", MetricKind.Gauge);

    /// <summary>One collection's pause, in nanoseconds.</summary>
    public static readonly Metric RuntimeDelay = new("runtime.gc_pause_ns", MetricKind.Sample);

    /// <summary>A client connected.</summary>
    public static readonly Metric RpcAccepted = new("agent.ipc.accept", MetricKind.Counter);

    /// <summary>A request that a client may make.</summary>
    public static readonly Metric RpcCommand = new("agent.ipc.command", MetricKind.Counter);

    public static readonly Metric MemberJoined = new("serf.member.join", MetricKind.Counter);
    public static readonly Metric MemberLeft = new("serf.member.left", MetricKind.Counter);
    public static readonly Metric MemberFailed = new("serf.member.failed", MetricKind.Counter);
    public static readonly Metric MemberUpdated = new("serf.member.update", MetricKind.Counter);

    /// <summary>A failed member came back sooner than a real repair would take.</summary>
    public static readonly Metric MemberFlapped = new("serf.member.flap", MetricKind.Counter);

    /// <summary>Accepted user events of any name.</summary>
    public static readonly Metric UserEvents = new("serf.events", MetricKind.Counter);

    /// <summary>Accepted queries of any name, before filters.</summary>
    public static readonly Metric Queries = new("serf.queries", MetricKind.Counter);

    public static readonly Metric QueryAcks = new("serf.query_acks", MetricKind.Counter);
    public static readonly Metric QueryResponses = new("serf.query_responses", MetricKind.Counter);
    public static readonly Metric QueryDuplicateAcks = new("serf.query_duplicate_acks", MetricKind.Counter);
    public static readonly Metric QueryDuplicateResponses =
        new("serf.query_duplicate_responses", MetricKind.Counter);

    /// <summary>One message of the Serf layer, however it came.</summary>
    public static readonly Metric MessageReceived = new("serf.msgs.received", MetricKind.Sample);

    /// <summary>One message of the Serf layer that goes into a packet of gossip.</summary>
    public static readonly Metric MessageSent = new("serf.msgs.sent", MetricKind.Sample);

    public static readonly Metric IntentQueueDepth = new("serf.queue.Intent", MetricKind.Sample);
    public static readonly Metric EventQueueDepth = new("serf.queue.Event", MetricKind.Sample);
    public static readonly Metric QueryQueueDepth = new("serf.queue.Query", MetricKind.Sample);

    /// <summary>One line written to the snapshot.</summary>
    public static readonly Metric SnapshotLine = new("serf.snapshot.appendLine", MetricKind.Sample);

    /// <summary>One rewrite of the snapshot.</summary>
    public static readonly Metric SnapshotCompaction = new("serf.snapshot.compact", MetricKind.Sample);

    /// <summary>How far one observation moved this node in network space.</summary>
    public static readonly Metric CoordinateMove = new("serf.coordinate.adjustment-ms", MetricKind.Sample);

    public static readonly Metric CoordinateRejected = new("serf.coordinate.rejected", MetricKind.Counter);
    public static readonly Metric CoordinateZeroRoundTrip =
        new("serf.coordinate.zero-rtt", MetricKind.Counter);

    /// <summary>The work of one gossip tick.</summary>
    public static readonly Metric GossipTime = new("memberlist.gossip", MetricKind.Sample);

    /// <summary>One probe, from the ping to the answer or the verdict.</summary>
    public static readonly Metric ProbeTime = new("memberlist.probeNode", MetricKind.Sample);

    /// <summary>A probe whose ping got no answer in time. The original has no such key.</summary>
    public static readonly Metric PingLost = new("memberlist.ping.lost", MetricKind.Counter);

    /// <summary>A retry or repair that the budget has refused. The original has no such key.</summary>
    public static readonly Metric RetryThrottled = new("serf.retry.throttled", MetricKind.Counter);

    /// <summary>A request for events, jobs or votes that got no response. The original has no such key.</summary>
    public static readonly Metric TransferFailed = new("serf.transfer.failed", MetricKind.Counter);

    /// <summary>The sender of events has turned from its tree to gossip. The original has no such key.</summary>
    public static readonly Metric TreeFallback = new("serf.tree.fallback", MetricKind.Counter);

    /// <summary>One exchange of states that this node began.</summary>
    public static readonly Metric PushPullTime = new("memberlist.pushPullNode", MetricKind.Sample);

    public static readonly Metric AliveTaken = new("memberlist.msg.alive", MetricKind.Counter);
    public static readonly Metric SuspectTaken = new("memberlist.msg.suspect", MetricKind.Counter);
    public static readonly Metric DeadTaken = new("memberlist.msg.dead", MetricKind.Counter);
    public static readonly Metric StreamAccepted = new("memberlist.tcp.accept", MetricKind.Counter);

    /// <summary>A connection for an exchange of states.</summary>
    public static readonly Metric StreamConnected = new("memberlist.tcp.connect", MetricKind.Counter);

    public static readonly Metric StreamSent = new("memberlist.tcp.sent", MetricKind.Counter);
    public static readonly Metric PacketSent = new("memberlist.udp.sent", MetricKind.Counter);
    public static readonly Metric PacketReceived = new("memberlist.udp.received", MetricKind.Counter);

    /// <summary>A probe was given more time, because this node distrusts itself.</summary>
    public static readonly Metric DegradedProbe = new("memberlist.degraded.probe", MetricKind.Counter);

    /// <summary>A suspicion ended with fewer confirmations than were hoped for.</summary>
    public static readonly Metric DegradedTimeout = new("memberlist.degraded.timeout", MetricKind.Counter);

    public static readonly Metric BroadcastQueueDepth = new("memberlist.queue.broadcasts", MetricKind.Sample);

    /// <summary>Bytes of a peer's sealed state.</summary>
    public static readonly Metric RemoteStateSize = new("memberlist.size.remote", MetricKind.Sample);

    /// <summary>Bytes of this node's state, before compression.</summary>
    public static readonly Metric LocalStateSize = new("memberlist.size.local", MetricKind.Gauge);

    public static readonly Metric HealthScore = new("memberlist.health.score", MetricKind.Gauge);
    public static readonly Metric NodesAlive = new("memberlist.node.instances.alive", MetricKind.Gauge);
    public static readonly Metric NodesSuspect = new("memberlist.node.instances.suspect", MetricKind.Gauge);
    public static readonly Metric NodesDead = new("memberlist.node.instances.dead", MetricKind.Gauge);
    public static readonly Metric NodesLeft = new("memberlist.node.instances.left", MetricKind.Gauge);

    /// <summary>Runs of event handlers, by command.</summary>
    public static readonly Metric HandlerTimes = new("agent.invoke.", MetricKind.Sample);

    /// <summary>Accepted user events, by name.</summary>
    public static readonly Metric UserEventsByName = new("serf.events.", MetricKind.Counter);

    /// <summary>Accepted queries, by name.</summary>
    public static readonly Metric QueriesByName = new("serf.queries.", MetricKind.Counter);

    private Metric(string key, MetricKind kind)
    {
        Key = key;
        Kind = kind;
        Index = _all.Count;
        _all.Add(this);
    }

    public static IReadOnlyList<Metric> All => _all;

    /// <summary>The key without the part that all keys begin with. A name may follow it.</summary>
    public string Key { get; }

    public MetricKind Kind { get; }

    /// <summary>The index in <see cref="All"/>.</summary>
    public int Index { get; }
}

/// <summary>How the values of a metric are aggregated, in the order of the dump.</summary>
internal enum MetricKind : byte
{
    /// <summary>The last value wins.</summary>
    Gauge,

    Counter,

    /// <summary>
    /// Values that are reported by their minimum, mean and maximum. Timers are samples too.
    /// </summary>
    Sample,
}

/// <summary>
/// Receives counts and durations. Nothing that a node does depends on them. Calls neither block nor re-enter
/// the node. They come from the node's thread, and in the agent from other threads too.
/// </summary>
internal interface IMetrics
{
    /// <param name="value">The increment for a counter, otherwise the value itself.</param>
    void Add(Metric metric, double value);

    /// <param name="metric">A metric that has values for each name.</param>
    /// <param name="name">Valid during the call. Peers choose the names: any bytes, and any number of
    /// names.</param>
    /// <param name="value">As for the other overload.</param>
    void Add(Metric metric, ReadOnlySpan<byte> name, double value);

    /// <summary>Counts user events of one name, each as an increment of its own.</summary>
    void AddUserEvents(ReadOnlySpan<byte> name, int count)
    {
        for (int number = 0; number < count; number++)
        {
            Add(Metric.UserEvents, 1);
            Add(Metric.UserEventsByName, name, 1);
        }
    }

    /// <summary>Begins to measure work that is over before its caller returns.</summary>
    /// <returns>An opaque value for <see cref="Stop"/>.</returns>
    long Start();

    /// <summary>Adds the time since <see cref="Start"/>.</summary>
    void Stop(Metric metric, long start);
}

/// <summary>Drops all values.</summary>
internal sealed class NoMetrics : IMetrics
{
    public static readonly NoMetrics Instance = new();

    private NoMetrics()
    {
    }

    public void Add(Metric metric, double value)
    {
    }

    public void Add(Metric metric, ReadOnlySpan<byte> name, double value)
    {
    }

    public long Start() => 0;

    public void Stop(Metric metric, long start)
    {
    }
}

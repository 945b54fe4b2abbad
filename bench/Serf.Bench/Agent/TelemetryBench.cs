using BenchmarkDotNet.Attributes;
using Serf.Agent.Telemetry;
using Serf.Bench.Swim;
using Serf.Primitives.Diagnostics;

namespace Serf.Bench.Agent;

/// <summary>The cost of metrics: a packet with its answer, and a single value.</summary>
public class TelemetryBench
{
    private readonly AgentMetrics _metrics = new();
    private readonly SilentPeer _silent = new(memberCount: 1000);
    private readonly SilentPeer _counting;
    private readonly byte[] _ping;

    public TelemetryBench()
    {
        _counting = new SilentPeer(memberCount: 1000, metrics: _metrics);
        _ping = ReceiveBench.PingPacket(checksum: false, null);
    }

    [Benchmark(Baseline = true)]
    public int PingToAckUncounted()
    {
        _silent.Receive(_ping);
        return _silent.PacketCount;
    }

    [Benchmark]
    public int PingToAckCounted()
    {
        _counting.Receive(_ping);
        return _counting.PacketCount;
    }

    [Benchmark]
    public void OneValue() => _metrics.Add(Metric.PacketReceived, 100);

    [Benchmark]
    public void OneNamedValue() => _metrics.Add(Metric.UserEventsByName, "deploy"u8, 1);
}

using System;
using System.Collections.Generic;
using Serf.Host;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Telemetry;

/// <summary>
/// Sends values to a statsite or statsd server on a dedicated thread. Values of a tenth of a second share
/// packets. Values that do not fit the queue are dropped, and so are all values for five seconds after a
/// failure.
/// </summary>
internal sealed class MetricSink : IDisposable
{
    /// <summary>Values waiting for one sink of metrics, as in the original.</summary>
    private const int QueueCountMax = 4096;

    /// <summary>Bytes written to a sink at a time, as in the original: less than an Ethernet frame.</summary>
    private const int PacketSizeMax = 1400;

    // Values of this time share packets.
    private const int FlushMilliseconds = 100;

    private const int DelayMilliseconds = 5000;
    private const int StopMilliseconds = 300;
    private const int StackSize = 128 * 1024;

    // Shortest time between two reports of the same failure.
    private const int SilenceMilliseconds = 10 * 60 * 1000;

    private readonly WorkerThread<Value> _values;
    private readonly IMetricTransport _transport;
    private readonly Action<string> _report;
    private readonly int _delayMilliseconds;
    private volatile bool _isPaused;

    // Used by the thread only.
    private readonly byte[] _packet = new byte[PacketSizeMax];
    private int _packetSize;
    private bool _isOpen;
    private Instant _openAt;
    private string _reportedFailure = "";
    private long _reportedMilliseconds;

    /// <param name="transport">The sink owns it.</param>
    /// <param name="report">Receives failures, on the sink's thread.</param>
    public MetricSink(
        IMetricTransport transport, Action<string> report, int countMax = QueueCountMax,
        int delayMilliseconds = DelayMilliseconds)
    {
        _transport = transport;
        _report = report;
        _delayMilliseconds = delayMilliseconds;
        _values = new WorkerThread<Value>("metrics", Handle)
        {
            CountMax = countMax,
            GatherTime = TimeSpan.FromMilliseconds(FlushMilliseconds),
            StackSize = StackSize,
        };
        _values.Start();
    }

    /// <summary>Any thread; never blocks.</summary>
    /// <param name="key">The beginning of a line. Must not change later.</param>
    public void Offer(byte[] key, double value, MetricKind kind)
    {
        if (!_isPaused)
        {
            _values.Add(new Value(key, value, kind));
        }
    }

    /// <summary>Sends the waiting values, with a short timeout, and ends the thread.</summary>
    public void Dispose() => _ = _values.Stop(TimeSpan.FromMilliseconds(StopMilliseconds));

    private Instant Handle(List<Value> values)
    {
        if (MonotonicClock.Now < _openAt)
        {
            return _openAt;
        }

        _isPaused = false;
        string? failure = (_isOpen ? null : _transport.Open()) ?? Send(values);
        _isOpen = failure is null && !_values.IsLastBatch;
        if (!_isOpen)
        {
            _transport.Close();
        }

        if (failure is null || _values.IsLastBatch)
        {
            return Instant.Never;
        }

        _isPaused = true;
        Report(failure);
        return _openAt = MonotonicClock.Now + TimeSpan.FromMilliseconds(_delayMilliseconds);
    }

    /// <returns>The failure, or null.</returns>
    private string? Send(List<Value> values)
    {
        string? failure = null;
        foreach (Value value in values)
        {
            failure ??= Append(value);
        }

        failure ??= Flush();
        _packetSize = 0;
        return failure;
    }

    private string? Append(in Value value)
    {
        string? failure = null;
        int size = MetricText.WriteLine(_packet.AsSpan(_packetSize), value.Key, value.Number, value.Kind);
        if (size == 0)
        {
            failure = Flush();
            size = MetricText.WriteLine(_packet, value.Key, value.Number, value.Kind);
        }

        _packetSize += size;
        return failure;
    }

    private string? Flush()
    {
        int size = _packetSize;
        _packetSize = 0;
        return size == 0 ? null : _transport.Send(_packet.AsSpan(0, size));
    }

    private void Report(string failure)
    {
        long now = Environment.TickCount64;
        if (failure != _reportedFailure || now - _reportedMilliseconds > SilenceMilliseconds)
        {
            _reportedFailure = failure;
            _reportedMilliseconds = now;
            _report(failure);
        }
    }

    private readonly record struct Value(byte[] Key, double Number, MetricKind Kind);
}

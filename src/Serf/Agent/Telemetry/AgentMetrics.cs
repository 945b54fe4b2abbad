using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Threading;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Telemetry;

/// <summary>
/// Keeps the metrics of the last minute in intervals of ten seconds, and passes each value to the sinks. It
/// has no timer: an interval ends with the next value or the next dump. Any thread; never blocks.
/// </summary>
internal sealed class AgentMetrics : IMetrics
{
    // With the interval in progress, this makes a minute.
    private const int FinishedCountMax = 5;

    private static readonly double _millisecondsPerCount = 1000.0 / Stopwatch.Frequency;

    private readonly Lock _lock = new();
    private readonly MetricClock _clock;
    private readonly string _host;

    // The last finished intervals, which do not change any more.
    private readonly Queue<MetricInterval> _finished = new();
    private readonly MetricNames _names = new();
    private readonly RuntimeGauges _gauges = new();
    private readonly IReadOnlyList<MetricSink> _sinks;

    // For the sinks, by slot.
    private readonly List<byte[]> _keys = [];
    private MetricInterval _current;

    // All finished intervals since the start.
    private readonly MetricInterval _past = new();

    /// <param name="host">Host name in the keys of gauges; empty without sinks.</param>
    public AgentMetrics(
        string host = "", IReadOnlyList<MetricSink>? sinks = null, MetricClock? clock = null)
    {
        _host = host;
        _sinks = sinks ?? [];
        _clock = clock ?? new MetricClock();
        _current = new MetricInterval(_clock.Now / MetricInterval.Milliseconds);
    }

    public void Add(Metric metric, double value)
    {
        lock (_lock)
        {
            Add(metric.Index, value);
        }
    }

    public void Add(Metric metric, ReadOnlySpan<byte> name, double value)
    {
        lock (_lock)
        {
            Add(_names.PlaceOf(metric, name), value);
        }
    }

    public void AddUserEvents(ReadOnlySpan<byte> name, int count)
    {
        lock (_lock)
        {
            Add(Metric.UserEvents.Index, 1, count);
            Add(_names.PlaceOf(Metric.UserEventsByName, name), 1, count);
        }
    }

    public long Start() => Stopwatch.GetTimestamp();

    public void Stop(Metric metric, long start) =>
        Add(metric, (Stopwatch.GetTimestamp() - start) * _millisecondsPerCount);

    /// <summary>Passes the state of the process to the sinks.</summary>
    public void SampleRuntime()
    {
        lock (_lock)
        {
            _gauges.Sample(Add);
        }
    }

    /// <summary>Returns the finished intervals as text (docs/protocol/agent.md#statsd).</summary>
    public string Dump()
    {
        // Formats the text without the lock, for which the node thread may wait.
        MetricInterval[] intervals;
        (Metric Metric, ByteString Name)[] names;
        lock (_lock)
        {
            RollInterval();
            names = _names.ToArray();
            intervals = [.. _finished];
        }

        MetricDump dump = new(_host, names);
        foreach (MetricInterval interval in intervals)
        {
            dump.Add(interval);
        }

        return dump.ToString();
    }

    /// <summary>Returns the counts and sums since the start.</summary>
    /// <param name="names">The metric and the name in each slot.</param>
    public MetricInterval Totals(out (Metric Metric, ByteString Name)[] names)
    {
        lock (_lock)
        {
            RollInterval();
            names = _names.ToArray();
            MetricInterval totals = new();
            totals.Add(_past);
            totals.Add(_current);
            return totals;
        }
    }

    // Begins a new interval if it is time, and returns the time.
    private long RollInterval()
    {
        long now = _clock.Now;
        if (now >= _current.EndMilliseconds)
        {
            EndInterval();
            now = _clock.Now;
        }

        return now;
    }

    private void EndInterval()
    {
        Finish(_current, _current.EndMilliseconds - 1);
        _past.Add(_current);
        _clock.Adjust();

        // Without activity in an interval, the current state of the process substitutes for the state at that
        // time.
        long next = _clock.Now / MetricInterval.Milliseconds;
        long first = _current.EndMilliseconds / MetricInterval.Milliseconds;
        for (long number = Math.Max(first, next - FinishedCountMax); number < next; number++)
        {
            MetricInterval interval = new(number);
            Finish(interval, interval.StartMilliseconds);
        }

        _current = new MetricInterval(next);
    }

    private void Finish(MetricInterval interval, long now)
    {
        _gauges.Sample((metric, value) => interval.Add(metric.Index, value, now));
        _finished.Enqueue(interval);
        if (_finished.Count > FinishedCountMax)
        {
            _finished.Dequeue();
        }
    }

    private void Add(int index, double value, int count = 1)
    {
        long now = RollInterval();
        _current.Add(index, value, now, count);
        for (int sink = 0; sink < _sinks.Count; sink++)
        {
            for (int number = 0; number < count; number++)
            {
                _sinks[sink].Offer(KeyOf(index), value, _names[index].Metric.Kind);
            }
        }
    }

    private byte[] KeyOf(int index)
    {
        while (_keys.Count < _names.Count)
        {
            (Metric metric, ByteString name) = _names[_keys.Count];
            _keys.Add(MetricText.ForSink(MetricText.Key(metric, _host, name)));
        }

        return _keys[index];
    }
}

/// <summary>
/// The wall clock for metrics. It is read for each value, and therefore uses a cheap counter that is adjusted
/// at intervals. It never steps back. One thread at a time.
/// </summary>
internal sealed class MetricClock
{
    private readonly Func<long> _counter;
    private readonly Func<long> _wall;
    private long _offset;

    /// <param name="counter">Milliseconds since any origin.</param>
    /// <param name="wall">Milliseconds of the Unix clock.</param>
    public MetricClock(Func<long>? counter = null, Func<long>? wall = null)
    {
        _counter = counter ?? (static () => Environment.TickCount64);
        _wall = wall ?? (static () => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        _offset = _wall() - _counter();
    }

    /// <summary>Milliseconds of the Unix clock.</summary>
    public long Now => _counter() + _offset;

    /// <summary>Follows the wall clock if it was set forward.</summary>
    public void Adjust() => _offset = Math.Max(_offset, _wall() - _counter());
}

using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Telemetry;

/// <summary>All metrics of ten seconds, or of many intervals together.</summary>
/// <param name="number">Number of intervals since 1970.</param>
internal sealed class MetricInterval(long number = 0)
{
    public const int Milliseconds = 10_000;

    private MetricTotals[] _totals = new MetricTotals[Metric.All.Count];

    public long StartMilliseconds => number * Milliseconds;

    public long EndMilliseconds => StartMilliseconds + Milliseconds;

    /// <param name="index">From <see cref="MetricNames"/>.</param>
    public MetricTotals this[int index] => index < _totals.Length ? _totals[index] : default;

    public void Add(int index, double value, long nowMilliseconds, int count = 1)
    {
        if (index >= _totals.Length)
        {
            Array.Resize(ref _totals, Math.Max(index + 1, 2 * _totals.Length));
        }

        _totals[index].Add(value, nowMilliseconds, count);
    }

    /// <summary>Adds the counts and sums of a later interval.</summary>
    public void Add(MetricInterval later)
    {
        if (_totals.Length < later._totals.Length)
        {
            Array.Resize(ref _totals, later._totals.Length);
        }

        for (int index = 0; index < later._totals.Length; index++)
        {
            _totals[index].Add(later._totals[index]);
        }
    }
}

/// <summary>The values of one metric in one interval.</summary>
internal struct MetricTotals
{
    private double _squareSum;

    public long Count { get; private set; }

    public double Sum { get; private set; }

    public double Min { get; private set; }

    public double Max { get; private set; }

    /// <summary>The value of a gauge.</summary>
    public double Last { get; private set; }

    /// <summary>Time of the last value in milliseconds since 1970.</summary>
    public long UpdatedMilliseconds { get; private set; }

    public readonly double Mean => Count == 0 ? 0.0 : Sum / Count;

    /// <summary>The sample standard deviation; 0 for a single value.</summary>
    public readonly double Deviation
    {
        get
        {
            double spread = (Count * _squareSum) - (Sum * Sum);
            return Count < 2 || spread <= 0.0 ? 0.0 : Math.Sqrt(spread / (Count * (Count - 1.0)));
        }
    }

    /// <summary>Adds the values of a later interval.</summary>
    public void Add(in MetricTotals later)
    {
        Count += later.Count;
        Sum += later.Sum;
        Last = later.Count > 0 ? later.Last : Last;
    }

    public void Add(double value, long nowMilliseconds, int count = 1)
    {
        Min = Count == 0 ? value : Math.Min(Min, value);
        Max = Count == 0 ? value : Math.Max(Max, value);
        Count += count;
        Sum += value * count;
        _squareSum += value * value * count;
        Last = value;
        UpdatedMilliseconds = nowMilliseconds;
    }
}

/// <summary>
/// The slots of all values in a <see cref="MetricInterval"/>: those of <see cref="Metric.All"/>, and then
/// those of the names of events, queries and commands that came first. All later names of a metric share a
/// slot, so that other nodes cannot fill the memory. One thread at a time.
/// </summary>
internal sealed class MetricNames
{
    /// <summary>
    /// Names of user events that have a metric of their own; the same for queries, and for commands. Peers
    /// can invent any number of names, too many for this node and for the receiver of the metrics.
    /// </summary>
    public const int NameCountMax = 256;

    /// <summary>A name in the key of a metric: one line for a sink must fit into a packet.</summary>
    public const int NameSizeMax = 256;

    private readonly List<(Metric Metric, ByteString Name)> _places = [];
    private readonly Family?[] _families = new Family?[Metric.All.Count];

    public MetricNames()
    {
        foreach (Metric metric in Metric.All)
        {
            _places.Add((metric, default));
        }
    }

    public int Count => _places.Count;

    public (Metric Metric, ByteString Name) this[int index] => _places[index];

    public (Metric Metric, ByteString Name)[] ToArray() => [.. _places];

    public int PlaceOf(Metric metric, ReadOnlySpan<byte> name)
    {
        Family known = _families[metric.Index] ??= new Family();
        if (known.Lookup.TryGetValue(name, out int index))
        {
            return index;
        }

        if (name.Length > NameSizeMax || known.Places.Count >= NameCountMax)
        {
            known.OtherPlace ??= Add(metric, ByteString.FromText(Metric.OtherName));
            return known.OtherPlace.Value;
        }

        ByteString own = ByteString.Copy(name);
        index = Add(metric, own);
        known.Places.Add(own, index);
        return index;
    }

    private int Add(Metric metric, ByteString name)
    {
        _places.Add((metric, name));
        return _places.Count - 1;
    }

    private sealed class Family
    {
        public Family() => Lookup = Places.GetAlternateLookup<ReadOnlySpan<byte>>();

        public Dictionary<ByteString, int> Places { get; } = new(ByteString.Comparer);

        public Dictionary<ByteString, int>.AlternateLookup<ReadOnlySpan<byte>> Lookup { get; }

        public int? OtherPlace { get; set; }
    }
}

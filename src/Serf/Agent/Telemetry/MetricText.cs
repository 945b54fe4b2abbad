using System;
using System.Buffers.Text;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Telemetry;

/// <summary>Keys and values in the form of sinks and of the dump.</summary>
internal static class MetricText
{
    private const byte Replacement = (byte)'_';

    /// <param name="host">Second part of the keys of gauges; empty for none.</param>
    /// <param name="name">Last part of the key; empty for none.</param>
    public static string Key(Metric metric, string host, ByteString name)
    {
        string second = metric.Kind == MetricKind.Gauge && host.Length != 0 ? host + "." : "";
        return $"{Metric.Prefix}.{second}{metric.Key}{name}";
    }

    /// <summary>
    /// Replaces characters in a key for a sink. The original replaces colons and spaces only, so that a name
    /// could forge a line.
    /// </summary>
    public static byte[] ForSink(string key)
    {
        byte[] bytes = ByteText.ToBytes(key);
        foreach (ref byte value in bytes.AsSpan())
        {
            value = value is <= (byte)' ' or 0x7F or (byte)':' or (byte)'|' ? Replacement : value;
        }

        return bytes;
    }

    /// <summary>Replaces spaces and control characters in a key for the dump.</summary>
    public static string ForDump(string key) => string.Create(key.Length, key, static (text, key) =>
    {
        for (int index = 0; index < text.Length; index++)
        {
            text[index] = key[index] == ' ' || char.IsControl(key[index]) ? (char)Replacement : key[index];
        }
    });

    /// <summary><c>KEY:VALUE|TYPE</c> and a newline, VALUE with six decimals.</summary>
    /// <returns>Number of bytes; 0 if the line does not fit.</returns>
    public static int WriteLine(Span<byte> destination, byte[] key, double value, MetricKind kind)
    {
        ReadOnlySpan<byte> end = kind switch
        {
            MetricKind.Counter => "|c\n"u8,
            MetricKind.Gauge => "|g\n"u8,
            _ => "|ms\n"u8,
        };
        int at = key.Length + 1;
        if (at > destination.Length
            || !Utf8Formatter.TryFormat(value, destination[at..], out int size, new('F', 6))
            || at + size + end.Length > destination.Length)
        {
            return 0;
        }

        key.CopyTo(destination);
        destination[at - 1] = (byte)':';
        end.CopyTo(destination[(at + size)..]);
        return at + size + end.Length;
    }
}

/// <summary>The text of the metric dump. Unlike the original's, its times have no <c>m=+</c> part.</summary>
internal sealed class MetricDump(string host, IReadOnlyList<(Metric Metric, ByteString Name)> names)
{
    private readonly StringBuilder _text = new();

    /// <summary>Adds gauges, counters and samples of a finished interval, each ordered by key.</summary>
    public void Add(MetricInterval interval)
    {
        string head = "[" + Libc.LocalTimeText(interval.StartMilliseconds) + "]";
        List<(MetricKind Kind, string Key, MetricTotals Totals)> lines = [];
        for (int index = 0; index < names.Count; index++)
        {
            if (interval[index] is { Count: > 0 } totals)
            {
                (Metric metric, ByteString name) = names[index];
                lines.Add((metric.Kind, MetricText.ForDump(MetricText.Key(metric, host, name)), totals));
            }
        }

        lines.Sort(static (left, right) => left.Kind != right.Kind
            ? (int)left.Kind - (int)right.Kind
            : string.CompareOrdinal(left.Key, right.Key));
        foreach ((MetricKind kind, string key, MetricTotals totals) in lines)
        {
            Append(head, kind, key, totals);
        }
    }

    public override string ToString() => _text.ToString();

    private void Append(string head, MetricKind kind, string key, in MetricTotals totals)
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        _text.Append(culture, $"{head}[{"GCS"[(int)kind]}] '{key}': ");
        if (kind == MetricKind.Gauge)
        {
            _text.Append(culture, $"{totals.Last:F3}\n");
            return;
        }

        _text.Append(culture, $"Count: {totals.Count} ");
        if (totals.Deviation != 0.0)
        {
            _text.Append(culture, $"Min: {totals.Min:F3} Mean: {totals.Mean:F3} Max: {totals.Max:F3} ");
            _text.Append(culture, $"Stddev: {totals.Deviation:F3} ");
        }

        string updated = Libc.LocalTimeText(totals.UpdatedMilliseconds);
        _text.Append(culture, $"Sum: {totals.Sum:F3} LastUpdated: {updated}\n");
    }
}

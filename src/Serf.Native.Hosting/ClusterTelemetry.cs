using System;
using System.Collections.Generic;
using System.Diagnostics.Metrics;
using System.Linq;
using Microsoft.Extensions.Logging;
using Serf.Native.Front;
using Serf.Primitives.Diagnostics;
using CoreLevel = Serf.Primitives.Diagnostics.LogLevel;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Serf.Native;

/// <summary>Passes the node's log to <see cref="ILogger"/>, and its metrics to a <see cref="Meter"/>.</summary>
internal sealed class ClusterTelemetry(ILoggerFactory loggers, IMeterFactory meters)
{
    private const string Name = "Serf.Native";

    private static readonly (MemberState State, string Tag)[] _states =
    [
        (MemberState.Alive, "alive"), (MemberState.Leaving, "leaving"), (MemberState.Left, "left"),
        (MemberState.Failed, "failed"),
    ];

    private readonly ILogger _logger = loggers.CreateLogger(Name);
    private readonly Meter _meter = meters.Create(Name);

    // By metric. The hooks run one at a time.
    private readonly Action<double>?[] _instruments = new Action<double>?[Metric.All.Count];

    public JobMetrics Jobs => field ??= new(_meter);

    /// <summary>Returns a cluster that is not started yet.</summary>
    public ClusterFront NewFront()
    {
        ClusterFront front = new(new ClusterHooks
        {
            Log = Write,
            Measure = (metric, value) => (_instruments[metric.Index] ??= NewInstrument(metric))(value),
        });
        _meter.CreateObservableGauge("serf.members", () => Count(front.Members), "{member}", "Members by state");
        _meter.CreateObservableCounter(
            "serf.events.dropped", () => front.Feed.DroppedEventCount, "{event}", "Events that slow readers have lost");
        return front;
    }

    private static LogLevel LevelOf(CoreLevel level) => level switch
    {
        CoreLevel.Trace => LogLevel.Trace,
        CoreLevel.Debug => LogLevel.Debug,
        CoreLevel.Info => LogLevel.Information,
        CoreLevel.Warn => LogLevel.Warning,
        _ => LogLevel.Error,
    };

    private static IEnumerable<Measurement<int>> Count(MemberList members) => _states.Select(
        one => new Measurement<int>(
            members.Count(member => member.State == one.State), new KeyValuePair<string, object?>("state", one.Tag)));

    private void Write(CoreLevel coreLevel, string text, Exception? error)
    {
        LogLevel level = LevelOf(coreLevel);
        _logger.NodeLine(level, text, error);
    }

    private Action<double> NewInstrument(Metric metric)
    {
        (string? unit, string? text) = MetricTexts.Of(metric);
        return metric.Kind switch
        {
            MetricKind.Counter => _meter.CreateCounter<double>(metric.Key, unit, text).Add,
            MetricKind.Gauge => _meter.CreateGauge<double>(metric.Key, unit, text).Record,
            _ => _meter.CreateHistogram<double>(metric.Key, unit, text).Record,
        };
    }
}

using System;
using Serf.Primitives.Diagnostics;

namespace Serf.Native.Front;

/// <summary>
/// What a host application observes. The callbacks run on the thread pool, one at a time, and may block or throw.
/// </summary>
internal sealed class ClusterHooks
{
    /// <summary>Receives log lines, with the exception of a handler or of the node if there is one.</summary>
    public Action<LogLevel, string, Exception?>? Log { get; init; }

    /// <summary>Lines of lower levels are not queued.</summary>
    public LogLevel LogLevelMin { get; init; } = LogLevel.Debug;

    /// <summary>
    /// Receives the core's metrics, except those by name. Counters may come summed, and gauges with only their last
    /// value; neither is lost. Samples are dropped while the queue is full.
    /// </summary>
    public Action<Metric, double>? Measure { get; init; }

    /// <summary>Times handlers, and cancels those of queries.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;
}

using System;
using System.Diagnostics;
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

    /// <summary>The log of a program that has no host, and has not asked for another one.</summary>
    public static ClusterHooks Default { get; } = ForLines(
        static line => Console.Error.WriteLine(line), TraceLevel.Warning);

    public static ClusterHooks ForLines(Action<string> write, TraceLevel level)
    {
        ArgumentNullException.ThrowIfNull(write);
        return level == TraceLevel.Off ? new() : new()
        {
            LogLevelMin = level switch
            {
                TraceLevel.Error => LogLevel.Err,
                TraceLevel.Warning => LogLevel.Warn,
                TraceLevel.Info => LogLevel.Info,
                TraceLevel.Verbose => LogLevel.Debug,
                _ => throw new ArgumentOutOfRangeException(nameof(level)),
            },
            Log = (lineLevel, text, error) =>
                write($"[{lineLevel.ToString().ToUpperInvariant()}] {text}{(error is null ? "" : $": {error}")}"),
        };
    }
}

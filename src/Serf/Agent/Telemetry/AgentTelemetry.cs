using System;
using System.Collections.Generic;
using System.IO;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Agent.Configuration;
using Serf.Linux.Interop;
using Serf.Linux.Runtime;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Telemetry;

/// <summary>
/// The metrics of an agent, their sinks, and the dump on SIGUSR1 (docs/protocol/agent.md#statsd). Without
/// sinks it has no thread.
/// </summary>
internal sealed class AgentTelemetry : IDisposable
{
    private const string Statsite = "statsite";
    private const int RuntimeMilliseconds = 1000;
    private const int StackSize = 64 * 1024;

    private readonly ManualResetEventSlim _isStopping = new();
    private readonly ILog _log;
    private readonly TextWriter _dump;
    private readonly PosixSignalRegistration _signal;
    private readonly List<MetricSink> _sinks = [];

    /// <summary>Logs a wrong address of a sink, and continues without the sink.</summary>
    /// <param name="log">Any thread may write to it.</param>
    /// <param name="dump">Receives the dump: stderr.</param>
    public AgentTelemetry(AgentOptions options, ILog log, TextWriter dump)
    {
        _log = log;
        _dump = dump;
        foreach ((string kind, TextSetting setting) in Sinks)
        {
            Open(kind, options.Get(setting));
        }

        Metrics = new AgentMetrics(_sinks.Count > 0 ? Libc.HostName(out _) : "", _sinks);
        if (_sinks.Count > 0)
        {
            new Thread(WatchRuntime, StackSize) { IsBackground = true, Name = "runtime" }.Start();
        }

        IgnoredSignals.Reset();
        _signal = PosixSignalRegistration.Create((PosixSignal)Libc.SignalUser1, Dump);
        IgnoredSignals.Hold(Libc.SignalUser1);
    }

    public AgentMetrics Metrics { get; }

    /// <summary>The kinds of sinks and the settings that have their addresses.</summary>
    public static (string Kind, TextSetting Setting)[] Sinks { get; } =
        [(Statsite, Settings.StatsiteAddress), ("statsd", Settings.StatsdAddress)];

    public static string SinkError(string kind, string reason) =>
        $"Failed to start {kind} sink. Got: {reason}";

    /// <summary>Closes the sinks, and restores the default action of SIGUSR1.</summary>
    public void Dispose()
    {
        _isStopping.Set();
        _sinks.ForEach(static sink => sink.Dispose());
        _signal.Dispose();
    }

    private void Open(string kind, string address)
    {
        if (address.Length == 0)
        {
            return;
        }

        bool isStream = kind == Statsite;
        if (MetricConnection.Create(address, isStream, out MetricConnection? connection) is { } error)
        {
            _log.Write(LogLevel.Warn, "agent: " + SinkError(kind, error));
            return;
        }

        _sinks.Add(new MetricSink(connection!, reason => _log.Write(
            LogLevel.Warn, $"agent: Dropping metrics, cannot send to {kind} at {address}: {reason}")));
    }

    private void WatchRuntime()
    {
        while (!_isStopping.Wait(RuntimeMilliseconds))
        {
            Metrics.SampleRuntime();
        }
    }

    private void Dump(PosixSignalContext context)
    {
        context.Cancel = true;
        string text = Metrics.Dump();
        if (text.Length > 0)
        {
            _dump.Write(text);
        }
    }
}

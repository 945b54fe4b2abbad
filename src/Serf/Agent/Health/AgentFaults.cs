using System;
using System.Collections.Generic;
using Serf.Agent.Lifecycle;
using Serf.Agent.Telemetry;
using Serf.Cluster.Health;
using Serf.Host;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;

namespace Serf.Agent.Health;

/// <summary>
/// Finds what is wrong with this agent, for its summary (<c>docs/protocol/alarms.md#faults-of-one-node</c>). On the
/// node thread.
/// </summary>
/// <param name="storeError">Why the agent runs without its default store; null if it does not.</param>
internal sealed class AgentFaults(ProgramHost host, LiveSettings settings, AgentMetrics metrics, string? storeError)
    : ILoopTimer
{
    private const long RunMillisecondsMax = 10 * 60_000;

    private readonly LossTrends _trends = new();

    public Instant NextDeadline { get; private set; } = MonotonicClock.Now + LossTrends.PingWindow;

    /// <summary>Main thread, before the loop starts.</summary>
    public void Start()
    {
        host.Loop.Add(this);
        host.Node.Summaries.FindFaults = Find;
    }

    public void Advance(Instant now)
    {
        ulong lostCount =
            host.Node.LostEventCount + host.Node.Jobs.WorkQueue.LostCount + (ulong)host.Handlers.DroppedCount;
        _trends.RecordLostEvents(lostCount, host.Node.RecoveredEventCount, now);
        if (now >= NextDeadline)
        {
            NextDeadline = now + LossTrends.PingWindow;
            MetricInterval totals = metrics.Totals(out _);
            _trends.RecordPings(totals[Metric.ProbeTime.Index].Count, totals[Metric.PingLost.Index].Count);
        }
    }

    /// <returns>The most important first.</returns>
    private List<NodeFault> Find()
    {
        Instant now = MonotonicClock.Now;
        List<NodeFault> faults = [];
        if (settings.LastReload?["result"u8].ToString() is { } result and not ReloadReply.Ok)
        {
            string reason = result == ReloadReply.Partial ? "was incomplete" : "has failed";
            faults.Add(new(Alarm.ReloadFailed, reason: "the last reload " + reason));
        }

        if (storeError is not null)
        {
            faults.Add(new(Alarm.NoStore, reason: storeError));
        }

        _trends.AddTo(faults, now);
        foreach (HandlerState handler in host.Handlers.List())
        {
            if (handler is { IsRunning: true, HasTimeout: false }
                && Environment.TickCount64 - handler.BegunAt > RunMillisecondsMax)
            {
                faults.Add(new(Alarm.HandlerHangs, handler.Events, "a run has lasted for over 10 minutes"));
            }
        }

        host.HandlerFailures.AddTo(faults, now);
        return faults;
    }
}

using System;
using System.Collections.Generic;
using Serf.Agent.Lifecycle;
using Serf.Agent.Telemetry;
using Serf.Cluster.Health;
using Serf.Host;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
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

    // An ordinary restart of an application is shorter.
    private const long OutageMillisecondsMax = 30_000;
    private const int WaitingShownMax = 3;

    // These runs take half a minute, which outlasts the restart of a database.
    private const int HoldingRunCount = 6;

    private readonly LossTrends _trends = new();

    public Instant NextDeadline { get; private set; } = MonotonicClock.Now + LossTrends.PingWindow;

    /// <summary>Main thread, before the loop starts.</summary>
    public void Start()
    {
        host.Loop.Add(this);
        host.Node.Summaries.FindFaults = Find;
        host.Node.Summaries.FindBacklog = FindBacklog;
    }

    public void Advance(Instant now)
    {
        ulong lostCount = host.Node.LostEventCount + host.Node.Jobs.WorkQueue.LostCount
            + (ulong)(host.Handlers.DroppedCount + (host.Link.Repairs?.Failed.LostCount ?? 0));
        _trends.RecordLostEvents(lostCount, host.Node.RecoveredEventCount, now);
        if (now >= NextDeadline)
        {
            NextDeadline = now + LossTrends.PingWindow;
            MetricInterval totals = metrics.Totals(out _);
            _trends.RecordPings(totals[Metric.ProbeTime.Index].Count, totals[Metric.PingLost.Index].Count);
        }
    }

    /// <summary>Names the handlers that wait for the one that hangs.</summary>
    public static string ReasonOfHang(HandlerState hanging, List<HandlerState> handlers)
    {
        const string Reason = "a run has lasted for over 10 minutes";
        List<string> waiting =
            handlers.FindAll(other => other.Holder == hanging.Command).ConvertAll(static other => other.Events);
        return waiting.Count == 0 ? Reason : $"{Reason}, and holds up {NameList.Of(waiting, WaitingShownMax)}";
    }

    private Backlog? FindBacklog()
    {
        long count = 0;
        HandlerState furthest = default;
        foreach (HandlerState handler in host.Handlers.List())
        {
            count += handler.Waiting;
            if (handler.Waiting > furthest.Waiting)
            {
                furthest = handler;
            }
        }

        return count == 0 ? null : new Backlog(furthest.Events, count);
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
        List<HandlerState> handlers = [.. host.Handlers.List()];
        foreach (HandlerState handler in handlers)
        {
            if (handler is { IsRunning: true, HasTimeout: false }
                && Environment.TickCount64 - handler.BegunAt > RunMillisecondsMax)
            {
                faults.Add(new(Alarm.HandlerHangs, handler.Events, ReasonOfHang(handler, handlers)));
            }

            if (handler.Outage is { } outage && Environment.TickCount64 - outage.Since > OutageMillisecondsMax)
            {
                faults.Add(new(Alarm.HandlerUnreachable, handler.Events, outage.Reason));
            }

            if (handler.Waiting > 0 && handler.Needs?.From < host.Node.SafeFrom)
            {
                faults.Add(new(Alarm.HandlerBehind, handler.Events, "its backlog takes half of the event store"));
            }
            else if (handler is { Waiting: > 1, Retried: { RunCount: >= HoldingRunCount } retried })
            {
                string reason = $"its events wait behind one that keeps failing: 'serf event -cancel={retried.Id}' "
                    + "gives that up";
                faults.Add(new(Alarm.HandlerBehind, handler.Events, reason));
            }
        }

        host.HandlerFailures.AddTo(faults, now);
        return faults;
    }
}

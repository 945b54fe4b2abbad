using System;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Logs that a member event has waited for long, and behind which script. <see cref="MemberEventOrder"/> limits only
/// the wait for one run, and the waits for several add up.
/// </summary>
/// <remarks>
/// A backlog gets one warning. Once all its events are old, the slow script waits for the fast ones now and then, and a
/// further warning would blame those.
/// </remarks>
/// <param name="findRunAhead">The running script for which an idle one waits; null for none.</param>
internal sealed class MemberWaitWarning(
    HandlerTable table, MemberEventOrder order, Func<HandlerQueue, HandlerQueue?> findRunAhead,
    IHandlerObserver observer)
{
    private bool _hasWarned;

    /// <returns>When to call this again at the latest; <see cref="long.MaxValue"/> for never.</returns>
    public long Advance(long now)
    {
        long next = long.MaxValue;
        bool hasBacklog = false;
        foreach (HandlerQueue queue in table.Awake.Queues)
        {
            // A late script has had its own warning.
            if (queue is not { IsWorker: false, FirstWaiting: { Event: MemberEvent } first } || order.IsLate(queue))
            {
                continue;
            }

            hasBacklog = true;
            if (_hasWarned || queue.Running is not null)
            {
                continue;
            }

            long warnAt = first.ArrivedAt + (MemberEventOrder.HoldSecondsMax * 1000) + 1;
            if (now < warnAt)
            {
                next = Math.Min(next, warnAt);
            }
            else if (findRunAhead(queue) is { } ahead)
            {
                _hasWarned = true;
                observer.Report(
                    LogLevel.Warn,
                    $"agent: Event {first.Event} has waited over {MemberEventOrder.HoldSecondsMax} seconds: "
                    + $"script '{queue.Command}' waits for script '{ahead.Command}'. {MemberEventOrder.Advice}");
            }
        }

        if (!hasBacklog)
        {
            _hasWarned = false;
        }

        return next;
    }
}

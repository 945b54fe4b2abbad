using System;
using System.Collections.Generic;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Handlers;

/// <summary>
/// A script that hangs on a member event must not freeze the list that other scripts keep. After a long run it is late,
/// and no script for member events waits for it. It stays late until its backlog is done, because each of those events
/// would hold the others anew.
/// </summary>
internal sealed class LateScripts(HandlerTable table, ScriptOrder order, IHandlerObserver observer)
{
    public const int HoldSecondsMax = 30;

    private readonly List<HandlerQueue> _late = [];

    public bool Contains(HandlerQueue queue) => _late.Contains(queue);

    /// <summary>Finds the scripts that have become late.</summary>
    /// <returns>When another run may be able to start for that reason; <see cref="long.MaxValue"/> for never.</returns>
    public long Advance(long now)
    {
        long next = long.MaxValue;
        foreach (HandlerQueue queue in table.Awake.Queues)
        {
            if (queue.Running is not MemberEvent || _late.Contains(queue) || !CanHoldOthers(queue))
            {
                continue;
            }

            long lateAt = queue.BegunAt + (HoldSecondsMax * 1000) + 1;
            next = Math.Min(next, lateAt);
            if (now >= lateAt)
            {
                _late.Add(queue);
                observer.Report(
                    LogLevel.Warn,
                    $"agent: Script '{queue.Command}' has been running for over {HoldSecondsMax} seconds: "
                    + "other scripts for member events do not wait for it until it has caught up. "
                    + WaitWarning.Advice);
            }
        }

        return next;
    }

    /// <summary>A run of the script has ended, or its waiting events were skipped.</summary>
    public void OnProgress(HandlerQueue queue)
    {
        if (_late.Contains(queue) && queue.Running is not MemberEvent && order.FirstOf(queue, RunLine.Members) is null)
        {
            _late.Remove(queue);
            observer.Report(
                LogLevel.Info,
                $"agent: Script '{queue.Command}' has caught up: other scripts for member events wait for it again");
        }
    }

    private bool CanHoldOthers(HandlerQueue queue) =>
        order.Rule != OrderRule.Serial && order.Orders(queue, RunLine.Members)
        && table.Queues.Exists(other => other != queue && order.Orders(other, RunLine.Members));
}

using System;
using System.Collections.Generic;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Among the commands that handle only member events, a run waits until the runs for earlier events have ended.
/// </summary>
/// <remarks>
/// One script for joins and one for leaves usually edit the same list. If they overlapped, one edit would be lost, and
/// if a join overtook a leave, a live member would end up unlisted. The run for the oldest event waits for nothing, so
/// there is no deadlock. But a script that hangs must not freeze the list: after a long run it is late, and holds
/// no other. It stays late until its backlog is done, because each of those events would hold the others anew.
/// </remarks>
internal sealed class MemberEventOrder(HandlerTable table, IHandlerObserver observer)
{
    public const int HoldSecondsMax = 30;

    public const string Advice = "To avoid such waits, let that script do its slow work in the background";

    private readonly List<HandlerQueue> _late = [];
    private bool _hasEnded;

    /// <returns>A command for which the next run of this one must wait; null for none.</returns>
    public HandlerQueue? FindHolder(HandlerQueue queue)
    {
        if (OldestOf(queue) is null)
        {
            return null;
        }

        foreach (HandlerQueue other in table.Queues)
        {
            if (Holds(other, queue))
            {
                return other;
            }
        }

        return null;
    }

    /// <summary>Whether the next run of one command must wait for another command.</summary>
    public bool Holds(HandlerQueue holder, HandlerQueue waiting)
    {
        if (_hasEnded || IsLate(holder))
        {
            return false;
        }

        return OldestOf(holder) is { } oldest && OldestOf(waiting) is { } own && oldest.IsBefore(own);
    }

    public bool IsLate(HandlerQueue queue) => _late.Contains(queue);

    /// <summary>Finds the commands that have become late.</summary>
    /// <returns>When another run may be able to start for that reason; <see cref="long.MaxValue"/> for never.</returns>
    public long Advance(long now)
    {
        long next = long.MaxValue;
        foreach (HandlerQueue queue in table.Awake.Queues)
        {
            if (queue is not { HandlesOnlyMembers: true, Running: MemberEvent } || _late.Contains(queue)
                || !CanHoldOthers(queue))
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
                    + $"other scripts for member events do not wait for it until it has caught up. {Advice}");
            }
        }

        return next;
    }

    /// <summary>A run of the command has ended, or its waiting events were skipped.</summary>
    public void OnProgress(HandlerQueue queue)
    {
        if (OldestOf(queue) is null && _late.Remove(queue))
        {
            observer.Report(
                LogLevel.Info,
                $"agent: Script '{queue.Command}' has caught up: other scripts for member events wait for it again");
        }
    }

    /// <summary>The agent is about to exit. No store keeps member events, so a waiting run would be lost.</summary>
    public void End()
    {
        foreach (HandlerQueue queue in table.Queues)
        {
            if (queue.Running is null && FindHolder(queue) is { } holder)
            {
                observer.Report(
                    LogLevel.Warn,
                    $"agent: Script '{queue.Command}' no longer waits for '{holder.Command}': the agent is stopping");
            }
        }

        _hasEnded = true;
    }

    // The oldest member event that the command has not finished; null if it takes no part in the order.
    private static Arrival? OldestOf(HandlerQueue queue) =>
        queue.HandlesOnlyMembers && (queue.RunningInvocation ?? queue.FirstWaiting) is { Event: MemberEvent } oldest
            ? oldest.Arrival
            : null;

    private bool CanHoldOthers(HandlerQueue queue) =>
        table.Queues.Exists(other => other != queue && other.HandlesOnlyMembers);
}

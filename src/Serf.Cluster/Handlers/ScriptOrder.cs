using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Handlers;

/// <summary>Which scripts wait for each other. The setting <c>handler_concurrency</c> decides.</summary>
internal enum OrderRule : byte
{
    /// <summary>Without the setting: one run at a time for member events, and one for user events.</summary>
    ByKind,

    /// <summary>With 1: one run at a time, as in the original.</summary>
    Serial,

    /// <summary>With more: only the scripts that handle nothing but member events wait, for earlier events.</summary>
    Parallel,
}

/// <summary>
/// Decides whether the run of a script must wait for another script (<c>docs/protocol/handlers.md#order</c>).
/// Persistent handlers take no part.
/// </summary>
/// <remarks>
/// A run waits only for one that is in progress, or for an earlier one. So the earliest can always begin, and scripts
/// cannot wait for each other in a circle.
/// </remarks>
internal sealed class ScriptOrder(HandlerScheduler scheduler, IHandlerHost host, IHandlerObserver observer)
{
    private bool _hasEnded;

    public OrderRule Rule => scheduler.Concurrency switch
    {
        null => OrderRule.ByKind,
        1 => OrderRule.Serial,
        _ => OrderRule.Parallel,
    };

    public LateScripts Late => field ??= new(scheduler.Table, this, observer);

    /// <returns>The run that an idle script may begin; null if all its runs must wait.</returns>
    public WaitingRun? FindNext(HandlerQueue queue)
    {
        WaitingRun? next = null;
        for (RunLine line = RunLine.Members; line <= RunLine.Stored; line++)
        {
            // The store may have a long backlog, which must not delay the script's member events and queries.
            if (line == RunLine.Stored && next is not null && Rule != OrderRule.Serial)
            {
                break;
            }

            if (FirstOf(queue, line) is { } run && (next is null || run.IsBefore(next.Value))
                && FindHolder(queue, run) is null)
            {
                next = run;
            }
        }

        return next;
    }

    /// <returns>A script for which this one waits; null if it runs, or waits for none.</returns>
    public HandlerQueue? FindHolder(HandlerQueue queue)
    {
        if (queue is not { IsWorker: false, IsSupplied: false, Running: null })
        {
            return null;
        }

        for (RunLine line = RunLine.Members; line <= RunLine.Stored; line++)
        {
            if (FirstOf(queue, line) is { } run && FindHolder(queue, run) is { } holder && holder != queue)
            {
                return holder;
            }
        }

        return null;
    }

    /// <returns>A script for which the run must wait, if possible one that runs; null for none.</returns>
    public HandlerQueue? FindHolder(HandlerQueue queue, WaitingRun run)
    {
        if (!Orders(queue, run.Line))
        {
            return null;
        }

        HandlerQueue? found = FindRetryAhead(queue, run);
        foreach (HandlerQueue other in scheduler.Table.Awake.Queues)
        {
            if (other != queue && Orders(other, run.Line) && Holds(other, run))
            {
                if (other.Running is not null)
                {
                    return other;
                }

                found ??= other;
            }
        }

        // The script's own next stored event may be earlier too.
        return found ?? (Rule == OrderRule.Serial && MayReadEarlier(queue, run) ? queue : null);
    }

    /// <summary>Whether the script's runs from this line wait for other scripts, and make them wait.</summary>
    public bool Orders(HandlerQueue queue, RunLine line) => Rule switch
    {
        _ when queue.IsWorker => false,
        OrderRule.Serial => true,
        _ when _hasEnded || queue.IsSupplied => false,
        OrderRule.ByKind when line == RunLine.Members => queue.HandlesMembers,
        OrderRule.ByKind => line != RunLine.Queries && queue.HandlesUserEvents,
        _ => line == RunLine.Members && queue.HandlesOnlyMembers,
    };

    public WaitingRun? FirstOf(HandlerQueue queue, RunLine line) =>
        queue.FirstOf(line, host.Now, !scheduler.LeavesStored);

    /// <summary>The agent is about to exit. The runs that still wait are in no store, and would be lost.</summary>
    public void End()
    {
        foreach (HandlerQueue queue in scheduler.Table.Queues)
        {
            if (Rule != OrderRule.Serial && FindHolder(queue) is { } holder)
            {
                observer.Report(
                    LogLevel.Warn,
                    $"agent: Script '{queue.Command}' no longer waits for '{holder.Command}': the agent is stopping");
            }
        }

        _hasEnded = true;
    }

    private bool Holds(HandlerQueue holder, WaitingRun run)
    {
        if (Rule == OrderRule.Serial)
        {
            return HoldsAny(holder, run);
        }

        return run.Line == RunLine.Members ? HoldsMemberEvent(holder, run) : HoldsUserEvent(holder, run);
    }

    private bool HoldsAny(HandlerQueue holder, WaitingRun run)
    {
        // A run that waits for its files has no process. Queries and member events cannot wait for the transfer.
        if (holder.Running is not null)
        {
            return !scheduler.IsFetching(holder) || MayReadEarlier(holder, run);
        }

        return HasEarlier(holder, RunLine.Members, run) || HasEarlier(holder, RunLine.Queries, run)
            || HasEarlierUserEvent(holder, run);
    }

    // One script for joins and one for leaves usually edit the same list. If they overlapped, one edit would be lost,
    // and if a join overtook a leave, a live member would end up unlisted.
    private bool HoldsMemberEvent(HandlerQueue holder, WaitingRun run)
    {
        if (Late.Contains(holder))
        {
            return false;
        }

        if (Rule == OrderRule.Parallel)
        {
            HandlerInvocation? oldest = holder.RunningInvocation ?? FirstOf(holder, RunLine.Members)?.Invocation;
            return oldest is not null && oldest.Arrival.IsBefore(run.Arrival);
        }

        if (holder.Running is null)
        {
            return HasEarlier(holder, RunLine.Members, run);
        }

        // The list waits for a script that is busy with a user event or a query only if it would otherwise be wrong.
        return holder.Running is MemberEvent || holder.HasEarlierAboutMembersOf(run);
    }

    // A restart must not overtake a deploy, however long that takes, and even if its files are still on their way.
    private bool HoldsUserEvent(HandlerQueue holder, WaitingRun run)
    {
        if (holder.Running is UserEvent running)
        {
            // A rollout's transfer runs no script, but the script's next event waits for it.
            return running.Files is not { IsFetchOnly: true } || holder.Stored?.HasEarlierRun(run.Arrival) == true
                || MayReadEarlier(holder, run);
        }

        // An extension holds back an event only for a limited time.
        bool hasHeld = !scheduler.LeavesStored && holder.Stored?.Held?.Arrival.IsBefore(run.Arrival) == true;
        return hasHeld || HasEarlierUserEvent(holder, run);
    }

    private bool HasEarlierUserEvent(HandlerQueue holder, WaitingRun run) =>
        HasEarlier(holder, RunLine.Users, run) || HasEarlier(holder, RunLine.Stored, run)
        || MayReadEarlier(holder, run);

    // What may pass a retry also passes the runs that wait for that retry.
    private bool HasEarlier(HandlerQueue holder, RunLine line, WaitingRun run) =>
        FirstOf(holder, line) is { } first && first.IsBefore(run) && FindRetryAhead(holder, first) is null;

    // A handler that is behind does not know its next event until the store has answered.
    private bool MayReadEarlier(HandlerQueue holder, WaitingRun run) =>
        !scheduler.LeavesStored && holder.Stored is { WaitsForStore: true } stored
        && !run.Arrival.IsBefore(Arrival.OfStored(stored.Cursor));

    // A restart must not overtake a deploy that is to run again.
    private HandlerQueue? FindRetryAhead(HandlerQueue queue, WaitingRun run)
    {
        // Queries and member events cannot wait for that long.
        if (run is not { Line: RunLine.Stored, Invocation.Event: UserEvent stored }
            || scheduler.Rules?.IsUrgent(stored) == true)
        {
            return null;
        }

        foreach (HandlerQueue other in scheduler.Table.Awake.Queues)
        {
            if (other != queue && other is { IsWorker: false, Stored.Retried: { } retried }
                && retried.Arrival.IsBefore(run.Arrival))
            {
                return other;
            }
        }

        return null;
    }
}

using System;
using System.Collections.Generic;

namespace Serf.Cluster.Handlers;

/// <summary>
/// The commands that have an event and wait for a process, and which of them starts next
/// (<c>docs/event-handlers.md#order-and-limits</c>).
/// </summary>
internal sealed class ReadyHandlers(HandlerTable table, MemberEventOrder memberOrder, Predicate<UserEvent> isUrgent)
{
    private readonly List<HandlerQueue> _line = [];

    public int Count => _line.Count;

    public void Add(HandlerQueue queue)
    {
        queue.IsActive = true;
        _line.Add(queue);
    }

    /// <summary>Takes out the command that starts next.</summary>
    /// <param name="isSerial">Only one process runs at a time.</param>
    /// <param name="takesStored">False to leave events to the store.</param>
    /// <returns>Null if none may start now.</returns>
    public HandlerQueue? Take(bool isSerial, long now, bool takesStored)
    {
        RemoveIdle(now, takesStored);
        HandlerQueue? next = isSerial ? FindOldest(now, takesStored) : FindFirstInLine();
        if (next is not null)
        {
            _line.Remove(next);
        }

        return next;
    }

    /// <summary>With one process, a restart must not pass a deploy that is to run again.</summary>
    /// <returns>The command for whose retry the run waits; null for none.</returns>
    public HandlerQueue? FindRetryAhead(HandlerQueue queue, WaitingRun run)
    {
        // Queries and member events cannot wait for that long.
        if (run.Invocation is not { IsStored: true, IsRepeat: false, Event: UserEvent stored } || isUrgent(stored))
        {
            return null;
        }

        foreach (HandlerQueue other in table.Queues)
        {
            if (other != queue && other is { IsWorker: false, Stored.Retried: { } retried }
                && retried.Arrival.IsBefore(run.Arrival))
            {
                return other;
            }
        }

        return null;
    }

    // Their events were skipped or given back while they waited.
    private void RemoveIdle(long now, bool takesStored)
    {
        for (int index = _line.Count - 1; index >= 0; index--)
        {
            if (!_line[index].IsReady(now, takesStored))
            {
                _line[index].IsActive = false;
                _line.RemoveAt(index);
            }
        }
    }

    private HandlerQueue? FindFirstInLine()
    {
        foreach (HandlerQueue queue in _line)
        {
            if (memberOrder.FindHolder(queue) is null)
            {
                return queue;
            }
        }

        return null;
    }

    private HandlerQueue? FindOldest(long now, bool takesStored)
    {
        HandlerQueue? found = null;
        WaitingRun oldest = default;
        foreach (HandlerQueue queue in _line)
        {
            // A slot asks for jobs only while the process is idle, so its job has overtaken nothing.
            if (queue.IsSupplied)
            {
                return queue;
            }

            WaitingRun run = queue.Oldest(now, takesStored);
            if (FindRetryAhead(queue, run) is null && (found is null || run.IsBefore(oldest)))
            {
                (found, oldest) = (queue, run);
            }
        }

        if (found is not null && takesStored && MayReadEarlier(oldest.Arrival))
        {
            return null;
        }

        return found;
    }

    // A handler that is behind does not know its next event until the store has answered.
    private bool MayReadEarlier(Arrival arrival)
    {
        foreach (HandlerQueue queue in table.Queues)
        {
            if (queue is { IsWorker: false, Stored: { WaitsForStore: true } stored }
                && !arrival.IsBefore(Arrival.OfStored(stored.Cursor)))
            {
                return true;
            }
        }

        return false;
    }
}

using System.Collections.Generic;

namespace Serf.Cluster.Handlers;

/// <summary>The commands that have an event and wait for their turn, and which of them starts next.</summary>
internal sealed class ReadyHandlers(ScriptOrder order)
{
    private readonly List<HandlerQueue> _line = [];

    public int Count => _line.Count;

    public void Add(HandlerQueue queue, long now)
    {
        queue.IsActive = true;
        queue.QueuedAt = now;
        _line.Add(queue);
    }

    /// <summary>Takes out the command that starts next.</summary>
    /// <param name="takesStored">False to leave events to the store.</param>
    /// <returns>The command, and the line of its event; null if none may start now.</returns>
    public (HandlerQueue Queue, RunLine Line)? Take(long now, bool takesStored)
    {
        RemoveIdle(now, takesStored);
        if (FindNext() is not { } next)
        {
            return null;
        }

        _line.Remove(next.Queue);
        return next;
    }

    // Their events were skipped or given back while they waited, or another slot has taken them.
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

    private (HandlerQueue Queue, RunLine Line)? FindNext()
    {
        // A slot asks for jobs only while the one process is idle, so its job has overtaken nothing.
        if (order.Rule == OrderRule.Serial && _line.Find(static queue => queue.IsSupplied) is { } slot)
        {
            return (slot, slot.NextLine);
        }

        foreach (HandlerQueue queue in _line)
        {
            if (queue.IsSupplied)
            {
                return (queue, queue.NextLine);
            }

            if (order.FindNext(queue) is { } run)
            {
                return (queue, run.Line);
            }
        }

        return null;
    }
}

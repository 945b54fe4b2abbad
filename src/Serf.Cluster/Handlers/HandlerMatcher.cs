using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Counts the runs that an event will cause. The node's thread needs this number at once, and does not wait
/// for the thread of the handlers. Immutable: each configuration has its own matcher.
/// </summary>
internal sealed class HandlerMatcher
{
    // The filters of each command for events.
    private readonly List<List<EventFilter>> _handlers = [];

    // Those of each command for jobs, by their names. An event is not compared with the names of other queues.
    private readonly Dictionary<ByteString, List<List<EventFilter>>> _workers = new(ByteString.Comparer);
    private readonly bool _hasStore;

    /// <param name="hasStore">User events may come from an event store.</param>
    public HandlerMatcher(IReadOnlyList<HandlerRule> handlers, bool hasStore)
    {
        Dictionary<HandlerGroup, List<EventFilter>> filters = [];
        foreach (HandlerRule handler in handlers)
        {
            if (!filters.TryGetValue(handler.Group, out List<EventFilter>? own))
            {
                filters.Add(handler.Group, own = []);
            }

            own.Add(handler.Filter);
        }

        foreach (List<EventFilter> own in filters.Values)
        {
            Add(own);
        }

        _hasStore = hasStore;
    }

    /// <summary>No handler is configured.</summary>
    public bool IsEmpty => _handlers.Count == 0 && _workers.Count == 0;

    /// <summary>Whether the event's arrival can start a run. Handlers for jobs get them from the work queue.</summary>
    public bool StartsRun(SerfEvent serfEvent)
    {
        foreach (List<EventFilter> filters in _handlers)
        {
            foreach (EventFilter filter in filters)
            {
                if (!filter.IsForJobs && filter.Matches(serfEvent))
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>A command runs once for each filter that matches, or once for an event of the
    /// store.</summary>
    public int Count(HandlerInvocation invocation)
    {
        int count = Count(_handlers, invocation);
        if (invocation.Event is UserEvent job && _workers.TryGetValue(job.Name, out List<List<EventFilter>>? workers))
        {
            count += Count(workers, invocation);
        }

        return count;
    }

    private void Add(List<EventFilter> filters)
    {
        if (!filters.TrueForAll(static filter => filter.IsForJobs))
        {
            _handlers.Add(filters);
            return;
        }

        foreach (EventFilter filter in filters)
        {
            if (!_workers.TryGetValue(filter.Name, out List<List<EventFilter>>? workers))
            {
                _workers.Add(filter.Name, workers = []);
            }

            if (!workers.Contains(filters))
            {
                workers.Add(filters);
            }
        }
    }

    private int Count(List<List<EventFilter>> handlers, HandlerInvocation invocation)
    {
        int count = 0;
        foreach (List<EventFilter> filters in handlers)
        {
            int own = 0;
            foreach (EventFilter filter in filters)
            {
                own += filter.Matches(invocation.Event) ? 1 : 0;
            }

            count += _hasStore && invocation.IsStored ? Math.Min(own, 1) : own;
        }

        return count;
    }
}

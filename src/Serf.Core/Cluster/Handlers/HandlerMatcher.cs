using System;
using System.Collections.Generic;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Counts the runs that an event will cause. The node's thread needs this number at once, and does not wait
/// for the thread of the handlers. Immutable: each configuration has its own matcher.
/// </summary>
internal sealed class HandlerMatcher
{
    // The filters of each command.
    private readonly List<EventFilter>[] _handlers;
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

        _handlers = [.. filters.Values];
        _hasStore = hasStore;
    }

    /// <summary>No handler is configured.</summary>
    public bool IsEmpty => _handlers.Length == 0;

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
        int count = 0;
        foreach (List<EventFilter> filters in _handlers)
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

using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Primitives;

namespace Serf.Hosts.History;

/// <summary>The last events in memory, on a node without an event store.</summary>
internal sealed class RecentEvents : IPastEvents
{
    private readonly Queue<(UserEvent Event, long At)> _events = new();

    // An event becomes an entry only when a client reads the history.
    private readonly Queue<(UserEvent? Event, long At, HistoryEntry? Entry)> _history = new();

    // Stored separately, so that frequent queries do not displace it.
    private readonly Queue<HistoryEntry> _queries = new();

    // The position after the newest event.
    private ulong _end;

    public ulong Add(UserEvent userEvent, long now)
    {
        Keep(_events, (userEvent, now));
        Keep(_history, (userEvent, now, null));
        return _end++;
    }

    public void AddClosing(UserEvent closing, long now) => Keep(_history, (closing, now, null));

    public void Add(HistoryEntry entry)
    {
        if (entry.IsOfQuery)
        {
            Keep(_queries, entry);
        }
        else
        {
            Keep(_history, (null, entry.At, entry));
        }
    }

    public void Read(ulong position, Action<IReadOnlyList<UserEvent>, ulong, ulong> read)
    {
        List<UserEvent> events = [];
        ulong start = _end - (ulong)_events.Count;
        ulong next = start;
        foreach ((UserEvent userEvent, long at) in _events)
        {
            if (next++ >= position)
            {
                events.Add(new UserEvent(
                    userEvent.LamportTime, userEvent.WireName, userEvent.Payload, userEvent.Coalesce)
                {
                    Origin = userEvent.Origin,
                    Sender = userEvent.Sender,
                    AcceptedAt = at,
                    Admission = userEvent.Admission,
                });
            }
        }

        read(events, _end, position < start ? start - position : 0);
    }

    public void FindLast(int count, Action<ulong> found) =>
        found(_end - (ulong)Math.Min(_events.Count, count));

    public void FindLastOfNames(ulong from, int count, int nameCount, Action<List<ulong>, ulong> found) =>
        found([from], _end);

    public void FindPosition(EventId id, Action<ulong?> found)
    {
        ulong? position = null;
        ulong next = _end - (ulong)_events.Count;
        foreach ((UserEvent userEvent, _) in _events)
        {
            position = userEvent.Id == id ? next : position;
            next++;
        }

        found(position);
    }

    public void ReadHistory(HistoryCursor place, HistoryFilter filter, Action<List<HistoryEntry>?, HistoryCursor> read)
    {
        List<HistoryEntry>? entries = null;
        if (place == (filter.IsBackward ? HistoryCursor.End : default))
        {
            entries = new(_history.Count + _queries.Count);
            Queue<HistoryEntry> queries = new(_queries);
            foreach ((UserEvent? userEvent, long at, HistoryEntry? entry) in _history)
            {
                while (queries.TryPeek(out HistoryEntry? query) && query.At < at)
                {
                    entries.Add(queries.Dequeue());
                }

                entries.Add(entry ?? HistoryEntry.Of(userEvent!, at));
            }

            entries.AddRange(queries);
        }

        read(entries, filter.IsBackward ? default : new HistoryCursor(0, Chunk: 1));
    }

    private static void Keep<T>(Queue<T> items, T item)
    {
        if (items.Count == Limits.HistoryCountMax)
        {
            items.Dequeue();
        }

        items.Enqueue(item);
    }
}

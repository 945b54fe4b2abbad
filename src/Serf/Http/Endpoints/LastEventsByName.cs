using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Hosts.History;
using Serf.Primitives;

namespace Serf.Http.Endpoints;

/// <summary>
/// The last events of the names that were used last, however many events of other names came after them.
/// After a restart, the first client makes it read those from the event store. Node thread only.
/// </summary>
internal sealed class LastEventsByName(IPastEvents past)
{
    /// <summary>Names whose last events stay in memory for new clients of the event stream.</summary>
    public const int NameCountMax = 100;

    private readonly Dictionary<ByteString, List<Entry>> _names = new(ByteString.Comparer);

    // The position of the first event that has not been looked at.
    private ulong _next;

    public void Record(UserEvent userEvent, ulong position)
    {
        if (position == _next)
        {
            Add(new Entry(userEvent, position, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()));
        }
    }

    /// <param name="count">For each name.</param>
    /// <param name="found">Receives the events, oldest first.</param>
    public void Find(int count, Action<List<Entry>> found) => past.FindLastOfNames(
        _next, EventEndpoints.EventsPerNameMax, NameCountMax, (positions, end) => ReadAll(positions, () =>
        {
            _next = Math.Max(_next, end);
            found(Last(count));
        }));

    private List<Entry> Last(int count)
    {
        List<Entry> all = [];
        foreach (List<Entry> entries in _names.Values)
        {
            all.AddRange(entries[Math.Max(entries.Count - count, 0)..]);
        }

        all.Sort(static (left, right) => left.Position.CompareTo(right.Position));
        return all;
    }

    /// <param name="positions">The newest first.</param>
    private void ReadAll(List<ulong> positions, Action onCompleted)
    {
        if (positions is not [.., ulong start])
        {
            onCompleted();
            return;
        }

        positions.RemoveAt(positions.Count - 1);
        past.Read(start, (events, next, _) =>
        {
            ulong position = next - (ulong)events.Count;
            foreach (UserEvent userEvent in events)
            {
                Add(new Entry(userEvent, Math.Min(userEvent.Position, position++), CameAt: 0));
            }

            ReadAll(positions, onCompleted);
        });
    }

    private void Add(Entry entry)
    {
        // Two clients may be reading the store.
        if (entry.Position < _next)
        {
            return;
        }

        _next = entry.Position + 1;
        if (!_names.TryGetValue(entry.Key, out List<Entry>? entries))
        {
            MakeRoom();
            _names.Add(entry.Key, entries = []);
        }

        entries.Add(entry);
        entries.RemoveRange(0, Math.Max(entries.Count - EventEndpoints.EventsPerNameMax, 0));
    }

    private void MakeRoom()
    {
        if (_names.Count < NameCountMax)
        {
            return;
        }

        Entry? oldest = null;
        foreach (List<Entry> entries in _names.Values)
        {
            oldest = oldest?.Position < entries[^1].Position ? oldest : entries[^1];
        }

        _names.Remove(oldest!.Key);
    }

    /// <param name="CameAt">Milliseconds since 1970; 0 for an event that was read from the past.</param>
    public sealed record Entry(UserEvent Event, ulong Position, long CameAt)
    {
        public ByteString Key => EventKinds.KeyOf(Event);
    }
}

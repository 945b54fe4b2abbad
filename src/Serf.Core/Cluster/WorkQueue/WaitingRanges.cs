using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>A waiting event that a client can list or cancel.</summary>
/// <param name="AcceptedAt">Milliseconds since 1970.</param>
/// <param name="CameAt">Long ago if an earlier agent has accepted it.</param>
internal sealed record ListedEvent(UserEvent Event, long AcceptedAt, Instant CameAt);

/// <summary>
/// Where the event store has the events of one name that wait for a first worker
/// (<c>docs/protocol/queue.md#events-without-a-handler</c>). Only the newest ones are also in memory.
/// </summary>
internal sealed class WaitingRanges
{
    public const int RangeCountMax = 64;

    /// <summary>The newest events of a name, which <c>serf queue</c> can list and cancel.</summary>
    public const int ListedCountMax = 100;

    // With all names that a table can have, the lists take 32 MiB at most.
    private const int ListedSizeMax = 32 * 1024;

    private readonly Queue<ListedEvent> _listed = new();
    private int _listedSize;

    /// <summary>Oldest first.</summary>
    public List<EventRange> Ranges { get; } = [];

    /// <summary>Oldest first.</summary>
    public IEnumerable<ListedEvent> Listed => _listed;

    /// <summary>The ranges with an event that has not expired.</summary>
    public IEnumerable<EventRange> CurrentAt(long wallTime) =>
        Ranges.Where(range => range.Count > 0 && range.EndsAt > wallTime);

    public int CountAt(long wallTime)
    {
        ulong count = 0;
        foreach (EventRange range in Ranges)
        {
            count += range.EndsAt > wallTime ? range.Count : 0;
        }

        return int.CreateSaturating(count);
    }

    public void List(ListedEvent listed)
    {
        _listed.Enqueue(listed);
        _listedSize += SizeOf(listed);
        while (_listed.Count > ListedCountMax || _listedSize > ListedSizeMax)
        {
            _listedSize -= SizeOf(_listed.Dequeue());
        }
    }

    /// <summary>Replaces the list, and leaves out the events that no range contains.</summary>
    public void Relist(IEnumerable<ListedEvent> events)
    {
        List<ListedEvent> all = [.. events];
        _listed.Clear();
        _listedSize = 0;
        all.FindAll(one => RangeOf(one.Event) is not null).ForEach(List);
    }

    public EventRange? RangeOf(UserEvent stored) => Ranges.Find(range => range.Contains(stored));

    /// <returns>The number of events that the ranges had.</returns>
    public ulong Remove(Predicate<EventRange> match)
    {
        ulong count = 0;
        Ranges.FindAll(match).ForEach(range => count += range.Count);
        Ranges.RemoveAll(match);
        Relist(_listed);
        return count;
    }

    private static int SizeOf(ListedEvent listed) =>
        listed.Event.WireName.Length + (listed.Event.Payload?.Length ?? 0);
}

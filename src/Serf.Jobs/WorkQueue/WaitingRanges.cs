using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>A waiting event in memory.</summary>
/// <param name="AcceptedAt">When its wait began, in milliseconds since 1970.</param>
internal sealed record WaitingEvent(UserEvent Event, long AcceptedAt)
{
    /// <summary>As for a <see cref="Job"/>.</summary>
    public int Size => Event.WireName.Length + (Event.Payload?.Length ?? 0) + Limits.EventOverhead;

    public JobRecord Record => new(Event, AcceptedAt, JobState.New);
}

/// <summary>
/// Where this node has the events of one name that wait for a first worker
/// (<c>docs/protocol/queue.md#events-without-a-handler</c>). Of those in the event store, only the newest ones are
/// also in memory.
/// </summary>
internal sealed class WaitingRanges
{
    public const int RangeCountMax = 64;

    /// <summary>The newest events of a name, which <c>serf queue</c> can list and cancel.</summary>
    public const int ListedCountMax = 100;

    // With all names that a table can have, the lists take 32 MiB at most.
    private const int ListedSizeMax = 32 * 1024;

    private static readonly Comparer<EventId> _byId = Comparer<EventId>.Create(EventId.Compare);

    private readonly Queue<WaitingEvent> _listed = new();
    private readonly SortedDictionary<EventId, WaitingEvent> _copies = new(_byId);
    private int _listedSize;

    /// <summary>Oldest first.</summary>
    public List<EventRange> Ranges { get; } = [];

    /// <summary>Oldest first.</summary>
    public IEnumerable<WaitingEvent> Listed => _listed;

    /// <summary>Events that the store lacks, from a member with an older store. Oldest first.</summary>
    public IReadOnlyCollection<WaitingEvent> Copies => _copies.Values;

    /// <summary>The sum of the sizes of the <see cref="Copies"/>.</summary>
    public long CopySize { get; private set; }

    /// <summary>Events that the store has dropped while they waited, since this agent's start.</summary>
    public ulong DroppedCount { get; set; }

    /// <summary>The sum of the table's tombstones when the cancelled events were last taken out.</summary>
    public ulong TombstoneSum { get; set; }

    public bool IsEmpty => Ranges.Count == 0 && _copies.Count == 0;

    /// <summary>No event has a later Lamport time.</summary>
    public ulong LastTime => Ranges.Select(static range => range.LastTime)
        .Concat(_copies.Keys.Select(static id => id.Time)).DefaultIfEmpty().Max();

    /// <summary>The latest time that a sender has given an event in memory, in milliseconds since 1970.</summary>
    public long LastSentAt =>
        _listed.Concat(_copies.Values).Select(static one => one.Event.Origin.SentAt).DefaultIfEmpty().Max();

    /// <summary>The ranges with an event that has not expired.</summary>
    public IEnumerable<EventRange> CurrentAt(long wallTime) =>
        Ranges.Where(range => range.Count > 0 && range.EndsAt > wallTime);

    /// <summary>No event that still waits has an earlier Lamport time.</summary>
    public ulong FirstTimeAt(long wallTime) => CurrentAt(wallTime).Select(static range => range.FirstTime)
        .Concat(_copies.Keys.Take(1).Select(static id => id.Time)).DefaultIfEmpty(ulong.MaxValue).Min();

    public bool HasCopy(EventId id) => _copies.ContainsKey(id);

    /// <summary>The event is among the <see cref="Copies"/>, or is <see cref="Listed"/>.</summary>
    public bool IsInMemory(EventId id)
    {
        if (HasCopy(id))
        {
            return true;
        }

        foreach (WaitingEvent listed in _listed)
        {
            if (listed.Event.LamportTime == id.Time && listed.Event.Id == id)
            {
                return true;
            }
        }

        return false;
    }

    public int CountAt(long wallTime)
    {
        ulong count = (ulong)_copies.Count;
        foreach (EventRange range in Ranges)
        {
            count += range.EndsAt > wallTime ? range.Count : 0;
        }

        return int.CreateSaturating(count);
    }

    public void List(WaitingEvent listed)
    {
        _listed.Enqueue(listed);
        _listedSize += SizeOf(listed);
        while (_listed.Count > ListedCountMax || _listedSize > ListedSizeMax)
        {
            _listedSize -= SizeOf(_listed.Dequeue());
        }
    }

    /// <summary>Replaces the list, and leaves out the events that no range contains.</summary>
    public void Relist(IEnumerable<WaitingEvent> events)
    {
        List<WaitingEvent> all = [.. events];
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
        if (Ranges.RemoveAll(match) > 0)
        {
            Relist(_listed);
        }

        return count;
    }

    /// <returns>False if the node has this copy already.</returns>
    public bool AddCopy(WaitingEvent copy)
    {
        if (!_copies.TryAdd(copy.Event.Id, copy))
        {
            return false;
        }

        CopySize += copy.Size;
        return true;
    }

    /// <returns>The copies that were removed.</returns>
    public List<WaitingEvent> RemoveCopies(Func<WaitingEvent, bool> match)
    {
        List<WaitingEvent> removed = [.. _copies.Values.Where(match)];
        foreach (WaitingEvent copy in removed)
        {
            _copies.Remove(copy.Event.Id);
            CopySize -= copy.Size;
        }

        return removed;
    }

    public void Clear()
    {
        Remove(static _ => true);
        RemoveCopies(static _ => true);
    }

    private static int SizeOf(WaitingEvent listed) =>
        listed.Event.WireName.Length + (listed.Event.Payload?.Length ?? 0);
}

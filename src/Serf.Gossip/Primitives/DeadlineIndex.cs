using System;

namespace Serf.Primitives;

/// <summary>Something that has a deadline, kept in at most one <see cref="DeadlineIndex{T}"/>.</summary>
internal abstract class DeadlineEntry
{
    /// <summary><see cref="Instant.Never"/> while in no index.</summary>
    public Instant Deadline { get; internal set; } = Instant.Never;

    internal int Slot { get; set; } = -1;

    internal long Order { get; set; }
}

/// <summary>
/// The earliest deadline over a set of entries. An entry is moved or removed in place, so no entry ever fires
/// late or twice. Equal deadlines come in the order they were set.
/// </summary>
internal sealed class DeadlineIndex<T>
    where T : DeadlineEntry
{
    // A binary heap whose entries know their index.
    private T[] _heap = [];
    private long _order;

    public int Count { get; private set; }

    /// <summary>The earliest deadline, or <see cref="Instant.Never"/>.</summary>
    public Instant Earliest => Count == 0 ? Instant.Never : _heap[0].Deadline;

    /// <summary>The entry with the earliest deadline, or null.</summary>
    public T? First => Count == 0 ? null : _heap[0];

    /// <summary>Adds the entry, or changes its deadline.</summary>
    public void Set(T entry, Instant deadline)
    {
        entry.Deadline = deadline;
        entry.Order = ++_order;
        if (entry.Slot < 0)
        {
            if (Count == _heap.Length)
            {
                Array.Resize(ref _heap, Math.Max(16, Count * 2));
            }

            _heap[Count] = entry;
            entry.Slot = Count++;
            Rise(entry.Slot);
            return;
        }

        Invariant.Holds(entry.Slot < Count && ReferenceEquals(_heap[entry.Slot], entry));
        Sink(Rise(entry.Slot));
    }

    /// <summary>Nothing happens if the entry is not in the index.</summary>
    public void Remove(T entry)
    {
        int slot = entry.Slot;
        if (slot < 0)
        {
            return;
        }

        Invariant.Holds(slot < Count && ReferenceEquals(_heap[slot], entry));
        entry.Slot = -1;
        entry.Deadline = Instant.Never;
        T last = _heap[--Count];
        _heap[Count] = null!;
        if (slot < Count)
        {
            _heap[slot] = last;
            last.Slot = slot;
            Sink(Rise(slot));
        }
    }

    private static bool IsBefore(T left, T right) =>
        left.Deadline < right.Deadline || (left.Deadline == right.Deadline && left.Order < right.Order);

    private int Rise(int slot)
    {
        while (slot > 0 && IsBefore(_heap[slot], _heap[(slot - 1) / 2]))
        {
            Swap(slot, (slot - 1) / 2);
            slot = (slot - 1) / 2;
        }

        return slot;
    }

    private void Sink(int slot)
    {
        while (true)
        {
            int child = (2 * slot) + 1;
            if (child >= Count)
            {
                return;
            }

            if (child + 1 < Count && IsBefore(_heap[child + 1], _heap[child]))
            {
                child++;
            }

            if (!IsBefore(_heap[child], _heap[slot]))
            {
                return;
            }

            Swap(slot, child);
            slot = child;
        }
    }

    private void Swap(int left, int right)
    {
        (_heap[left], _heap[right]) = (_heap[right], _heap[left]);
        _heap[left].Slot = left;
        _heap[right].Slot = right;
    }
}

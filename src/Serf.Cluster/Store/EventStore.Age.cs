using System;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;

namespace Serf.Cluster.Store;

// What happens to data that is too old (docs/protocol/event-store.md#age).
internal sealed partial class EventStore
{
    /// <summary>
    /// Events before this Lamport time are too old for peers. This node's handlers may still need them.
    /// </summary>
    public ulong ExpiredBefore { get; private set; }

    /// <summary>
    /// Called hourly on the thread of the store, with the time before which the files beside the events are too old, in
    /// milliseconds since 1970.
    /// </summary>
    public Action<long>? Aged { get; set; }

    private void DropExpired(long wallTime, Instant now)
    {
        foreach (StoreSegment segment in _segments)
        {
            if (segment.Count == 0 || !_ages.IsTooOld(segment, now))
            {
                break;
            }

            ExpiredBefore = Math.Max(ExpiredBefore, segment.TimeMax + 1);
        }

        while (HasFiles && _ages.IsTooOld(_segments[0], now) && !IsNeeded(_segments[0]))
        {
            if (!TryDropOldest())
            {
                break;
            }

            RemoveDamagedCopies();
        }

        if (_cutoff.Update(wallTime, now) is { } oldBefore)
        {
            DropNotesBefore(oldBefore);
            Aged?.Invoke(oldBefore);
        }
    }

    private void RemoveDamagedCopies()
    {
        foreach (StoreFile file in _directory.List())
        {
            if (file.Name.StartsWith(StoreRepair.DamagedPrefix, StringComparison.Ordinal)
                && StoreSegment.TryParseName(file.Name[StoreRepair.DamagedPrefix.Length..], out ulong first, out _)
                && first < Start)
            {
                _directory.Remove(file.Name);
            }
        }
    }
}

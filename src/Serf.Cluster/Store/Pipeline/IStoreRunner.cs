using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Store.Pipeline;

/// <summary>
/// Work on the event store. It may wait for the disk, and therefore does not run on the node's thread.
/// </summary>
/// <param name="wallTime">Milliseconds since 1970.</param>
/// <returns>Runs on the node's thread afterwards; null for nothing.</returns>
internal delegate Action<Instant>? StoreWork(EventStore store, long wallTime);

/// <summary>Runs a node's work on its event store, one piece of work at a time.</summary>
internal interface IStoreRunner
{
    /// <summary>Returns at once. Work that is not finished when the process is killed is lost.</summary>
    void Run(StoreWork work);

    /// <summary>Reads the next events from a position on.</summary>
    /// <param name="read">
    /// Runs on the node's thread, with the events, the position after them, and the number of events that the
    /// store had dropped before.
    /// </param>
    void ReadFrom(ulong position, Action<IReadOnlyList<UserEvent>, ulong, ulong> read) => Run((store, _) =>
    {
        List<UserEvent> events = [];
        ulong lostCount = position < store.Start ? store.Start - position : 0;
        ulong next = position;

        // Compacted jobs are passed in one step, so that the reader reports one gap for them.
        do
        {
            ulong first = next;
            store.Read(ref next, events);

            // The events may be in a file that is being repaired.
            if (events.Count == 0 && store.WaitFor(first, () => ReadFrom(position, read)))
            {
                return null;
            }
        }
        while (events.Count == 0 && store.IsCompactedAt(next));

        return _ => read(events, next, lostCount);
    });
}

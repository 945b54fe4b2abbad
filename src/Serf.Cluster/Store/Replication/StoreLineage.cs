using System;
using System.Collections.Generic;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// A past that a store shares with other stores. Two stores with a common lineage exchange all events since
/// the later of their two start times. Stores without a common lineage belong to formerly separate clusters,
/// and do not exchange past events.
/// </summary>
/// <param name="Id">A random number, or see <see cref="ProvisionalId"/>.</param>
/// <param name="Since">The Lamport time from which the store has the events of this lineage.</param>
internal readonly record struct StoreLineage(ulong Id, ulong Since)
{
    /// <summary>New nodes pass their events on if they find their cluster within this time.</summary>
    internal const int ProvisionalSeconds = 600;

    /// <summary>
    /// The identifier for a cluster of new nodes that may yet find the cluster that they were told to join. Its
    /// upper half is the time in seconds, so that an older cluster has a lower one.
    /// </summary>
    /// <param name="wallTime">Milliseconds since 1970.</param>
    internal static ulong ProvisionalId(long wallTime, ulong random) =>
        ((ulong)(wallTime / 1000) << 32) | (uint)random;

    /// <param name="wallTime">Milliseconds since 1970.</param>
    internal bool IsProvisionalAt(long wallTime) => Math.Abs((wallTime / 1000) - SecondsIn(Id)) < ProvisionalSeconds;

    /// <returns>The time in a <see cref="ProvisionalId"/>.</returns>
    internal static long SecondsIn(ulong id) => (long)(id >> 32);

    /// <returns>The earliest time of the lineages; the highest number if there is none.</returns>
    internal static ulong FirstOf(IReadOnlyList<StoreLineage> lineages)
    {
        ulong first = ulong.MaxValue;

        // By index, because this runs for each event, and an enumerator would be allocated.
        for (int index = 0; index < lineages.Count; index++)
        {
            first = Math.Min(first, lineages[index].Since);
        }

        return first;
    }
}

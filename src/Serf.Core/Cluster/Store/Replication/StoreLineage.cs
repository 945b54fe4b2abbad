using System;
using System.Collections.Generic;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// A past that a store shares with other stores. Two stores with a common lineage exchange all events since
/// the later of their two start times. Stores without a common lineage belong to formerly separate clusters,
/// and do not exchange past events.
/// </summary>
/// <param name="Id">A random number.</param>
/// <param name="Since">The Lamport time from which the store has the events of this lineage.</param>
internal readonly record struct StoreLineage(ulong Id, ulong Since)
{
    /// <returns>The earliest time of the lineages; the highest number if there is none.</returns>
    internal static ulong FirstOf(IReadOnlyList<StoreLineage> lineages)
    {
        ulong first = ulong.MaxValue;
        foreach (StoreLineage lineage in lineages)
        {
            first = Math.Min(first, lineage.Since);
        }

        return first;
    }
}

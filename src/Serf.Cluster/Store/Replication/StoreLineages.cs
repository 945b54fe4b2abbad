using System;
using System.Collections.Generic;
using System.Linq;

namespace Serf.Cluster.Store.Replication;

/// <summary>Decides which part of the past two stores share (<see cref="StoreLineage"/>).</summary>
internal static class StoreLineages
{
    /// <returns>
    /// The first Lamport time from which both stores have the same events; null if they share no lineage.
    /// </returns>
    public static ulong? SharedSince(IReadOnlyList<StoreLineage> own, IReadOnlyList<StoreLineage> other) =>
        FirstOfCommon(own, other, static (mine, theirs) => Math.Max(mine.Since, theirs.Since));

    /// <returns>
    /// The first Lamport time from which this store has a common lineage; null if there is no common lineage.
    /// The peer may have less of that lineage, while other members have as much as this store.
    /// </returns>
    public static ulong? OwnSince(IReadOnlyList<StoreLineage> own, IReadOnlyList<StoreLineage> other) =>
        FirstOfCommon(own, other, static (mine, _) => mine.Since);

    /// <returns>The Lamport time from which no event is of the separate past of another cluster.</returns>
    public static ulong MergedAt(IReadOnlyList<StoreLineage> own) =>
        own.Count == 0 ? 0 : own.Max(static lineage => lineage.Since);

    /// <summary>Adopts a peer's lineages, starting at the time from which both stores share them.</summary>
    /// <param name="shared">
    /// The current time if the stores share no lineage: they have a common past from now on.
    /// </param>
    /// <returns>The store's lineages; null if there is nothing new.</returns>
    public static List<StoreLineage>? Join(
        IReadOnlyList<StoreLineage> own, IReadOnlyList<StoreLineage> other, ulong shared)
    {
        List<StoreLineage> joined = [.. own];
        foreach (StoreLineage theirs in other)
        {
            if (joined.Count < StoreDigest.LineageCountMax && !joined.Exists(mine => mine.Id == theirs.Id))
            {
                joined.Add(theirs with { Since = Math.Max(theirs.Since, shared) });
            }
        }

        return joined.Count > own.Count ? joined : null;
    }

    /// <returns>
    /// The Lamport time from which the store is in the oldest of its clusters, if it was only in provisional ones
    /// before; otherwise 0.
    /// </returns>
    public static ulong ProvisionalUntil(IReadOnlyList<StoreLineage> own, LineageAges ages)
    {
        ulong oldest = ulong.MaxValue;
        ulong until = 0;
        foreach (StoreLineage lineage in own)
        {
            ulong rank = ages.RankOf(lineage);
            if (rank < oldest)
            {
                oldest = rank;
                until = lineage.Since;
            }
            else if (rank == oldest)
            {
                until = Math.Min(until, lineage.Since);
            }
        }

        return until > StoreLineage.FirstOf(own) ? until : 0;
    }

    /// <summary>A store has no lineages, or only provisional ones, and a peer's cluster is older.</summary>
    public static bool IsYounger(
        IReadOnlyList<StoreLineage> own, IReadOnlyList<StoreLineage> other, LineageAges ages) =>
        RankOf(own, ages) > RankOf(other, ages);

    private static ulong RankOf(IReadOnlyList<StoreLineage> lineages, LineageAges ages)
    {
        ulong rank = ulong.MaxValue;
        foreach (StoreLineage lineage in lineages)
        {
            rank = Math.Min(rank, ages.RankOf(lineage));
        }

        return rank;
    }

    private static ulong? FirstOfCommon(
        IReadOnlyList<StoreLineage> own, IReadOnlyList<StoreLineage> other, Func<StoreLineage, StoreLineage,
        ulong> sinceOf)
    {
        ulong? first = null;
        foreach (StoreLineage mine in own)
        {
            foreach (StoreLineage theirs in other)
            {
                if (mine.Id == theirs.Id)
                {
                    first = Math.Min(first ?? ulong.MaxValue, sinceOf(mine, theirs));
                }
            }
        }

        return first;
    }
}

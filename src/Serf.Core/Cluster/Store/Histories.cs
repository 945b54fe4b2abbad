using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>Decides which part of the past two stores share (<see cref="History"/>).</summary>
internal static class Histories
{
    /// <returns>
    /// The first Lamport time from which both stores have the same events; null if they share no history.
    /// </returns>
    public static ulong? SharedSince(IReadOnlyList<History> own, IReadOnlyList<History> other) =>
        FirstOfCommon(own, other, static (mine, theirs) => Math.Max(mine.Since, theirs.Since));

    /// <returns>
    /// The first Lamport time from which this store has a common history; null if there is no common history.
    /// The peer may have less of that history, while other members have as much as this store.
    /// </returns>
    public static ulong? OwnSince(IReadOnlyList<History> own, IReadOnlyList<History> other) =>
        FirstOfCommon(own, other, static (mine, _) => mine.Since);

    /// <summary>Adopts a peer's histories, starting at the time from which both stores share them.</summary>
    /// <param name="shared">
    /// The current time if the stores share no history: they have a common past from now on.
    /// </param>
    /// <returns>The store's histories; null if there is nothing new.</returns>
    public static List<History>? Join(
        IReadOnlyList<History> own, IReadOnlyList<History> other, ulong shared)
    {
        List<History> joined = [.. own];
        foreach (History theirs in other)
        {
            if (joined.Count < Limits.StoreHistoryCountMax && !joined.Exists(mine => mine.Id == theirs.Id))
            {
                joined.Add(theirs with { Since = Math.Max(theirs.Since, shared) });
            }
        }

        return joined.Count > own.Count ? joined : null;
    }

    private static ulong? FirstOfCommon(
        IReadOnlyList<History> own, IReadOnlyList<History> other, Func<History, History, ulong> sinceOf)
    {
        ulong? first = null;
        foreach (History mine in own)
        {
            foreach (History theirs in other)
            {
                ulong since = sinceOf(mine, theirs);
                first = mine.Id == theirs.Id ? Math.Min(first ?? since, since) : first;
            }
        }

        return first;
    }
}

using System;
using System.Collections.Generic;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Which lineages are provisional, and which is older (<c>docs/protocol/events.md#provisional-clusters</c>). The time
/// in an identifier is that of the node that has begun the lineage. If its clock is wrong, digests tell the age.
/// </summary>
/// <param name="stored">See <see cref="Format.StoreHeader.BegunAt"/>.</param>
/// <param name="save">Gets those times when they have changed.</param>
internal sealed class LineageAges(
    NodeContext node, IReadOnlyDictionary<ulong, long> stored, Action<Dictionary<ulong, long>> save)
{
    private readonly Dictionary<ulong, long> _begunAt = new(stored);

    /// <summary>Changes when a digest has shown a lineage to be provisional.</summary>
    public int Version { get; private set; }

    private long Seconds => node.WallTime / 1000;

    public void Learn(StoreDigest peer)
    {
        foreach ((ulong id, uint age) in peer.Ages)
        {
            if (AgeOf(id) is not null || age >= StoreLineage.ProvisionalSeconds)
            {
                continue;
            }

            // No store has more lineages, and peers repeat those that matter.
            if (_begunAt.Count >= 2 * StoreDigest.LineageCountMax)
            {
                _begunAt.Clear();
            }

            _begunAt[id] = Math.Max(Seconds - age, 0);
            Version++;
            save(new(_begunAt));
        }
    }

    /// <returns>Seconds since the lineage has begun; null unless it is provisional.</returns>
    public uint? AgeOf(ulong id) => BegunAt(id) is { } time ? (uint)Math.Max(Seconds - time, 0) : null;

    /// <returns>A lower number for an older cluster. Those that are not provisional all have 0.</returns>
    public ulong RankOf(StoreLineage lineage) =>
        BegunAt(lineage.Id) is { } time ? StoreLineage.ProvisionalId(time * 1000, lineage.Id) : 0;

    private long? BegunAt(ulong id)
    {
        long time = _begunAt.GetValueOrDefault(id, StoreLineage.SecondsIn(id));
        return Math.Abs(Seconds - time) < StoreLineage.ProvisionalSeconds ? time : null;
    }
}

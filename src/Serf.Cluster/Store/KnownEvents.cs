using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;

namespace Serf.Cluster.Store;

/// <summary>
/// Tracks which events a store contains, so that each event is stored once. The IDs of the events in a few
/// blocks of Lamport times are cached in memory. Other blocks are read from the files.
/// </summary>
internal sealed class KnownEvents(ChunkReader chunks)
{
    // Blocks that stay in memory from one batch to the next.
    private const int KeptCountMax = 2;

    // The identities in each block. The files lack the events of a batch until it is written, so none of
    // these blocks can be read again before that.
    private readonly Dictionary<ulong, HashSet<ulong>> _blocks = [];

    private HashSet<ulong>? _spare;
    private ulong _lastUsed;

    /// <returns>False if the event is known already.</returns>
    public bool TryAdd(EventId id) => BlockOf(id).Add(id.Mixed);

    public bool Has(EventId id) => BlockOf(id).Contains(id.Mixed);

    /// <summary>Call this when all events that were added are in the files.</summary>
    public void EndBatch()
    {
        // New events are usually in the latest blocks.
        while (_blocks.Count > KeptCountMax)
        {
            ulong oldest = ulong.MaxValue;
            foreach (ulong block in _blocks.Keys)
            {
                if (block != _lastUsed)
                {
                    oldest = Math.Min(oldest, block);
                }
            }

            _blocks.Remove(oldest, out _spare);
        }
    }

    /// <summary>
    /// Call this when events that were added are not in the store, or have been removed from it.
    /// </summary>
    public void Forget() => _blocks.Clear();

    private HashSet<ulong> BlockOf(EventId id)
    {
        ulong block = BlockChecksums.BlockOf(id.Time);
        _lastUsed = block;
        if (!_blocks.TryGetValue(block, out HashSet<ulong>? events))
        {
            events = Read(block);
            _blocks.Add(block, events);
        }

        return events;
    }

    private HashSet<ulong> Read(ulong block)
    {
        HashSet<ulong> events = _spare ?? [];
        _spare = null;
        events.Clear();
        chunks.VisitWithDamaged(block, (in StoreRecord record, ulong _) =>
        {
            if (RecordContent.Of(record) is { IsKnown: true } content
                && BlockChecksums.BlockOf(content.Id.Time) == block)
            {
                events.Add(content.Id.Mixed);
            }
        });
        return events;
    }
}

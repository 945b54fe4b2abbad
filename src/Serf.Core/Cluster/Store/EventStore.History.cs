using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;

namespace Serf.Cluster.Store;

// The history.
internal sealed partial class EventStore
{
    // The name of a signer is written right after the batch that has its event. Earlier releases wrote none.
    private const int SignerChunkCountMax = 32;

    /// <inheritdoc cref="ReadNext(ref HistoryCursor, HistoryFilter, List{HistoryEntry})"/>
    public bool ReadNext(ref HistoryCursor place, long since, List<HistoryEntry> entries) =>
        ReadNext(ref place, new HistoryFilter(since), entries);

    /// <summary>Reads the history piece by piece, so that other work can come in between.</summary>
    /// <param name="place">Pass the default to start. Advanced past the piece that was read.</param>
    /// <returns>False if there was no piece left.</returns>
    public bool ReadNext(ref HistoryCursor place, HistoryFilter filter, List<HistoryEntry> entries)
    {
        if (filter.Time > 0)
        {
            return ReadEventsAt(filter.Time, ref place, entries);
        }

        // No file can be skipped based on the age of its events or of later events. Fetched events are
        // old, but recent handler results and member changes may be stored next to them and before them.
        HistoryCursor start = place;
        if (!TryReadChunk(ref place, out ReadOnlySpan<byte> records))
        {
            return false;
        }

        Dictionary<EventId, int> signed = [];
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            if (filter.Admits(record) && AuxiliaryRecords.ReadEntry(record) is { } entry && entry.At >= filter.Since)
            {
                if (entry.Unchecked is not null)
                {
                    signed[entry.Id] = entries.Count;
                }

                entries.Add(entry);
            }
        }

        AddSigners(start, signed, entries);
        return true;
    }

    private bool ReadEventsAt(ulong time, ref HistoryCursor place, List<HistoryEntry> entries)
    {
        if (place != default)
        {
            return false;
        }

        place = new HistoryCursor(0, Chunk: 1);
        ulong block = BlockChecksums.BlockOf(time);
        _chunks.Visit(block, block, (in StoreRecord record, ulong _) =>
        {
            if (EventRecord.TryRead(record, out EventRecord eventRecord) && eventRecord.Time == time)
            {
                entries.Add(HistoryEntry.Of(eventRecord.ToEvent(0), eventRecord.AcceptedAt));
            }
        });
        return true;
    }

    /// <param name="signed">The index of each entry that needs a name.</param>
    private void AddSigners(HistoryCursor place, Dictionary<EventId, int> signed, List<HistoryEntry> entries)
    {
        for (int count = 0; count < SignerChunkCountMax && signed.Count > 0; count++)
        {
            if (!TryReadChunk(ref place, out ReadOnlySpan<byte> records))
            {
                return;
            }

            while (signed.Count > 0 && StoreRecord.TryRead(ref records, out StoreRecord record))
            {
                if (AuxiliaryRecords.ReadSigner(record, out EventId id) is { } name && signed.Remove(id, out int index))
                {
                    entries[index] = entries[index] with { Signer = name };
                }
            }
        }
    }

    private bool TryReadChunk(scoped ref HistoryCursor place, out ReadOnlySpan<byte> records)
    {
        foreach (StoreSegment segment in _segments)
        {
            int chunk = segment.First == place.Segment ? Math.Max(place.Chunk - segment.FirstChunkNumber, 0) : 0;
            if (segment.First >= place.Segment && chunk < segment.Chunks.Length)
            {
                records = _chunks.Read(segment, chunk);
                place = new HistoryCursor(segment.First, segment.FirstChunkNumber + chunk + 1);
                return true;
            }
        }

        records = default;
        return false;
    }
}

/// <summary>How far the history of a store was read.</summary>
internal readonly record struct HistoryCursor(ulong Segment, int Chunk);

using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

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

        bool isFound = filter.IsBackward
            ? TryFindPrevious(place, filter, out int file, out int chunk)
            : TryFindNext(place, filter, out file, out chunk);
        if (!isFound)
        {
            return false;
        }

        StoreSegment segment = _segments[file];
        HistoryCursor start = new(segment.First, segment.FirstChunkNumber + chunk);
        place = filter.IsBackward ? start : start with { Chunk = start.Chunk + 1 };
        ReadOnlySpan<byte> records = _chunks.Read(segment, chunk);
        Summarize(segment, chunk, records);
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

    /// <summary>Finds the chunks that have the last events of each name, without reading any.</summary>
    /// <param name="from">Earlier positions are not wanted.</param>
    /// <param name="count">Events of each name.</param>
    /// <param name="nameCount">Only the names that were used last are wanted.</param>
    /// <returns>The first wanted position of each chunk, the newest first.</returns>
    public List<ulong> FindLastOfNames(ulong from, int count, int nameCount)
    {
        List<ulong> positions = [];
        Dictionary<uint, int> counts = [];
        ChunkSummary? counted = null;
        bool isWanted = false;
        for (int file = _segments.Count - 1; file >= 0; file--)
        {
            StoreSegment segment = _segments[file];
            for (int chunk = segment.Chunks.Length - 1; chunk >= 0; chunk--)
            {
                ulong first = segment.First + (ulong)segment.Chunks[chunk].FirstIndex;
                ChunkSummary? summary = segment.Chunks[chunk].Summary;
                if (summary is not null && summary != counted)
                {
                    isWanted = CountNames(summary, counts, count, nameCount);
                    counted = summary;
                }

                if ((isWanted || summary is null) && segment.EventCountOf(chunk) > 0)
                {
                    positions.Add(Math.Max(first, from));
                }

                // So many names displace all earlier ones.
                if (first <= from || summary is { EventNames: null })
                {
                    return positions;
                }
            }
        }

        return positions;
    }

    /// <param name="counts">For each name, the later summaries that have it. Each has at least one such event.</param>
    /// <returns>Whether the summary has a name of which more events are wanted.</returns>
    private static bool CountNames(ChunkSummary summary, Dictionary<uint, int> counts, int count, int nameCount)
    {
        if (summary.EventNames is not { } names)
        {
            return true;
        }

        bool hasRoom = counts.Count < nameCount;
        bool isWanted = false;
        foreach (uint name in names)
        {
            if (counts.TryGetValue(name, out int laterCount) || hasRoom)
            {
                counts[name] = laterCount + 1;
                isWanted |= laterCount < count;
            }
        }

        return isWanted;
    }

    // A file of an earlier release has no summaries. A small chunk costs less to read again than to remember.
    private static void Summarize(StoreSegment segment, int chunk, ReadOnlySpan<byte> records)
    {
        if (segment.Chunks[chunk].Summary is not null || records.Length < StoreSegment.ChunkSize / 4)
        {
            return;
        }

        ChunkSummary summary = new();
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            summary.Add(record);
        }

        if (records.IsEmpty)
        {
            segment.SetSummary(chunk, summary);
        }
    }

    // Times do not rise from chunk to chunk: a fetched event is old. So neither search can stop at a time.
    private bool TryFindNext(HistoryCursor place, HistoryFilter filter, out int file, out int chunk)
    {
        for (file = 0; file < _segments.Count; file++)
        {
            StoreSegment segment = _segments[file];
            for (chunk = place.ChunksBefore(segment); chunk < segment.Chunks.Length; chunk++)
            {
                if (filter.MayWant(segment, chunk))
                {
                    return true;
                }

                if (filter.MayWantJobsOf(segment.Chunks[chunk].Summary) && IsNearCompletion(file, chunk, filter))
                {
                    return true;
                }
            }
        }

        chunk = 0;
        return false;
    }

    private bool TryFindPrevious(HistoryCursor place, HistoryFilter filter, out int file, out int chunk)
    {
        for (file = _segments.Count - 1; file >= 0; file--)
        {
            StoreSegment segment = _segments[file];
            for (chunk = place.ChunksBefore(segment) - 1; chunk >= 0; chunk--)
            {
                if (filter.MayWant(segment, chunk) && !filter.TryCount(segment, chunk))
                {
                    return true;
                }
            }
        }

        chunk = 0;
        return false;
    }

    /// <summary>Whether a wanted completion follows while a reader still remembers the jobs of this chunk.</summary>
    private bool IsNearCompletion(int file, int chunk, HistoryFilter filter)
    {
        int eventCount = 0;
        for (int next = chunk + 1; file < _segments.Count; file++)
        {
            StoreSegment segment = _segments[file];
            for (; next < segment.Chunks.Length; next++)
            {
                if (eventCount >= Limits.HistoryKeyCountMax)
                {
                    return false;
                }

                if (filter.MayHaveCompletion(segment.Chunks[next].Summary))
                {
                    return true;
                }

                eventCount += segment.EventCountOf(next);
            }

            next = 0;
        }

        return false;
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
        }, slices: StoreSegment.SliceOf(time));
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
            int chunk = place.ChunksBefore(segment);
            if (chunk < segment.Chunks.Length)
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
internal readonly record struct HistoryCursor(ulong Segment, int Chunk)
{
    public static HistoryCursor End => new(ulong.MaxValue, 0);

    public int ChunksBefore(StoreSegment segment)
    {
        if (segment.First == Segment)
        {
            return Math.Clamp(Chunk - segment.FirstChunkNumber, 0, segment.Chunks.Length);
        }

        return segment.First < Segment ? segment.Chunks.Length : 0;
    }
}

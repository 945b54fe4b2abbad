using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Framing;

namespace Serf.Cluster.Store.Format;

/// <summary>Reads chunks of segments, and caches the last ones, which are often needed again.</summary>
internal sealed class ChunkReader(IStoreDirectory directory, List<StoreSegment> segments, ILog log)
{
    /// <param name="position">The position of the event in the record, or of the next event.</param>
    public delegate void Visitor(in StoreRecord record, ulong position);

    // A search for one job reads the chunks of its event and of its results, and the next job is in the same ones.
    private const int CachedCount = 4;

    private readonly ByteBuffer _packed = new();

    // The one that was used last comes last.
    private readonly List<CachedChunk> _cached = [];

    /// <returns>The records, valid until the next call. Empty if they cannot be read, which is
    /// logged.</returns>
    public ReadOnlySpan<byte> Read(StoreSegment segment, int index)
    {
        StoreSegment.Chunk chunk = segment.Chunks[index];
        if (chunk.RawSize == 0)
        {
            return default;
        }

        CachedChunk cached = Take(segment, index);
        ByteBuffer records = cached.Records;
        if (cached.Segment == segment && cached.Index == index && records.Length == chunk.RawSize)
        {
            return records.Written;
        }

        cached.Segment = null;
        records.Clear();
        _packed.Clear();
        string? error = directory.Read(segment.File, chunk.Offset, chunk.Size, segment.IsPacked ? _packed : records);
        if (error is null && segment.IsPacked)
        {
            if (!Lz4Block.TryUnpack(_packed.Written, chunk.RawSize, records))
            {
                error = $"{segment.File} is damaged at byte {chunk.Offset}";
            }
        }

        if (error is not null)
        {
            log.Write(LogLevel.Err, $"serf: Event store: {error}");
            return default;
        }

        cached.Segment = segment;
        cached.Index = index;
        return records.Written;
    }

    /// <summary>
    /// Visits the records of one block as <see cref="Visit"/> does, and also all notes of files that wait for
    /// their repair. A power failure can leave the newest file in that state.
    /// </summary>
    public void VisitWithDamaged(ulong block, Visitor visit)
    {
        Visit(block, block, visit);
        segments.ForEach(segment => segment.Damage?.VisitNotes(visit));
    }

    /// <summary>
    /// Visits all records of every chunk that has records about events in a range of blocks.
    /// </summary>
    /// <param name="first">See <see cref="Replication.BlockChecksums.BlockOf"/>.</param>
    /// <param name="countsPositions">False if the visitor ignores the position, which saves decoding.</param>
    /// <param name="slices">Only these <see cref="StoreSegment.BlockPart.Slices"/> of the blocks are wanted.</param>
    /// <param name="mayWant">Decides on each of these chunks; null for all.</param>
    public void Visit(
        ulong first, ulong last, Visitor visit, bool countsPositions = false, uint slices = StoreSegment.AllSlices,
        Func<StoreSegment, int, bool>? mayWant = null)
    {
        foreach (StoreSegment segment in segments)
        {
            int chunk = -1;
            foreach (ref readonly StoreSegment.BlockPart part in segment.Parts)
            {
                if (part.Block < first || part.Block > last || (part.Slices & slices) == 0 || part.Chunk == chunk)
                {
                    continue;
                }

                chunk = part.Chunk;
                if (mayWant?.Invoke(segment, chunk) == false)
                {
                    continue;
                }

                ulong position = segment.First + (ulong)segment.Chunks[chunk].FirstIndex;
                ReadOnlySpan<byte> records = Read(segment, chunk);
                while (StoreRecord.TryRead(ref records, out StoreRecord record))
                {
                    visit(record, position);
                    if (countsPositions && EventRecord.TryRead(record, out _))
                    {
                        position++;
                    }
                }
            }
        }
    }

    /// <summary>Call this when a segment was replaced or removed.</summary>
    public void Forget() => _cached.ForEach(static cached => cached.Segment = null);

    /// <returns>The place in the cache that has the chunk, or is to get it.</returns>
    private CachedChunk Take(StoreSegment segment, int index)
    {
        int place = _cached.Count - 1;
        while (place >= 0 && (_cached[place].Segment != segment || _cached[place].Index != index))
        {
            place--;
        }

        if (place < 0 && _cached.Count < CachedCount)
        {
            _cached.Insert(0, new CachedChunk());
        }

        CachedChunk cached = _cached[Math.Max(place, 0)];
        _cached.Remove(cached);
        _cached.Add(cached);
        return cached;
    }

    private sealed class CachedChunk
    {
        public ByteBuffer Records { get; } = new();

        /// <summary>Null if the records are not valid.</summary>
        public StoreSegment? Segment { get; set; }

        public int Index { get; set; }
    }
}

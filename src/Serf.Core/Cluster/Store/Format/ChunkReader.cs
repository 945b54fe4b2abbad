using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Framing;

namespace Serf.Cluster.Store.Format;

/// <summary>Reads chunks of segments, and caches the last chunk, which is often needed again.</summary>
internal sealed class ChunkReader(IStoreDirectory directory, List<StoreSegment> segments, ILog log)
{
    /// <param name="position">The position of the event in the record, or of the next event.</param>
    public delegate void Visitor(in StoreRecord record, ulong position);

    private readonly ByteBuffer _packed = new();
    private readonly ByteBuffer _records = new();
    private StoreSegment? _segment;
    private int _index;

    /// <returns>The records, valid until the next call. Empty if they cannot be read, which is
    /// logged.</returns>
    public ReadOnlySpan<byte> Read(StoreSegment segment, int index)
    {
        StoreSegment.Chunk chunk = segment.Chunks[index];
        if (segment == _segment && index == _index && _records.Length == chunk.RawSize)
        {
            return _records.Written;
        }

        Forget();
        if (chunk.RawSize == 0)
        {
            return default;
        }

        ByteBuffer target = segment.IsPacked ? _packed : _records;
        string? error = directory.Read(segment.File, chunk.Offset, chunk.Size, target);
        if (error is null && segment.IsPacked)
        {
            if (!Lz4Block.TryUnpack(_packed.Written, chunk.RawSize, _records))
            {
                error = $"{segment.File} is damaged at byte {chunk.Offset}";
            }
        }

        if (error is not null)
        {
            log.Write(LogLevel.Err, $"serf: Event store: {error}");
            return default;
        }

        _segment = segment;
        _index = index;
        return _records.Written;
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
    public void Visit(
        ulong first, ulong last, Visitor visit, bool countsPositions = false, uint slices = StoreSegment.AllSlices)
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
    public void Forget()
    {
        _segment = null;
        _packed.Clear();
        _records.Clear();
    }
}

using System;
using System.IO.Hashing;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Wire.Framing;

namespace Serf.Cluster.Store.Format;

/// <summary>
/// The format of finished segments (<c>docs/protocol/event-store.md#packed-segments</c>): their chunks, each
/// compressed with LZ4, then a table of them, so that a start need not read the events.
/// </summary>
internal static class SegmentPacker
{
    /// <summary>
    /// The table of a packed segment of the event store: a few hundred chunks take some kilobytes.
    /// </summary>
    private const int TableSizeMax = 1024 * 1024;

    /// <summary>
    /// Bytes at the end of a file: size and CRC-32 of the table, and a mark with the version of the format.
    /// </summary>
    public const int TrailerSize = 16;

    // Bits of the number that may follow the sums. Release 1.24 knows the first, and earlier ones do not read that far.
    private const ulong CompactedFlag = 1;
    private const ulong SummariesFlag = 2;

    // What the table has for the summary of a chunk.
    private const byte NoSummary = 0;
    private const byte SharedSummary = 1;
    private const byte OwnSummary = 2;

    private static ReadOnlySpan<byte> Mark => "serflz4\x01"u8;

    /// <summary>Returns the records of a chunk; fewer if it cannot be read.</summary>
    public delegate ReadOnlySpan<byte> ChunkSource(int index);

    /// <summary>Writes the packed form of a segment.</summary>
    /// <returns>Null if a chunk cannot be read, or if the table is too long.</returns>
    public static StoreSegment? Pack(StoreSegment open, ChunkSource read, ByteBuffer output)
    {
        StoreSegment packed = new(open.First, isPacked: true)
        {
            NewestAt = open.NewestAt,
            GotAt = open.GotAt,
            OldSince = open.OldSince,
            TimeMax = open.TimeMax,
            IsCompacted = open.IsCompacted,
        };
        ReadOnlySpan<StoreSegment.Chunk> chunks = open.Chunks;
        for (int chunk = 0; chunk < chunks.Length; chunk++)
        {
            ReadOnlySpan<byte> records = read(chunk);
            if (records.Length != chunks[chunk].RawSize)
            {
                return null;
            }

            long offset = output.Length;
            int size = Lz4Block.Pack(records, output);
            packed.AddPacked(chunks[chunk] with { Offset = offset, Size = size }, open.EventCountOf(chunk));
        }

        foreach (ref readonly StoreSegment.BlockPart part in open.Parts)
        {
            packed.AddPart(part.Chunk, part.Block, part.Sum, part.Slices);
        }

        if (!TryWriteTable(packed, output))
        {
            return null;
        }

        packed.Size = output.Length;
        packed.HasIndex = true;
        return packed;
    }

    /// <returns>False if the table is too long for the next start, which reads it whole.</returns>
    public static bool TryWriteTable(StoreSegment segment, ByteBuffer output)
    {
        int start = output.Length;
        ReadOnlySpan<StoreSegment.Chunk> chunks = segment.Chunks;
        Varint.Write((ulong)segment.NewestAt, output);
        Varint.Write(segment.TimeMax, output);
        Varint.Write((ulong)chunks.Length, output);
        for (int index = 0; index < chunks.Length; index++)
        {
            Varint.Write((ulong)chunks[index].Size, output);
            Varint.Write((ulong)chunks[index].RawSize, output);
            Varint.Write((ulong)segment.EventCountOf(index), output);
        }

        Varint.Write((ulong)segment.Parts.Length, output);
        foreach (ref readonly StoreSegment.BlockPart part in segment.Parts)
        {
            Varint.Write((ulong)part.Chunk, output);
            Varint.Write(part.Block, output);
            Varint.Write(part.Sum, output);
        }

        Varint.Write(SummariesFlag | (segment.IsCompacted ? CompactedFlag : 0), output);
        WriteSummaries(chunks, output);
        foreach (ref readonly StoreSegment.BlockPart part in segment.Parts)
        {
            Varint.WriteFixed(part.Slices, sizeof(uint), output);
        }

        int size = output.Length - start;
        uint check = Crc32.HashToUInt32(output.Written[start..]);
        Varint.WriteFixed((ulong)size, sizeof(uint), output);
        Varint.WriteFixed(check, sizeof(uint), output);
        output.Write(Mark);
        return size <= TableSizeMax;
    }

    /// <summary>Reads the size of the table out of the last bytes of a file.</summary>
    public static bool TryReadTrailer(ReadOnlySpan<byte> trailer, out int size, out uint check)
    {
        VarintReader parts = new(trailer);
        ulong tableSize = parts.Fixed(sizeof(uint));
        check = (uint)parts.Fixed(sizeof(uint));
        size = (int)Math.Min(tableSize, int.MaxValue);
        return parts.Rest.SequenceEqual(Mark) && tableSize <= TableSizeMax;
    }

    /// <returns>False if the table is damaged.</returns>
    public static bool TryReadTable(ReadOnlySpan<byte> table, uint check, StoreSegment segment)
    {
        if (Crc32.HashToUInt32(table) != check)
        {
            return false;
        }

        VarintReader parts = new(table);
        segment.NewestAt = (long)Math.Min(parts.Number(), long.MaxValue);
        ulong timeMax = parts.Number();
        ulong chunkCount = parts.Number();
        long offset = 0;
        for (ulong index = 0; index < chunkCount && !parts.IsDamaged; index++)
        {
            StoreSegment.Chunk chunk = new()
            {
                Offset = offset,
                Size = (int)parts.Number(Limits.StoreChunkSizeMax),
                RawSize = (int)parts.Number(Limits.StoreChunkSizeMax),
                FirstIndex = segment.Count,
            };
            int eventCountMax = Math.Min(chunk.RawSize, int.MaxValue - segment.Count);
            segment.AddPacked(chunk, (int)parts.Number((ulong)eventCountMax));
            offset += chunk.Size;
        }

        ulong blockMax = 0;
        ulong partCount = parts.Number();
        for (ulong index = 0; index < partCount; index++)
        {
            ulong chunk = parts.Number();
            ulong block = parts.Number();
            ulong sum = parts.Number();
            if (parts.IsDamaged || chunk >= chunkCount)
            {
                return false;
            }

            if (block < BlockChecksums.BlockOf(Limits.LamportTimeMax))
            {
                segment.AddPart((int)chunk, block, sum);
                blockMax = Math.Max(blockMax, block);
            }
        }

        ulong flags = parts.Rest.IsEmpty ? 0 : parts.Number();
        segment.IsCompacted = (flags & CompactedFlag) != 0;
        if ((flags & SummariesFlag) != 0)
        {
            ReadSummaries(ref parts, segment);
            ReadSlices(ref parts, partCount, segment);
        }

        // Ignore an event time that no clock can reach. The remaining events may be as late as the end of
        // their last block.
        segment.TimeMax = timeMax < Limits.LamportTimeMax
            ? timeMax
            : (blockMax * BlockChecksums.BlockSize) + BlockChecksums.BlockSize - 1;
        return !parts.IsDamaged;
    }

    private static void WriteSummaries(ReadOnlySpan<StoreSegment.Chunk> chunks, ByteBuffer output)
    {
        ChunkSummary? previous = null;
        foreach (ref readonly StoreSegment.Chunk chunk in chunks)
        {
            if (chunk.Summary is null)
            {
                output.WriteByte(NoSummary);
            }
            else if (chunk.Summary == previous)
            {
                output.WriteByte(SharedSummary);
            }
            else
            {
                output.WriteByte(OwnSummary);
                chunk.Summary.Write(output);
            }

            previous = chunk.Summary;
        }
    }

    private static void ReadSlices(ref VarintReader parts, ulong partCount, StoreSegment segment)
    {
        // If a part was left out, the others keep all their slices.
        if (partCount != (ulong)segment.Parts.Length)
        {
            return;
        }

        for (int part = 0; part < segment.Parts.Length; part++)
        {
            segment.SetSlices(part, (uint)parts.Fixed(sizeof(uint)));
        }
    }

    private static void ReadSummaries(ref VarintReader parts, StoreSegment segment)
    {
        ChunkSummary? previous = null;
        for (int chunk = 0; chunk < segment.Chunks.Length; chunk++)
        {
            previous = parts.Number(OwnSummary) switch
            {
                OwnSummary => ChunkSummary.Read(ref parts),
                SharedSummary => previous,
                _ => null,
            };
            segment.SetSummary(chunk, previous);
        }
    }
}

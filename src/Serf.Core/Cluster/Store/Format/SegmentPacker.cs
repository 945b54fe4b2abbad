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

    // A bit of the number that may end a table. Releases before 1.24 do not read that far.
    private const ulong CompactedFlag = 1;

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

            int end = chunk + 1 < chunks.Length ? chunks[chunk + 1].FirstIndex : open.Count;
            long offset = output.Length;
            int size = Lz4Block.Pack(records, output);
            packed.AddPacked(
                chunks[chunk] with { Offset = offset, Size = size }, end - chunks[chunk].FirstIndex);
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
            int end = index + 1 < chunks.Length ? chunks[index + 1].FirstIndex : segment.Count;
            Varint.Write((ulong)chunks[index].Size, output);
            Varint.Write((ulong)chunks[index].RawSize, output);
            Varint.Write((ulong)(end - chunks[index].FirstIndex), output);
        }

        Varint.Write((ulong)segment.Parts.Length, output);
        foreach (ref readonly StoreSegment.BlockPart part in segment.Parts)
        {
            Varint.Write((ulong)part.Chunk, output);
            Varint.Write(part.Block, output);
            Varint.Write(part.Sum, output);
        }

        if (segment.IsCompacted)
        {
            Varint.Write(CompactedFlag, output);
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

        segment.IsCompacted = !parts.Rest.IsEmpty && (parts.Number() & CompactedFlag) != 0;

        // Ignore an event time that no clock can reach. The remaining events may be as late as the end of
        // their last block.
        segment.TimeMax = timeMax < Limits.LamportTimeMax
            ? timeMax
            : (blockMax * BlockChecksums.BlockSize) + BlockChecksums.BlockSize - 1;
        return !parts.IsDamaged;
    }
}

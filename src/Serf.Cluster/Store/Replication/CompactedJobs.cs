using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store.Format;
using Serf.Primitives;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// The jobs that an answer leaves out, because its store has only their IDs
/// (<c>docs/protocol/event-store.md#replication</c>).
/// </summary>
internal sealed class CompactedJobs
{
    private const int BitmapSize = BlockChecksums.BlockSize / 8;

    /// <summary>The hashes of the names that the jobs may have had.</summary>
    public HashSet<uint> Queues { get; } = [];

    /// <summary>For each block, one bit for each Lamport time.</summary>
    public SortedDictionary<ulong, byte[]> Blocks { get; } = [];

    /// <returns>False if the time was there already.</returns>
    public bool Add(ulong time)
    {
        ulong block = BlockChecksums.BlockOf(time);
        if (!Blocks.TryGetValue(block, out byte[]? bitmap))
        {
            bitmap = new byte[BitmapSize];
            Blocks.Add(block, bitmap);
        }

        int bit = (int)(time % BlockChecksums.BlockSize);
        bool isNew = !IsSet(bitmap, bit);
        bitmap[bit / 8] |= (byte)(1 << (bit % 8));
        return isNew;
    }

    /// <summary>The Lamport times, in ascending order.</summary>
    public IEnumerable<ulong> Times() => Blocks.SelectMany(static block => Enumerable
        .Range(0, BlockChecksums.BlockSize)
        .Where(bit => IsSet(block.Value, bit))
        .Select(bit => (block.Key * BlockChecksums.BlockSize) + (ulong)bit));

    public void Write(ByteBuffer output)
    {
        if (Blocks.Count == 0)
        {
            return;
        }

        int start = StoreRecord.Begin(StoreRecord.CompactedNamesKind, output);
        foreach (uint hash in Queues)
        {
            Varint.WriteFixed(hash, sizeof(uint), output);
        }

        StoreRecord.End(start, output);
        foreach ((ulong block, byte[] bitmap) in Blocks)
        {
            start = StoreRecord.Begin(StoreRecord.CompactedTimesKind, output);
            Varint.Write(block, output);
            output.Write(bitmap);
            StoreRecord.End(start, output);
        }
    }

    /// <summary>Takes a record of an answer. Ignores one of another kind, and a malformed one.</summary>
    public void Read(in StoreRecord record)
    {
        VarintReader fields = new(record.Body);
        if (record.Kind == StoreRecord.CompactedNamesKind)
        {
            while (fields.Rest.Length >= sizeof(uint))
            {
                Queues.Add((uint)fields.Fixed(sizeof(uint)));
            }
        }
        else if (record.Kind == StoreRecord.CompactedTimesKind)
        {
            ulong block = fields.Number(BlockChecksums.BlockOf(Limits.LamportTimeMax));
            if (!fields.IsDamaged && fields.Rest.Length >= BitmapSize)
            {
                Blocks[block] = fields.Rest[..BitmapSize].ToArray();
            }
        }
    }

    private static bool IsSet(ReadOnlySpan<byte> bitmap, int bit) => (bitmap[bit / 8] & (1 << (bit % 8))) != 0;
}

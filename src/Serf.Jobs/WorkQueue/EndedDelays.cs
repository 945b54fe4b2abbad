using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Format;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The digests of the latest jobs that had a key and a delay, and have ended. The hash in a tombstone covers the
/// delay, so a repeat with another delay finds it only through these (<c>docs/protocol/queue.md#keys</c>).
/// </summary>
internal sealed class EndedDelays
{
    /// <summary>The bytes of one job in a record: its hash and its digest.</summary>
    public const int EntrySize = 2 * sizeof(ulong);

    private const int RecordCountMax = 2048;

    // For each block of Lamport times, the digests by the hashes of their jobs.
    private readonly Dictionary<ulong, Dictionary<ulong, ulong>> _blocks = [];
    private readonly Queue<ulong> _blockOrder = new();

    public int Count { get; private set; }

    /// <returns>False if the job is known.</returns>
    public bool Add(ulong block, ulong hash, ulong digest)
    {
        if (!_blocks.TryGetValue(block, out Dictionary<ulong, ulong>? digests))
        {
            digests = [];
            _blocks.Add(block, digests);
            _blockOrder.Enqueue(block);
        }

        if (!digests.TryAdd(hash, digest))
        {
            return false;
        }

        Count++;
        while (Count > KeyIndex.EndedCountMax || _blockOrder.Count > CompletionIndex.BlockCountMax)
        {
            _blocks.Remove(_blockOrder.Dequeue(), out Dictionary<ulong, ulong>? oldest);
            Count -= oldest!.Count;
        }

        return true;
    }

    /// <summary>Adds the jobs of a record.</summary>
    /// <param name="keys">Gets the new ones too; null for none.</param>
    /// <returns>Whether any is new.</returns>
    public bool Read(ReadOnlySpan<byte> body, KeyIndex? keys)
    {
        VarintReader parts = new(body);
        ulong block = parts.Number();
        bool isChanged = false;
        while (parts.Rest.Length >= EntrySize)
        {
            ulong hash = parts.Fixed(sizeof(ulong));
            ulong digest = parts.Fixed(sizeof(ulong));
            if (Add(block, hash, digest))
            {
                isChanged = true;
                keys?.AddEndedDelay(digest, hash);
            }
        }

        return isChanged;
    }

    /// <summary>Passes all jobs to a new index, the oldest first.</summary>
    public void CopyTo(KeyIndex keys)
    {
        foreach (ulong block in _blockOrder)
        {
            foreach ((ulong hash, ulong digest) in _blocks[block])
            {
                keys.AddEndedDelay(digest, hash);
            }
        }
    }

    public void WriteAll(ByteBuffer output)
    {
        foreach (ulong block in _blockOrder)
        {
            Write(block, output);
        }
    }

    /// <summary>Writes the jobs of one block, in as many records as they need.</summary>
    public void Write(ulong block, ByteBuffer output)
    {
        if (!_blocks.TryGetValue(block, out Dictionary<ulong, ulong>? digests))
        {
            return;
        }

        int start = 0;
        int count = 0;
        foreach ((ulong hash, ulong digest) in digests)
        {
            if (count % RecordCountMax == 0)
            {
                start = StoreRecord.Begin((byte)JobRecordKind.EndedDelays, output);
                Varint.Write(block, output);
            }

            Varint.WriteFixed(hash, sizeof(ulong), output);
            Varint.WriteFixed(digest, sizeof(ulong), output);
            count++;
            if (count % RecordCountMax == 0 || count == digests.Count)
            {
                StoreRecord.End(start, output);
            }
        }
    }
}

using System;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>Some tombstones of one block, as they are written. They never change, so any thread may use them.</summary>
/// <param name="haveSucceeded">False says nothing about how the jobs have ended.</param>
internal sealed class Tombstones(ulong block, ulong[] keys, bool haveSucceeded)
{
    private const int RecordCountMax = 4 * BlockChecksums.BlockSize;

    // After the keys. It is shorter than one of them.
    private const byte SuccessMark = 1;

    public ulong Block => block;

    /// <summary>In ascending order.</summary>
    public ulong[] Keys => keys;

    public bool HaveSucceeded => haveSucceeded;

    public static Tombstones Read(ReadOnlySpan<byte> body)
    {
        VarintReader parts = new(body);
        ulong number = parts.Number(BlockChecksums.BlockOf(Limits.LamportTimeMax - 1));
        ulong[] found = new ulong[parts.Rest.Length / sizeof(ulong)];
        for (int index = 0; index < found.Length; index++)
        {
            found[index] = parts.Fixed(sizeof(ulong));
        }

        return new Tombstones(number, found, haveSucceeded: parts.Rest is [SuccessMark]);
    }

    /// <summary>Writes as many records as the keys need.</summary>
    public void Write(ByteBuffer output)
    {
        for (int first = 0; first < keys.Length; first += RecordCountMax)
        {
            int start = StoreRecord.Begin((byte)JobRecordKind.Tombstones, output);
            Varint.Write(block, output);
            foreach (ulong key in keys.AsSpan(first, Math.Min(keys.Length - first, RecordCountMax)))
            {
                Varint.WriteFixed(key, sizeof(ulong), output);
            }

            if (haveSucceeded)
            {
                output.WriteByte(SuccessMark);
            }

            StoreRecord.End(start, output);
        }
    }
}

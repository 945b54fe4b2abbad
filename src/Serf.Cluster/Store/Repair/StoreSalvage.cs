using System;
using Serf.Cluster.Store.Format;
using Serf.Primitives;
using Serf.Wire.Framing;

namespace Serf.Cluster.Store.Repair;

/// <summary>Reads what is left of damaged files.</summary>
internal static class StoreSalvage
{
    private const int PageSize = 4096;

    /// <summary>Receives one record of a damaged file.</summary>
    public delegate void Visitor(in StoreRecord record);

    /// <returns>Null if there is no such file.</returns>
    public static StoreFile? Find(IStoreDirectory directory, string name)
    {
        foreach (StoreFile file in directory.List())
        {
            if (file.Name == name)
            {
                return file;
            }
        }

        return null;
    }

    /// <summary>Reads a whole file. Pages that the disk cannot read become zeros.</summary>
    public static void Read(IStoreDirectory directory, StoreFile file, ByteBuffer output) =>
        Read(directory, file.Name, 0, (int)Math.Min(file.Size, Limits.StoreFileSizeMax), output);

    /// <summary>Appends a part of a file to the output. Pages that the disk cannot read become zeros.</summary>
    public static void Read(IStoreDirectory directory, string file, long offset, int size, ByteBuffer output)
    {
        int before = output.Length;
        if (directory.Read(file, offset, size, output) is null)
        {
            return;
        }

        output.Truncate(before);
        for (int start = 0; start < size; start += PageSize)
        {
            int end = Math.Min(start + PageSize, size);
            if (directory.Read(file, offset + start, end - start, output) is not null || output.Length < before + end)
            {
                output.Truncate(before + start);
                output.GetSpan(end - start)[..(end - start)].Clear();
                output.Advance(end - start);
            }
        }
    }

    /// <summary>Reads the next intact record, skipping damaged bytes.</summary>
    /// <returns>False if there are no more records.</returns>
    public static bool TryFind(ref ReadOnlySpan<byte> source, out StoreRecord record)
    {
        while (!StoreRecord.TryRead(ref source, out record))
        {
            if (source.Length <= StoreRecord.HeaderSize)
            {
                return false;
            }

            source = source[1..];
        }

        return true;
    }

    /// <summary>Visits all records that can be read.</summary>
    /// <param name="table">The chunks of a packed file; null for one that is not packed.</param>
    /// <returns>Whether one of them follows damaged bytes.</returns>
    public static bool Visit(IStoreDirectory directory, StoreFile file, StoreSegment? table, Visitor visit)
    {
        using ByteBuffer content = new();
        using ByteBuffer unpacked = new();
        Read(directory, file, content);
        foreach (ref readonly StoreSegment.Chunk chunk in table is null ? default : table.Chunks)
        {
            if (chunk.Offset + chunk.Size <= content.Length)
            {
                _ = Lz4Block.TryUnpack(
                    content.Written.Slice((int)chunk.Offset, chunk.Size), chunk.RawSize, unpacked);
            }
        }

        ReadOnlySpan<byte> records = table is null ? content.Written : unpacked.Written;
        int restSize = records.Length;
        bool hasSkipped = false;
        while (TryFind(ref records, out StoreRecord record))
        {
            restSize -= record.Whole.Length;
            hasSkipped |= records.Length < restSize;
            visit(record);
        }

        return hasSkipped;
    }
}

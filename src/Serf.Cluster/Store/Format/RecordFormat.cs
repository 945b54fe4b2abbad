using System;
using System.Buffers.Binary;
using System.IO.Hashing;
using Serf.Cluster.Persistence;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;

namespace Serf.Cluster.Store.Format;

/// <summary>
/// The format for a new <see cref="Journal"/>: its body consists of <see cref="StoreRecord"/>s, with kinds from 2 on.
/// Damage costs only the records that it touches.
/// </summary>
/// <inheritdoc cref="FileFormat" path="/param"/>
internal sealed class RecordFormat(byte version, int sizeMax, string afterDamage)
    : JournalFormat(version, sizeMax, afterDamage)
{
    // The number of bytes that follow it in the same rewrite. Releases before 1.20 skip it, and do not write it.
    private const byte SizeKind = 0;

    // The first record, with the version.
    private const byte HeadKind = 1;

    public override int VersionOf(ReadOnlySpan<byte> file) =>
        StoreRecord.TryRead(ref file, out StoreRecord head) && head is { Kind: HeadKind, Body: [byte number, ..] }
            ? number
            : 0;

    public override FileContent Unwrap(ReadOnlySpan<byte> file)
    {
        using ByteBuffer body = new();
        bool isDamaged = VersionOf(file) != Version;
        int intactEnd = 0;
        long rewriteEnd = 0;
        for (ReadOnlySpan<byte> rest = file; StoreSalvage.TryFind(ref rest, out StoreRecord record);)
        {
            int end = file.Length - rest.Length;
            isDamaged |= end - record.Whole.Length != intactEnd;
            intactEnd = end;
            if (record.Kind > HeadKind)
            {
                body.Write(record.Whole);
            }
            else if (record.Kind == SizeKind && BinaryPrimitives.TryReadUInt32LittleEndian(record.Body, out uint size))
            {
                rewriteEnd = end + size;
            }
        }

        isDamaged |= intactEnd < rewriteEnd || !IsTorn(WrittenFrom(intactEnd, file));
        return new FileContent(body.Written.ToArray(), isDamaged);
    }

    public override byte[] Wrap(ReadOnlySpan<byte> body)
    {
        using ByteBuffer header = new();
        int start = StoreRecord.Begin(HeadKind, header);
        header.WriteByte((byte)Version);
        StoreRecord.End(start, header);
        start = StoreRecord.Begin(SizeKind, header);
        Varint.WriteFixed((ulong)body.Length, sizeof(uint), header);
        StoreRecord.End(start, header);
        return [.. header.Written, .. body];
    }

    public override ReadOnlySpan<byte> WrapAppended(ReadOnlySpan<byte> records) => records;

    /// <summary>The bytes after the last intact record are the beginning of another one, or there are none.</summary>
    private static bool IsTorn(ReadOnlySpan<byte> tail)
    {
        if (tail.Length <= StoreRecord.HeaderSize)
        {
            return true;
        }

        uint size = BinaryPrimitives.ReadUInt32LittleEndian(tail);
        ReadOnlySpan<byte> content = tail[StoreRecord.HeaderSize..];
        if (size <= content.Length || size > StoreRecord.BodySizeMax)
        {
            return false;
        }

        // If the checksum fits, the record is complete and its size is damaged.
        return Crc32.HashToUInt32(content) != BinaryPrimitives.ReadUInt32LittleEndian(tail[sizeof(uint)..]);
    }
}

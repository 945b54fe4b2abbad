using System;
using System.IO.Hashing;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Cluster.Signing;

/// <summary>
/// The journal of <see cref="UsedSignatures"/> (<c>docs/protocol/signatures.md#file-of-used-signatures</c>). Its body
/// is the floor, and records of one size. A <i>check</i> follows the floor and each write. Releases before 1.20 take a
/// check for the record of an expired signature, and write none.
/// </summary>
internal sealed class SignatureFormat() : JournalFormat(
    version: 1, sizeMax: 1 << 30,
    afterDamage: "To prevent replays, this node refuses what is signed before its agent has run for 10 minutes")
{
    private const int RecordSize = UsedSignatures.RecordSize;
    private const int FloorSize = sizeof(ulong);

    private static ReadOnlySpan<byte> FirstLine => "serf-signatures 1\n"u8;

    // A check begins and ends with this, so that a damaged one is still recognized. As an expiry time it is negative.
    private static ReadOnlySpan<byte> Mark => [0x63, 0x68, 0x65, 0x63, 0x6B, 0xFF, 0xFF, 0xFF];

    /// <summary>A record of this signature would be read as a check.</summary>
    public static bool LooksLikeCheck(Signature signature) => signature.Proof.StartsWith(Mark);

    public override int VersionOf(ReadOnlySpan<byte> file) => VersionAfter("serf-signatures "u8, file);

    public override FileContent Unwrap(ReadOnlySpan<byte> file)
    {
        int headerSize = FirstLine.Length + FloorSize;
        if (!file.StartsWith(FirstLine) || file.Length < headerSize)
        {
            return FileContent.Lost;
        }

        using ByteBuffer body = new();
        body.Write(file[FirstLine.Length..headerSize]);
        int end = headerSize + RecordsFrom(headerSize, file).Length;
        int uncheckedFrom = 0;
        int checkCount = 0;
        bool isDamaged = false;
        for (int offset = headerSize; offset < end; offset += RecordSize)
        {
            ReadOnlySpan<byte> record = file.Slice(offset, RecordSize);
            if (!record.StartsWith(Mark) && !record.EndsWith(Mark))
            {
                continue;
            }

            if (record.SequenceEqual(CheckOf(file[uncheckedFrom..offset])))
            {
                body.Write(file[Math.Max(uncheckedFrom, headerSize)..offset]);
            }
            else
            {
                isDamaged = true;
            }

            uncheckedFrom = offset + RecordSize;
            checkCount++;
        }

        // A rewrite has two checks, and that of an earlier release has none.
        bool endsInFirstCheck = file.Length > headerSize && CheckOf(file[..headerSize]).StartsWith(file[headerSize..]);
        if (isDamaged || checkCount == 1 || endsInFirstCheck)
        {
            return new FileContent(body.Written.ToArray(), IsDamaged: true);
        }

        // The records of a torn append count too, because it is always safe to remember a signature.
        body.Write(RecordsFrom(Math.Max(uncheckedFrom, headerSize), file));
        return new FileContent(body.Written.ToArray());
    }

    public override byte[] Wrap(ReadOnlySpan<byte> body)
    {
        byte[] header = [.. FirstLine, .. body[..FloorSize]];
        ReadOnlySpan<byte> records = body[FloorSize..];
        return [.. header, .. CheckOf(header), .. records, .. CheckOf(records)];
    }

    public override ReadOnlySpan<byte> WrapAppended(ReadOnlySpan<byte> records) =>
        (byte[])[.. records, .. CheckOf(records)];

    private static ReadOnlySpan<byte> RecordsFrom(int offset, ReadOnlySpan<byte> file)
    {
        ReadOnlySpan<byte> written = WrittenFrom(offset, file);
        return written[..^(written.Length % RecordSize)];
    }

    private static byte[] CheckOf(ReadOnlySpan<byte> bytes)
    {
        byte[] check = new byte[RecordSize];
        Mark.CopyTo(check);
        Crc32.Hash(bytes, check.AsSpan(Mark.Length));
        Mark.CopyTo(check.AsSpan(^Mark.Length..));
        return check;
    }
}

using System;
using System.Buffers.Binary;
using System.IO.Hashing;
using Serf.Primitives;

namespace Serf.Cluster.Store.Format;

/// <summary>
/// One record of an event store, in a file and on the way to a peer
/// (<c>docs/protocol/event-store.md#records</c>): the size and the CRC-32 of the rest, a kind, and a body.
/// </summary>
internal readonly ref struct StoreRecord
{
    public const int HeaderSize = 8;

    public const byte EventKind = 1;

    /// <summary>The identity of an event that the store does not contain, and must not fetch.</summary>
    public const byte ExcludedKind = 2;

    /// <summary>The result of a handler's run for an event.</summary>
    public const byte ResultKind = 3;

    /// <summary>A change of a member.</summary>
    public const byte MemberKind = 4;

    /// <summary>The identity of an event in the store that peers must not get: it was sent to them under
    /// another time.</summary>
    public const byte WithdrawnKind = 5;

    /// <summary>
    /// When this node received the newest of the preceding events, if that differs from the time recorded in
    /// them.
    /// </summary>
    public const byte TimeKind = 6;

    /// <summary>An event of the store as peers receive it, under another time.</summary>
    public const byte SentKind = 7;

    /// <summary>A job of the work queue has ended on some node.</summary>
    public const byte DoneKind = 8;

    /// <summary>The name of the node that has sent the event in the previous record.</summary>
    public const byte SenderKind = 9;

    /// <summary>A query that the node has received, or the run of a handler for one.</summary>
    public const byte QueryKind = 10;

    /// <summary>As <see cref="ResultKind"/>, for <see cref="History.HandlerResult.IsHiddenFromEarlier"/>.</summary>
    public const byte HiddenResultKind = 11;

    /// <summary>The <see cref="EventOrigin.FirstTime"/> of the previous event. It follows the sender's name.</summary>
    public const byte CopyKind = 12;

    /// <summary>Who has signed an earlier event, by the keys that this node had at its arrival.</summary>
    public const byte SignerKind = 13;

    /// <summary>A <see cref="History.ClosingEvent"/> that only this node has. It occupies no position.</summary>
    public const byte ClosingKind = 14;

    /// <summary>Only in an answer to a peer: the names that the compacted jobs may have had.</summary>
    public const byte CompactedNamesKind = 15;

    /// <summary>Only in an answer to a peer: the Lamport times of the compacted jobs of one block.</summary>
    public const byte CompactedTimesKind = 16;

    /// <summary>
    /// The maximum size of kind and body together. It limits the harm that a damaged size field can do.
    /// </summary>
    public const int BodySizeMax = 64 * 1024;

    public byte Kind { get; private init; }

    public ReadOnlySpan<byte> Body { get; private init; }

    /// <summary>The record with its header.</summary>
    public ReadOnlySpan<byte> Whole { get; private init; }

    /// <summary>The bytes after the record.</summary>
    public ReadOnlySpan<byte> Rest { get; private init; }

    /// <summary>Reads a record from the start of <paramref name="source"/>.</summary>
    /// <returns>False if it is truncated or damaged.</returns>
    public static bool TryRead(scoped ref ReadOnlySpan<byte> source, out StoreRecord record)
    {
        record = default;
        if (source.Length < HeaderSize)
        {
            return false;
        }

        uint size = BinaryPrimitives.ReadUInt32LittleEndian(source);
        if (size is 0 or > BodySizeMax || source.Length - HeaderSize < size)
        {
            return false;
        }

        ReadOnlySpan<byte> content = source.Slice(HeaderSize, (int)size);
        if (Crc32.HashToUInt32(content) != BinaryPrimitives.ReadUInt32LittleEndian(source[4..]))
        {
            return false;
        }

        record = new StoreRecord
        {
            Kind = content[0],
            Body = content[1..],
            Whole = source[..(HeaderSize + (int)size)],
            Rest = source[(HeaderSize + (int)size)..],
        };
        source = source[record.Whole.Length..];
        return true;
    }

    /// <summary>The first record, without a check. Only for records that this process has written.</summary>
    public static StoreRecord First(ReadOnlySpan<byte> records)
    {
        int end = HeaderSize + BinaryPrimitives.ReadInt32LittleEndian(records);
        return new StoreRecord
        {
            Kind = records[HeaderSize],
            Body = records[(HeaderSize + 1)..end],
            Whole = records[..end],
            Rest = records[end..],
        };
    }

    /// <summary>Writes the record with another kind.</summary>
    public void CopyAs(byte kind, ByteBuffer output)
    {
        if (kind == Kind)
        {
            output.Write(Whole);
            return;
        }

        int start = Begin(kind, output);
        output.Write(Body);
        End(start, output);
    }

    /// <summary>Reserves room in <paramref name="output"/> for the header of a new record.</summary>
    /// <returns>The offset to pass to <see cref="End"/>.</returns>
    public static int Begin(byte kind, ByteBuffer output)
    {
        int start = output.Length;
        output.GetSpan(HeaderSize);
        output.Advance(HeaderSize);
        output.WriteByte(kind);
        return start;
    }

    /// <summary>Writes the header of the record that began at <paramref name="start"/>.</summary>
    public static void End(int start, ByteBuffer output)
    {
        Span<byte> record = output.WrittenForUpdate[start..];
        Span<byte> content = record[HeaderSize..];
        Invariant.Holds(content.Length <= BodySizeMax);
        BinaryPrimitives.WriteUInt32LittleEndian(record, (uint)content.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(record[4..], Crc32.HashToUInt32(content));
    }
}

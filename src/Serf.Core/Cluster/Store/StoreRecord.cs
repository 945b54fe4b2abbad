using System;
using System.Buffers.Binary;
using System.IO.Hashing;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// One record of an event store, in a file and on the way to a peer
/// (<c>docs/protocol/event-store.md#records</c>): the size and the CRC-32 of the rest, a kind, and a body.
/// </summary>
internal readonly ref struct StoreRecord
{
    public const int HeaderSize = 8;

    public const byte EventKind = 1;

    /// <summary>The identity of an event that the store does not hold, and must not fetch.</summary>
    public const byte ExcludedKind = 2;

    /// <summary>How a handler has run for an event.</summary>
    public const byte ResultKind = 3;

    /// <summary>How a member has changed.</summary>
    public const byte MemberKind = 4;

    /// <summary>The identity of an event in the store that peers must not get: it was sent to them under
    /// another time.</summary>
    public const byte WithdrawnKind = 5;

    /// <summary>When this node got the newest of the events before, if that differs from what they
    /// say.</summary>
    public const byte TimeKind = 6;

    /// <summary>An event of the store as peers get it: under another time.</summary>
    public const byte SentKind = 7;

    /// <summary>An item of the work queue has ended on some node.</summary>
    public const byte DoneKind = 8;

    /// <summary>The name of the node that has sent the event in the record before.</summary>
    public const byte SenderKind = 9;

    /// <summary>A query that the node has got, or the run of a handler for one.</summary>
    public const byte QueryKind = 10;

    /// <summary>
    /// Most bytes of kind and body together. The limit bounds what a damaged size can cost.
    /// </summary>
    public const int BodySizeMax = 64 * 1024;

    public byte Kind { get; private init; }

    public ReadOnlySpan<byte> Body { get; private init; }

    /// <summary>The record with its header.</summary>
    public ReadOnlySpan<byte> Whole { get; private init; }

    /// <summary>The bytes behind the record.</summary>
    public ReadOnlySpan<byte> Rest { get; private init; }

    /// <summary>Takes a record from the start of <paramref name="source"/>.</summary>
    /// <returns>False if it is cut off or damaged.</returns>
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

    /// <summary>
    /// Steps over the header of a record that is to be written to <paramref name="output"/>.
    /// </summary>
    /// <returns>The place for <see cref="End"/>.</returns>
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

using System;
using Serf.Primitives;
using Serf.Wire.Framing;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Asks a peer for the events of a range of Lamport times
/// (<c>docs/protocol/event-store.md#replication</c>).
/// </summary>
internal readonly ref struct StoreRequest
{
    /// <summary>The <see cref="Token"/> that asks only for events that survive a power failure.</summary>
    public const ulong SyncToken = ulong.MaxValue;

    /// <summary>Chosen by the sender. Echoed in the answer.</summary>
    public ulong Token { get; init; }

    public ulong From { get; init; }

    /// <summary>The end of the range, exclusive.</summary>
    public ulong To { get; init; }

    /// <summary>The member that asks.</summary>
    public ReadOnlySpan<byte> Node { get; init; }

    public void Write(ByteBuffer output)
    {
        Varint.Write(Token, output);
        Varint.Write(From, output);
        Varint.Write(To, output);
        output.Write(Node);
    }

    public static bool TryRead(ReadOnlySpan<byte> source, out StoreRequest request)
    {
        VarintReader parts = new(source);
        request = new StoreRequest
        {
            Token = parts.Number(), From = parts.Number(), To = parts.Number(), Node = parts.Rest,
        };
        return !parts.IsDamaged;
    }
}

/// <summary>The answer to a <see cref="StoreRequest"/>: a compressed piece of the events.</summary>
internal readonly ref struct StoreResponse
{
    public ulong Token { get; init; }

    /// <summary>The first time whose events are not in the piece.</summary>
    public ulong Next { get; init; }

    /// <summary>Bytes of the records.</summary>
    public int RawSize { get; init; }

    public ReadOnlySpan<byte> Packed { get; init; }

    public static void Write(ulong token, ulong next, ReadOnlySpan<byte> records, ByteBuffer output)
    {
        Varint.Write(token, output);
        Varint.Write(next, output);
        Varint.Write((ulong)records.Length, output);
        if (!records.IsEmpty)
        {
            Lz4Block.Pack(records, output);
        }
    }

    public static bool TryRead(ReadOnlySpan<byte> source, out StoreResponse piece)
    {
        VarintReader parts = new(source);
        piece = new StoreResponse
        {
            Token = parts.Number(),
            Next = parts.Number(),
            RawSize = (int)parts.Number(Limits.StoreChunkSizeMax),
            Packed = parts.Rest,
        };
        return !parts.IsDamaged;
    }
}

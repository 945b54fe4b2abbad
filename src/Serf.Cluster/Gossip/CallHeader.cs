using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Gossip;

/// <summary>
/// Precedes a request that is answered on its own connection, which then stays open
/// (<c>docs/protocol/requests.md#calls</c>).
/// </summary>
/// <param name="RoundTrip">As the requester has measured it.</param>
/// <param name="PieceSize">The bytes of records that it wants at once.</param>
/// <param name="Known">The hashes of the records that it has, and that the response leaves out.</param>
internal sealed record CallHeader(TimeSpan RoundTrip, int PieceSize, List<ulong> Known)
{
    public const int PieceSizeMax = 4 << 20;
    public const int KnownCountMax = 16384;

    private const int RoundTripMillisecondsMax = 60_000;

    /// <summary>For a request that is no call, or wants nothing special.</summary>
    public static CallHeader Plain { get; } = new(TimeSpan.Zero, Limits.StorePieceSize, []);

    /// <returns>Null if the message is damaged.</returns>
    public static CallHeader? Read(ReadOnlySpan<byte> body, out ReadOnlySpan<byte> request)
    {
        VarintReader reader = new(body);
        TimeSpan roundTrip = TimeSpan.FromMilliseconds((long)reader.Number(RoundTripMillisecondsMax));
        CallHeader header = new(roundTrip, (int)reader.Number(PieceSizeMax), []);
        for (ulong count = reader.Number(KnownCountMax); count > 0 && !reader.IsDamaged; count--)
        {
            header.Known.Add(reader.Fixed(sizeof(ulong)));
        }

        request = reader.Rest;
        return reader.IsDamaged || request.IsEmpty ? null : header;
    }

    public void Write(ByteBuffer output)
    {
        int count = Math.Min(Known.Count, KnownCountMax);
        output.WriteByte((byte)SerfMessageType.Call);
        Varint.Write((ulong)RoundTrip.TotalMilliseconds, output);
        Varint.Write((ulong)PieceSize, output);
        Varint.Write((ulong)count, output);
        for (int index = 0; index < count; index++)
        {
            Varint.WriteFixed(Known[index], sizeof(ulong), output);
        }
    }
}

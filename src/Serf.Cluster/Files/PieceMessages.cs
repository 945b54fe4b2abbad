using System;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Files;

/// <summary>The first byte of the response to a <see cref="PieceRequest"/>.</summary>
internal enum PieceStatus : byte
{
    /// <summary>The number of a piece and its bytes follow; for the manifest, 0 and its bytes.</summary>
    Piece = 0,

    /// <summary>The node has a wanted piece, and cannot send it now.</summary>
    Busy = 1,

    /// <summary>The node has none of the wanted pieces, but is getting more.</summary>
    NothingYet = 2,

    /// <summary>The node has none of the wanted pieces, and is not getting any.</summary>
    NotFetching = 3,
}

/// <summary>Asks a member for one piece of the files with an ID (<c>docs/protocol/files.md#messages</c>).</summary>
/// <param name="Insists">No other member has helped for a while, so the origin sends beyond its share.</param>
/// <param name="Wanted">Bit <c>i</c> stands for piece <c>Lane + 8 i</c>. Empty for the manifest.</param>
/// <param name="PartSize">The most bytes of the piece that are wanted; 0 for all.</param>
/// <param name="Start">The bytes of the piece that the requester has.</param>
internal sealed record PieceRequest(
    ByteString Id, bool Insists, int Lane, byte[] Wanted, int PartSize = 0, int Start = 0)
{
    /// <summary>The requests that a node has open for one ID. Each asks for other pieces.</summary>
    public const int LaneCount = 8;

    /// <summary>A new connection carries this much in one round trip.</summary>
    public const int FirstPartSize = 12 * 1024;

    /// <returns>Null if the message is damaged.</returns>
    public static PieceRequest? Read(ReadOnlySpan<byte> body)
    {
        VarintReader reader = new(body);
        ReadOnlySpan<byte> id = reader.Text();
        (bool insists, int lane) = (reader.Number(1) == 1, (int)reader.Number(LaneCount - 1));
        ReadOnlySpan<byte> wanted = reader.Text();
        int partSize = reader.Rest.IsEmpty ? 0 : (int)reader.Number(FileManifest.PieceSize);
        int start = partSize == 0 ? 0 : (int)reader.Number(FileManifest.PieceSize);
        return reader.IsDamaged || id.Length != EventFiles.IdSize || wanted.Length > FileManifest.EncodedSizeMax / 1024
            ? null
            : new(ByteString.Copy(id), insists, lane, wanted.ToArray(), partSize, start);
    }

    /// <param name="mask">Selects a part of the lane: these bits of each byte.</param>
    /// <returns>The bits of the pieces that the set lacks in a lane; empty if it has all.</returns>
    public static byte[] MissingIn(FileSet set, int lane, byte mask = byte.MaxValue)
    {
        int count = (set.Manifest!.PieceCount - lane + LaneCount - 1) / LaneCount;
        byte[] wanted = new byte[(count + 7) / 8];
        for (int index = 0; index < count; index++)
        {
            wanted[index / 8] |= (byte)(set.Has(lane + (index * LaneCount)) ? 0 : mask & (1 << (index % 8)));
        }

        return wanted.AsSpan().ContainsAnyExcept((byte)0) ? wanted : [];
    }

    /// <returns>The bits that name only this piece in its lane.</returns>
    public static byte[] Only(int piece)
    {
        byte[] wanted = new byte[(piece / LaneCount / 8) + 1];
        wanted[^1] = (byte)(1 << (piece / LaneCount % 8));
        return wanted;
    }

    public bool Wants(int piece) => piece % LaneCount == Lane && piece / LaneCount / 8 < Wanted.Length
        && (Wanted[piece / LaneCount / 8] & (1 << (piece / LaneCount % 8))) != 0;

    public void Write(ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.PieceRequest);
        Varint.WriteText(Id.Span, output);
        Varint.Write(Insists ? 1UL : 0, output);
        Varint.Write((ulong)Lane, output);
        Varint.WriteText(Wanted, output);
        if (PartSize > 0)
        {
            Varint.Write((ulong)PartSize, output);
            Varint.Write((ulong)Start, output);
        }
    }
}

/// <summary>The response to a <see cref="PieceRequest"/>.</summary>
/// <param name="Offset">Where the bytes of the piece begin in the message.</param>
internal readonly record struct PieceResponse(PieceStatus Status, int Number = 0, int Offset = 0)
{
    /// <returns>Null if the message is damaged.</returns>
    public static PieceResponse? Read(ReadOnlySpan<byte> message)
    {
        VarintReader reader = new(message);
        bool isResponse = reader.Fixed(1) == (byte)SerfMessageType.PieceResponse;
        PieceResponse response = new(
            (PieceStatus)reader.Number((byte)PieceStatus.NotFetching), (int)reader.Number(int.MaxValue),
            message.Length - reader.Rest.Length);
        return isResponse && !reader.IsDamaged ? response : null;
    }

    /// <summary>Writes all but the bytes of the piece.</summary>
    public void Write(ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.PieceResponse);
        output.WriteByte((byte)Status);
        Varint.Write((ulong)Number, output);
    }
}

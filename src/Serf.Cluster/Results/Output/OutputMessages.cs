using System;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Results.Output;

/// <summary>Asks a node for what its handlers have printed for an event (<c>docs/protocol/run.md#output</c>).</summary>
/// <param name="Token">Echoed in the response. Each offset is asked for with a new one.</param>
/// <param name="IsImmediate">The node responds even if it has no output at the offset.</param>
/// <param name="Node">The member that asks, in a request that was read.</param>
internal sealed record OutputRequest(ulong Token, EventId Id, long Offset, bool IsImmediate, ByteString Node = default)
    : IMemberMessage
{
    private const long SpreadMillisecondsMax = 10_000;

    /// <summary>It only says that the requester will ask for more, and needs no response.</summary>
    public bool IsReminder => Offset == (long)OutputResponse.OffsetMax;

    /// <summary>If the node holds the request, it delays the response by a random part of this time.</summary>
    public TimeSpan Spread { get; init; }

    /// <summary>The member that has forwarded a request that was read; null if it has come directly.</summary>
    public ClusterMember? Relay { get; init; }

    /// <inheritdoc cref="IsReminder"/>
    public static OutputRequest ReminderOf(EventId id) => new(0, id, (long)OutputResponse.OffsetMax, false);

    /// <returns>Null if the message is damaged.</returns>
    public static OutputRequest? Read(ReadOnlySpan<byte> body)
    {
        VarintReader parts = new(body);
        OutputRequest request = new(
            parts.Number(), new EventId(parts.Number(), parts.Number()), (long)parts.Number(OutputResponse.OffsetMax),
            parts.Number(1) == 1, ByteString.Copy(parts.Text()))
        {
            Spread = TimeSpan.FromMilliseconds((long)parts.Number(SpreadMillisecondsMax)),
        };
        return parts.IsDamaged ? null : request;
    }

    public void Write(ReadOnlySpan<byte> from, ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.OutputRequest);
        Varint.Write(Token, output);
        Varint.Write(Id.Time, output);
        Varint.Write(Id.Hash, output);
        Varint.Write((ulong)Offset, output);
        output.WriteByte(IsImmediate ? (byte)1 : (byte)0);
        Varint.WriteText(from, output);
        Varint.Write((ulong)Math.Min((long)Spread.TotalMilliseconds, SpreadMillisecondsMax), output);
    }
}

/// <summary>The response to an <see cref="OutputRequest"/>.</summary>
/// <param name="Node">The member that responds, in a response that was read.</param>
internal sealed record OutputResponse(ulong Token, OutputPiece Piece, ByteString Node = default) : IMemberMessage
{
    /// <summary>Leaves room for sums of offsets and sizes.</summary>
    public const ulong OffsetMax = 1UL << 60;

    /// <summary>A reader must take each piece that it has asked for, even if its client has no room any more.</summary>
    public const int PieceSizeMax = 256 * 1024;

    /// <returns>Null if the message is damaged. Otherwise its bytes are a part of the body.</returns>
    public static OutputResponse? Read(ReadOnlyMemory<byte> body)
    {
        VarintReader parts = new(body.Span);
        ulong token = parts.Number();
        ByteString node = ByteString.Copy(parts.Text());
        long offset = (long)parts.Number(OffsetMax);
        long size = (long)parts.Number(OffsetMax);
        ulong series = parts.Number();
        long start = (long)parts.Number((ulong)size);
        OutputPiece piece = new(offset, body[^parts.Rest.Length..], size) { Series = series, SeriesStart = start };
        return parts.IsDamaged || parts.Rest.Length > Math.Min(size - offset, PieceSizeMax)
            ? null
            : new(token, piece, node);
    }

    public void Write(ReadOnlySpan<byte> from, ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.OutputResponse);
        Varint.Write(Token, output);
        Varint.WriteText(from, output);
        Varint.Write((ulong)Piece.Offset, output);
        Varint.Write((ulong)Piece.Size, output);
        Varint.Write(Piece.Series, output);
        Varint.Write((ulong)Piece.SeriesStart, output);
        output.Write(Piece.Bytes.Span);
    }
}

using System;
using Serf.Primitives;

namespace Serf.Wire.Messages;

/// <summary>User messages on their way down a tree (<c>docs/protocol/tree.md#messages</c>).</summary>
internal ref struct TreeBatch
{
    /// <summary>The most bytes before the messages.</summary>
    public const int HeadSizeMax = 1 + 4 + 4 + 5 + 5 + 3 + 3;

    public const int RangeMax = (1 << 21) - 1;
    public const int PatienceMax = 60_000;

    /// <summary>A random number for one sender and one list of members.</summary>
    public uint Session { get; set; }

    /// <summary>The sum over that list.</summary>
    public uint MemberSum { get; set; }

    /// <summary>Counts the session's batches from 0. One without messages uses up no number.</summary>
    public uint Number { get; set; }

    /// <summary>All members have the batches before this number.</summary>
    public uint Stable { get; set; }

    /// <summary>The receiver passes the batch to this many members after itself.</summary>
    public int Range { get; set; }

    /// <summary>Milliseconds of silence after which the receiver gossips what is not stable; 0 for never.</summary>
    public int Patience { get; set; }

    /// <summary>Each is prefixed with its length.</summary>
    public ReadOnlySpan<byte> Messages { get; set; }

    /// <param name="body">Without the type.</param>
    public static bool TryRead(ReadOnlySpan<byte> body, out TreeBatch batch)
    {
        VarintReader parts = new(body);
        batch = new() { Session = (uint)parts.Fixed(4), MemberSum = (uint)parts.Fixed(4) };
        batch.Number = (uint)parts.Number(uint.MaxValue - 1);
        batch.Stable = batch.Number - (uint)parts.Number(batch.Number);
        batch.Range = (int)parts.Number(RangeMax);
        batch.Patience = (int)parts.Number(PatienceMax);
        batch.Messages = parts.Rest;
        while (!parts.Rest.IsEmpty)
        {
            _ = parts.Text();
        }

        return !parts.IsDamaged;
    }

    public readonly void Write(ByteBuffer output)
    {
        output.WriteByte((byte)MessageType.TreeBatch);
        Varint.WriteFixed(Session, 4, output);
        Varint.WriteFixed(MemberSum, 4, output);
        Varint.Write(Number, output);
        Varint.Write(Number - Stable, output);
        Varint.Write((ulong)Range, output);
        Varint.Write((ulong)Patience, output);
        output.Write(Messages);
    }
}

/// <summary>A member and its range have all batches of a session before a number.</summary>
/// <param name="Member">The low half of the member's position in the ring.</param>
/// <param name="IsBroken">One of them has missed a batch, or has another list of members.</param>
internal readonly record struct TreeAck(uint Session, uint Member, uint Next, bool IsBroken)
{
    /// <inheritdoc cref="TreeBatch.TryRead"/>
    public static bool TryRead(ReadOnlySpan<byte> body, out TreeAck ack)
    {
        VarintReader parts = new(body);
        ack = new((uint)parts.Fixed(4), (uint)parts.Fixed(4), (uint)parts.Number(uint.MaxValue), parts.Number(1) == 1);
        return !parts.IsDamaged;
    }

    public void Write(ByteBuffer output)
    {
        output.WriteByte((byte)MessageType.TreeAck);
        Varint.WriteFixed(Session, 4, output);
        Varint.WriteFixed(Member, 4, output);
        Varint.Write(Next, output);
        Varint.Write(IsBroken ? 1UL : 0, output);
    }
}

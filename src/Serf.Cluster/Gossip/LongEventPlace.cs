using System;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Gossip;

/// <summary>
/// Where the receiver of a long event is in that event's tree
/// (<c>docs/protocol/events.md#the-tree-of-a-long-event</c>).
/// </summary>
/// <param name="Token">Identifies the event in receipts. Equal events of two senders have the same ID.</param>
/// <param name="MemberSum">Equal on two nodes that compute the same tree.</param>
/// <param name="Position">The distance from the sender in the ring of members.</param>
internal readonly record struct LongEventPlace(ulong Token, uint MemberSum, int Position)
{
    /// <summary>False for an event that has not come down a tree.</summary>
    public bool IsKnown => Position > 0;

    /// <param name="userEvent">The whole message, with its type.</param>
    public static bool TryRead(ReadOnlySpan<byte> body, out LongEventPlace place, out ReadOnlySpan<byte> userEvent)
    {
        VarintReader fields = new(body);
        place = new(fields.Fixed(sizeof(ulong)), (uint)fields.Fixed(sizeof(uint)), (int)fields.Number(int.MaxValue));
        userEvent = fields.Rest;
        return place.IsKnown && userEvent is [(byte)SerfMessageType.UserEvent, ..];
    }

    /// <summary>Writes the message that carries the event to this place.</summary>
    public void Write(ReadOnlySpan<byte> userEvent, ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.TreeEvent);
        Varint.WriteFixed(Token, sizeof(ulong), output);
        Varint.WriteFixed(MemberSum, sizeof(uint), output);
        Varint.Write((ulong)Position, output);
        output.Write(userEvent);
    }
}

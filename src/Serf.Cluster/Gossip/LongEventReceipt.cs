using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Gossip;

/// <summary>
/// From a child, it says that all members below that child have these long events. From the parent, it says that all
/// members have them.
/// </summary>
/// <param name="From">The hash of the sender's name, which may be too long to share a packet with the tokens.</param>
/// <param name="Tokens">See <see cref="LongEventPlace.Token"/>.</param>
internal sealed record LongEventReceipt(uint From, List<ulong> Tokens)
{
    /// <summary>So many fit into a packet.</summary>
    public const int TokenCountMax = 128;

    /// <returns>Null if the message is damaged.</returns>
    public static LongEventReceipt? Read(ReadOnlySpan<byte> body)
    {
        VarintReader fields = new(body);
        uint from = (uint)fields.Fixed(sizeof(uint));
        List<ulong> tokens = fields.Items(static (ref VarintReader item) => item.Fixed(sizeof(ulong)), TokenCountMax);
        return fields.IsDamaged || !fields.Rest.IsEmpty ? null : new LongEventReceipt(from, tokens);
    }

    public void Write(ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.TreeReceipt);
        Varint.WriteFixed(From, sizeof(uint), output);
        foreach (ulong token in Tokens)
        {
            Varint.WriteFixed(token, sizeof(ulong), output);
        }
    }
}

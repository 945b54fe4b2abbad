using System;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Results;

/// <summary>
/// A message about results or output that passes through a third member, the relay
/// (<c>docs/protocol/results.md#indirect-requests</c>).
/// </summary>
internal readonly ref struct IndirectMessage
{
    // The type, the flag, and the length of the name.
    private const int HeaderSize = 4;

    /// <summary>The relay has sent it, so it is not forwarded again.</summary>
    public bool IsForwarded { get; init; }

    /// <summary>The recipient on the way to the relay, and the relay on the way to the recipient.</summary>
    public ReadOnlySpan<byte> Node { get; init; }

    /// <summary>The whole message for the recipient, with its type.</summary>
    public ReadOnlySpan<byte> Inner { get; init; }

    /// <summary>The most bytes that the relay adds to a message, on either link.</summary>
    public static int OverheadOf(ClusterMember to, ClusterMember? relay) =>
        relay is null ? 0 : HeaderSize + Math.Max(to.Name.Length, relay.Name.Length);

    /// <returns>The message for the relay.</returns>
    public static IMemberMessage For(ClusterMember to, IMemberMessage inner) => new Outgoing(to.Name, inner);

    /// <returns>False also for any other inner type, because a relay must not become an open forwarder.</returns>
    public static bool TryRead(ReadOnlySpan<byte> body, out IndirectMessage message)
    {
        VarintReader parts = new(body);
        message = new() { IsForwarded = parts.Number(1) == 1, Node = parts.Text(), Inner = parts.Rest };
        return !parts.IsDamaged && message.Inner is [byte type, ..]
            && (SerfMessageType)type is SerfMessageType.ResultRequest or SerfMessageType.ResultResponse
                or SerfMessageType.OutputRequest or SerfMessageType.OutputResponse;
    }

    public void Write(ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.Indirect);
        output.WriteByte(IsForwarded ? (byte)1 : (byte)0);
        Varint.WriteText(Node, output);
        output.Write(Inner);
    }

    private sealed class Outgoing(ByteString to, IMemberMessage inner) : IMemberMessage
    {
        public void Write(ReadOnlySpan<byte> from, ByteBuffer output)
        {
            new IndirectMessage { Node = to.Span }.Write(output);
            inner.Write(from, output);
        }
    }
}

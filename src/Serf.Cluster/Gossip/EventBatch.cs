using System;
using Serf.Primitives;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Cluster.Gossip;

/// <summary>
/// Long user events in one call (<c>docs/protocol/events.md#long-events</c>). The content is their messages, each
/// after its length.
/// </summary>
internal static class EventBatch
{
    /// <summary>The response, which confirms a batch.</summary>
    public static ReadOnlySpan<byte> Empty => [(byte)SerfMessageType.EventBatch, 0];

    public static void Write(ReadOnlySpan<byte> content, ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.EventBatch);
        Varint.Write((ulong)content.Length, output);
        Lz4Block.Pack(content, output);
    }

    /// <returns>False if the batch is damaged, or has anything but user events.</returns>
    public static bool TryUnpack(ReadOnlySpan<byte> body, ByteBuffer content)
    {
        VarintReader parts = new(body);
        int size = (int)parts.Number(2 * CallHeader.PieceSizeMax);
        if (parts.IsDamaged || (size > 0 && !Lz4Block.TryUnpack(parts.Rest, size, content)))
        {
            return false;
        }

        for (parts = new(content.Written); !parts.Rest.IsEmpty;)
        {
            if (!IsEvent(parts.Text()) || parts.IsDamaged)
            {
                return false;
            }
        }

        return true;
    }

    private static bool IsEvent(ReadOnlySpan<byte> message)
    {
        if (message is [(byte)SerfMessageType.TreeEvent, ..])
        {
            return LongEventPlace.TryRead(message[1..], out _, out _);
        }

        return message is [(byte)SerfMessageType.UserEvent, ..];
    }
}

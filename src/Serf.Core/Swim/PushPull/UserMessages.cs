using System;
using Serf.Primitives;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Swim.PushPull;

/// <summary>Sends messages of the layer above to one node each, in a packet or over a stream.</summary>
internal sealed class UserMessages(SwimContext node, OutgoingPacket packet, StreamTable streams) : IStreamHandler
{
    /// <returns>
    /// False if the system refused the packet, or if the message does not fit into a packet.
    /// </returns>
    public bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> message, bool hasChecksum, bool compresses)
    {
        if (message.Length >= ushort.MaxValue)
        {
            return false;
        }

        packet.BeginAt(target, hasChecksum);
        packet.AddUserMessage(message);
        return packet.Send(compresses);
    }

    /// <returns><see cref="StreamId.None"/> if peers would refuse the message, or too many streams are
    /// open.</returns>
    public StreamId SendStream(
        in NodeAddress target, ReadOnlySpan<byte> message, Instant now, Action<PeerOutcome> onCompleted,
        bool isPacked)
    {
        if (message.Length > Limits.StreamSizeMax || !streams.CanDial)
        {
            return StreamId.None;
        }

        SwimStream stream = new(StreamKind.UserMessage, target, node.Options)
        {
            Message = message.ToArray(), OnCompleted = onCompleted, IsPacked = isPacked,
        };
        return streams.Dial(stream, now + node.Options.TcpTimeout);
    }

    void IStreamHandler.Connected(SwimStream stream, Instant now)
    {
        // No answer comes back. The message is considered sent when the host has its bytes, and the host
        // limits the time for writing them.
        using ByteBuffer output = new();
        GossipStreamWriter writer = streams.BeginMessage(stream, output, stream.Message.Length, stream.IsPacked);
        writer.Write([(byte)MessageType.User]);
        writer.Write(node.Encode(new UserStreamHeader { MessageSize = stream.Message.Length }));
        writer.Write(stream.Message);
        streams.EndMessage(stream, output);
        streams.Close(stream, null, now);
    }

    void IStreamHandler.Ended(SwimStream stream, string? error, Instant now) =>
        stream.OnCompleted!(new PeerOutcome(error));
}

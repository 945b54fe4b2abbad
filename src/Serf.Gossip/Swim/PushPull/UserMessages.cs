using System;
using Serf.Primitives;
using Serf.Wire.Codec;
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

    /// <returns>The user message that a stream has brought; empty if it is damaged.</returns>
    public static ReadOnlySpan<byte> Read(SwimStream stream)
    {
        MsgpackReader reader = new(stream.Reader.Body);
        return stream.Reader.Type == MessageType.User
            && WireCodec.Read(ref reader, out UserStreamHeader header) == ReadStatus.Ok && header.MessageSize > 0
            ? reader.Remaining
            : default;
    }

    public void Write(SwimStream stream, ReadOnlySpan<byte> message, bool isPacked)
    {
        using ByteBuffer output = new();
        WriteBody(message, streams.BeginMessage(stream, output, message.Length, isPacked));
        streams.EndMessage(stream, output);
    }

    /// <summary>The bytes of a connection that carries only this message.</summary>
    public byte[] EncodeStream(ReadOnlySpan<byte> message)
    {
        using ByteBuffer output = new();
        GossipStreamWriter writer = streams.BeginMessage(new(StreamKind.UserMessage, default, node.Options), output);
        WriteBody(message, writer);
        writer.End();
        return output.Written.ToArray();
    }

    private void WriteBody(ReadOnlySpan<byte> message, GossipStreamWriter writer)
    {
        writer.Write([(byte)MessageType.User]);
        writer.Write(node.Encode(new UserStreamHeader { MessageSize = message.Length }));
        writer.Write(message);
    }

    void IStreamHandler.Connected(SwimStream stream, Instant now)
    {
        // The message is considered sent when the host has its bytes, and the host limits the time for writing them.
        Write(stream, stream.Message, stream.IsPacked);
        streams.Close(stream, null, now);
    }

    void IStreamHandler.Ended(SwimStream stream, string? error, Instant now) =>
        stream.OnCompleted!(new PeerOutcome(error));
}

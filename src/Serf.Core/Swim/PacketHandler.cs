using System;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Swim;

/// <summary>Reads packets and dispatches each message to the responsible part.</summary>
internal sealed class PacketHandler(
    SwimContext node,
    PacketReader reader,
    AliveClaims alive,
    Accusations accusations,
    PingAnswers answers,
    PingCalls pings,
    Relays relays,
    Probes probes)
    : IPacketSink
{
    private bool _hasUserMessages;

    public void Receive(in NodeAddress source, ReadOnlySpan<byte> packet, Instant now)
    {
        node.Metrics.Add(Metric.PacketReceived, packet.Length);
        node.Packet.Begin(source);
        _hasUserMessages = false;
        reader.Read(packet, this, source.GetHashCode());
        if (_hasUserMessages)
        {
            node.Observer.UserMessagesEnded(now);
        }

        node.Packet.End();
    }

    void IPacketSink.Accept(MessageType type, ReadOnlySpan<byte> body)
    {
        ReadStatus status = Handle(type, body, node.Now);
        if (status != ReadStatus.Ok)
        {
            string reason = status == ReadStatus.NeedMore ? "EOF" : status.ToString();
            node.Refusals.Write(
                node.Now,
                LogLevel.Err,
                $"memberlist: Failed to decode {NameOf(type)}: {reason} from={node.Packet.Source}");
        }
    }

    void IPacketSink.Refuse(PacketFault fault, int detail, ReadOnlySpan<byte> part)
    {
        if (!node.Refusals.Allows(node.Now))
        {
            return;
        }

        (LogLevel level, string text) = fault switch
        {
            PacketFault.Empty => (LogLevel.Err, "missing message type byte"),
            PacketFault.LabelMalformed => (LogLevel.Err, "failed to remove label header"),
            PacketFault.LabelMismatch => (LogLevel.Err, "discarding packet with unacceptable label"),
            PacketFault.SealBroken => (
                LogLevel.Err, $"Decrypt packet failed: {Encryption.Describe((SealFault)detail)}"),
            PacketFault.CrcMismatch => (LogLevel.Warn, "Got invalid checksum for UDP packet"),
            PacketFault.UnknownType => (LogLevel.Err, $"msg type ({detail}) not supported"),
            PacketFault.CompressMalformed => (LogLevel.Err, "Failed to decompress payload"),
            PacketFault.CompoundMalformed => (LogLevel.Err, "Failed to decode compound request"),
            PacketFault.CompoundTruncated => (
                LogLevel.Warn, $"Compound request had {detail} truncated messages"),
            PacketFault.TooDeep => (LogLevel.Err, "packet is nested too deeply"),
            _ => (LogLevel.Err, "packet expands beyond the limit"),
        };
        node.Refusals.Write(level, $"memberlist: {text} from={node.Packet.Source}");
    }

    private static string NameOf(MessageType type) => type switch
    {
        MessageType.Ping => "ping request",
        MessageType.IndirectPing => "indirect ping request",
        MessageType.Ack => "ack response",
        MessageType.Nack => "nack response",
        MessageType.Suspect => "suspect message",
        MessageType.Alive => "alive message",
        _ => "dead message",
    };

    /// <returns>An error if the message cannot be read.</returns>
    private ReadStatus Handle(MessageType type, ReadOnlySpan<byte> body, Instant now)
    {
        ReadStatus status = ReadStatus.Ok;
        switch (type)
        {
            case MessageType.Ping when IsOk(status = WireCodec.TryRead(body, out Ping ping)):
                answers.Hear(ping, now);
                break;
            case MessageType.IndirectPing when IsOk(status = WireCodec.TryRead(body, out IndirectPing ask)):
                status = relays.Hear(ask, now);
                break;
            case MessageType.Ack when IsOk(status = WireCodec.TryRead(body, out Ack ack)):
                if (!probes.Hear(ack, now) && !pings.HearAck(ack.SequenceNumber, now))
                {
                    relays.HearAck(ack.SequenceNumber);
                }

                break;
            case MessageType.Nack when IsOk(status = WireCodec.TryRead(body, out Nack nack)):
                probes.Hear(nack, now);
                break;
            case MessageType.Suspect when IsOk(status = WireCodec.TryRead(body, out Suspect suspect)):
                accusations.Hear(suspect, now);
                break;
            case MessageType.Alive when IsOk(status = WireCodec.TryRead(body, out Alive claim)):
                alive.Hear(claim, now);
                break;
            case MessageType.Dead when IsOk(status = WireCodec.TryRead(body, out Dead dead)):
                accusations.Hear(dead, now);
                break;
            case MessageType.User:
                _hasUserMessages = true;
                node.Observer.UserMessage(body, now);
                break;
        }

        return status;
    }

    private static bool IsOk(ReadStatus status) => status == ReadStatus.Ok;
}

using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.FailureDetection;
using Serf.Swim.Gossip.Tree;
using Serf.Swim.Membership;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Swim;

/// <summary>Reads packets and dispatches each message to the responsible part.</summary>
internal sealed class PacketHandler(
    SwimContext node,
    PacketReader reader,
    AliveClaimHandler alive,
    FailureClaimHandler failureClaims,
    PingResponder responses,
    PingRequests pings,
    IndirectPingHandler indirectPings,
    Prober probes)
    : IPacketSink
{
    private bool _hasUserMessages;

    /// <summary>Null if the layer above has none.</summary>
    public BroadcastTree? Tree { get; set; }

    public void Receive(in NodeAddress source, ReadOnlySpan<byte> packet, Instant now)
    {
        node.Metrics.Add(Metric.PacketReceived, packet.Length);
        node.Packet.Begin(source);
        reader.Read(packet, this, source.GetHashCode());
        EndUserMessages(now);
        node.Packet.End();
    }

    void IPacketSink.Accept(MessageType type, ReadOnlySpan<byte> body)
    {
        ReadStatus status = Handle(type, body, node.Now);
        if (status != ReadStatus.Ok)
        {
            string reason = status == ReadStatus.NeedMore ? "EOF" : status.ToString();
            node.ThrottledLog.Write(
                node.Now,
                LogLevel.Err,
                $"memberlist: Failed to decode {NameOf(type)}: {reason} from={node.Packet.Source}");
        }
    }

    void IPacketSink.Reject(PacketError error, int detail, ReadOnlySpan<byte> part)
    {
        if (!node.ThrottledLog.Allows(node.Now))
        {
            return;
        }

        (LogLevel level, string text) = error switch
        {
            PacketError.Empty => (LogLevel.Err, "missing message type byte"),
            PacketError.LabelMalformed => (LogLevel.Err, "failed to remove label header"),
            PacketError.LabelMismatch => (LogLevel.Err, "discarding packet with unacceptable label"),
            PacketError.EncryptionBroken => (
                LogLevel.Err, $"Decrypt packet failed: {Encryption.Describe((DecryptError)detail)}"),
            PacketError.CrcMismatch => (LogLevel.Warn, "Got invalid checksum for UDP packet"),
            PacketError.UnknownType => (LogLevel.Err, $"msg type ({detail}) not supported"),
            PacketError.CompressMalformed => (LogLevel.Err, "Failed to decompress payload"),
            PacketError.CompoundMalformed => (LogLevel.Err, "Failed to decode compound request"),
            PacketError.CompoundTruncated => (
                LogLevel.Warn, $"Compound request had {detail} truncated messages"),
            PacketError.TooDeep => (LogLevel.Err, "packet is nested too deeply"),
            _ => (LogLevel.Err, "packet expands beyond the limit"),
        };
        node.ThrottledLog.Write(level, $"memberlist: {text} from={node.Packet.Source}");
    }

    private static string NameOf(MessageType type) => type switch
    {
        MessageType.Ping => "ping request",
        MessageType.IndirectPing => "indirect ping request",
        MessageType.Ack => "ack response",
        MessageType.Nack => "nack response",
        MessageType.Suspect => "suspect message",
        MessageType.Alive => "alive message",
        MessageType.TreeBatch or MessageType.TreeAck => "tree message",
        _ => "dead message",
    };

    /// <returns>An error if the message cannot be read.</returns>
    private ReadStatus Handle(MessageType type, ReadOnlySpan<byte> body, Instant now)
    {
        ReadStatus status = ReadStatus.Ok;
        switch (type)
        {
            case MessageType.Ping when IsOk(status = WireCodec.Read(body, out Ping ping)):
                responses.HandlePing(ping, now);
                break;
            case MessageType.IndirectPing when IsOk(status = WireCodec.Read(body, out IndirectPing ask)):
                status = indirectPings.HandleIndirectPing(ask, now);
                break;
            case MessageType.Ack when IsOk(status = WireCodec.Read(body, out Ack ack)):
                node.Requests.RecordAck(node.Packet.Source, ack.SequenceNumber, now);
                if (!probes.HandleAck(ack, now) && !pings.HandleAck(ack, now))
                {
                    indirectPings.HandleAck(ack.SequenceNumber);
                }

                break;
            case MessageType.Nack when IsOk(status = WireCodec.Read(body, out Nack nack)):
                probes.HandleNack(nack, now);
                break;
            case MessageType.Suspect when IsOk(status = WireCodec.Read(body, out Suspect suspect)):
                failureClaims.HandleSuspect(suspect, now);
                break;
            case MessageType.Alive when IsOk(status = WireCodec.Read(body, out Alive claim)):
                alive.HandleAlive(claim, now);
                break;
            case MessageType.Dead when IsOk(status = WireCodec.Read(body, out Dead dead)):
                failureClaims.HandleDead(dead, now);
                break;
            case MessageType.TreeBatch or MessageType.TreeAck:
                EndUserMessages(now);
                status = Tree?.Handle(type, body, now) == false ? ReadStatus.Mismatch : status;
                break;
            case MessageType.User:
                _hasUserMessages = true;
                node.Observer.UserMessage(body, now);
                break;
        }

        return status;
    }

    private void EndUserMessages(Instant now)
    {
        if (_hasUserMessages)
        {
            _hasUserMessages = false;
            node.Observer.UserMessagesEnded(now);
        }
    }

    private static bool IsOk(ReadStatus status) => status == ReadStatus.Ok;
}

using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.IO.Hashing;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cli.Decode;

/// <summary>
/// Decodes packets and streams with the same readers as a node, and records their layers. It is more lenient
/// than a node: it accepts any label unless one is required, and it reads both encrypted and unencrypted
/// packets.
/// </summary>
/// <param name="label">The required label; null to accept any label, or none.</param>
/// <param name="keys">Must accept unencrypted input.</param>
internal sealed class Dissector(byte[]? label, Encryption keys) : IPacketSink
{
    // A reader in transition mode that has no label accepts every label.
    private readonly PacketReader _packets = new([], keys) { LabelTransition = true };
    private LineReading _reading = new(0);

    public LineReading ReadPacket(ReadOnlySpan<byte> packet)
    {
        _reading = new LineReading(packet.Length);
        if (TryTakeLabel(packet, mayLack: false, out _, out _))
        {
            _packets.Read(packet, this);
        }

        return _reading;
    }

    /// <summary>
    /// Reads one direction of a gossip stream: the request or the reply. A reply has no label header, but its
    /// encryption still authenticates the label.
    /// </summary>
    public LineReading ReadStream(ReadOnlySpan<byte> stream)
    {
        _reading = new LineReading(stream.Length);
        if (!TryTakeLabel(stream, mayLack: true, out ReadOnlySpan<byte> known, out ReadOnlySpan<byte> rest))
        {
            return _reading;
        }

        using GossipStreamReader reader = new(known, expectLabel: false, keys);
        if (reader.Receive(rest) == ReadStatus.NeedMore)
        {
            reader.ReceiveEnd();
        }

        if (!rest.IsEmpty && rest[0] == (byte)MessageType.Encrypt)
        {
            Enter(MessageType.Encrypt);
        }

        if (reader.IsExpanded || reader.Type == MessageType.Compress)
        {
            Enter(MessageType.Compress);
        }

        if (reader.Fault != StreamFault.None)
        {
            _reading.Fail(Reason(reader));
            return _reading;
        }

        ReadOnlySpan<byte> body = reader.Body;
        if (reader.Type is MessageType.User or MessageType.Digest or MessageType.Difference)
        {
            MsgpackReader head = new(body);
            WireCodec.TryRead(ref head, out UserStreamHeader _);
            body = head.Remaining;
        }

        // The members of a push/pull are shown even if its user state cannot be read.
        Add(MessageReadings.Read(reader.Type, body), reader.Type == MessageType.PushPull);
        return _reading;
    }

    public void Enter(MessageType layer) => _reading.Layers.Add(layer switch
    {
        MessageType.HasLabel => "label",
        MessageType.Encrypt => "encryption",
        MessageType.HasCrc => "crc",
        MessageType.Compress => "compression",
        _ => "compound",
    });

    void IPacketSink.Accept(MessageType type, ReadOnlySpan<byte> body)
    {
        ReadingObject message = MessageReadings.Read(type, body);
        if (_reading.Layers is [] or ["label"] && LooksSealed(message, body))
        {
            string reason = keys.IsOn ? Encryption.Describe(SealFault.NoKeyFits) : "there is no key to try";
            _reading.Fail("encrypted, or damaged: " + reason);
            return;
        }

        message.Refused = message.Error is null ? null : [(byte)type, .. body];
        Add(message, hasContent: false);
    }

    void IPacketSink.Refuse(PacketFault fault, int detail, ReadOnlySpan<byte> part)
    {
        bool isTooMany = fault == PacketFault.TooLarge && part[0] == (byte)MessageType.Compound;
        string error = isTooMany
            ? $"more than {Limits.PacketPartCountMax} messages"
            : Reason(fault, detail, part);
        if (isTooMany || fault is PacketFault.CrcMismatch or PacketFault.CompoundTruncated)
        {
            _reading.Fail(error);
            return;
        }

        string? name = fault == PacketFault.UnknownType ? MessageReadings.NameOf((MessageType)detail) : null;
        Add(new ReadingObject(name, []) { Error = error, Refused = part.ToArray() }, hasContent: false);
    }

    private static string Reason(PacketFault fault, int detail, ReadOnlySpan<byte> part) => fault switch
    {
        PacketFault.Empty => "empty message",
        PacketFault.CrcMismatch =>
            $"crc: {BinaryPrimitives.ReadUInt32BigEndian(part[1..]):x8} is told, "
            + $"{Crc32.HashToUInt32(part[(1 + sizeof(uint))..]):x8} is found",
        PacketFault.CompoundMalformed => "compound: cut short",
        PacketFault.CompoundTruncated => $"compound: {detail} messages are cut off",
        PacketFault.CompressMalformed when detail == (int)ReadStatus.Ok => "compression: unknown algorithm",
        PacketFault.CompressMalformed => "compression: " + MessageReadings.Reason((ReadStatus)detail),
        PacketFault.TooLarge => "compression: " + MessageReadings.Reason(ReadStatus.TooLarge),
        PacketFault.TooDeep => $"nested more than {Limits.PacketDepthMax} deep",
        _ => MessageReadings.NameOf((MessageType)detail) is null
            ? $"no message has type {detail}"
            : "no packet carries this message",
    };

    private static string Reason(GossipStreamReader reader)
    {
        if (reader.IsCutInside && !reader.IsExpanded)
        {
            return "cut short";
        }

        bool isSealed = reader.Type == MessageType.Encrypt;
        string reason = reader.Fault switch
        {
            StreamFault.Truncated => "cut short",
            StreamFault.Encrypted => "there is no key to try",
            StreamFault.SealBroken => reader.ErrReply!,
            StreamFault.CompressMalformed => "compression: " + reader.ErrReply,
            StreamFault.UnknownType when isSealed && !reader.IsExpanded => "encrypted twice",
            StreamFault.UnknownType => "no stream begins with this message type",
            StreamFault.TooLarge => MessageReadings.Reason(ReadStatus.TooLarge)!,
            _ => MessageReadings.Reason(ReadStatus.Mismatch)!,
        };

        // The message name, if the reader reached the type byte.
        string? name = reader.Fault is StreamFault.BodyMalformed or StreamFault.TooLarge
            ? MessageReadings.NameOf(reader.Type)
            : null;
        name = isSealed && reader.Fault != StreamFault.UnknownType ? "encryption" : name;
        return name is null ? reason : name + ": " + reason;
    }

    /// <summary>
    /// An encrypted packet starts with a version byte, 0 or 1. These are also the types of ping and indirect
    /// ping. A packet is treated as encrypted if it is long enough and does not parse as either message.
    /// </summary>
    private static bool LooksSealed(ReadingObject message, ReadOnlySpan<byte> body)
    {
        if (message.Name is not ("ping" or "indirectPing") || 1 + body.Length < Encryption.OverheadOf(1))
        {
            return false;
        }

        if (message.Error is not null)
        {
            return true;
        }

        // A nonce can look like the start of a ping by chance. A false ping almost never has content or ends
        // exactly at the end of the packet. Peers encode all messages as maps.
        List<Reading> fields = ((ReadingObject)message.Fields[0].Value!).Fields;
        bool isEmpty = fields.Exists(field => field is { Key: "SeqNo", Value: 0ul })
            && fields.Exists(field => field is { Key: "Node", Value: ByteString { IsEmpty: true } });
        MsgpackReader map = new(body);
        ReadStatus status = map.TryReadMapHeader(Limits.MsgpackFieldCountMax, out int count);
        bool isMap = status == ReadStatus.Ok && count > 0;
        MsgpackReader whole = new(body);
        bool isWhole = whole.TrySkip(Limits.MsgpackDepthMax) == ReadStatus.Ok && whole.Remaining.IsEmpty;
        return (isEmpty || !isMap) && !isWhole;
    }

    private void Add(ReadingObject message, bool hasContent)
    {
        _reading.Messages.Add(message);
        _reading.HasContent |= hasContent || message.Error is null;
        if (message.Error is { } error)
        {
            _reading.Fail(message.Name is null ? error : message.Name + ": " + error);
        }
    }

    /// <param name="source">A packet or a whole stream.</param>
    /// <param name="mayLack">Whether to assume the required label when the header is missing.</param>
    /// <param name="found">The label that the encryption authenticates.</param>
    /// <param name="rest">The bytes after the header.</param>
    private bool TryTakeLabel(
        ReadOnlySpan<byte> source, bool mayLack, out ReadOnlySpan<byte> found, out ReadOnlySpan<byte> rest)
    {
        ReadStatus status = Label.TryStrip(source, out found, out rest);
        if (source.IsEmpty || status != ReadStatus.Ok)
        {
            _reading.Fail(source.IsEmpty ? "empty"
                : status == ReadStatus.NeedMore ? "label header: cut short" : "label header: no label");
            return false;
        }

        if (!found.IsEmpty)
        {
            Enter(MessageType.HasLabel);
            _reading.Label = found.ToArray();
        }

        if (label is null || found.SequenceEqual(label))
        {
            return true;
        }

        if (found.IsEmpty && mayLack)
        {
            found = label;
            return true;
        }

        _reading.Fail(found.IsEmpty
            ? "there is no label; wanted is " + GoText.Quote(label)
            : "the label is " + GoText.Quote(found) + "; wanted is " + GoText.Quote(label));
        return false;
    }
}

using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.IO.Hashing;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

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
    private DecodedLine _decoded = new(0);

    public DecodedLine ReadPacket(ReadOnlySpan<byte> packet)
    {
        _decoded = new DecodedLine(packet.Length);
        if (TryTakeLabel(packet, mayLack: false, out _, out _))
        {
            _packets.Read(packet, this);
        }

        return _decoded;
    }

    /// <summary>
    /// Reads one direction of a gossip stream: the request or the reply. A reply has no label header, but its
    /// encryption still authenticates the label.
    /// </summary>
    public DecodedLine ReadStream(ReadOnlySpan<byte> stream)
    {
        _decoded = new DecodedLine(stream.Length);
        if (!TryTakeLabel(stream, mayLack: true, out ReadOnlySpan<byte> known, out ReadOnlySpan<byte> rest))
        {
            return _decoded;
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

        if (reader.Error != StreamError.None)
        {
            _decoded.Fail(Reason(reader));
            return _decoded;
        }

        ReadOnlySpan<byte> body = reader.Body;
        if (reader.Type is MessageType.User or MessageType.Digest or MessageType.Difference)
        {
            MsgpackReader head = new(body);
            WireCodec.Read(ref head, out UserStreamHeader _);
            body = head.Remaining;
        }

        // The members of a push/pull are shown even if its user state cannot be read.
        Add(MessageDecoder.Read(reader.Type, body), reader.Type == MessageType.PushPull);
        return _decoded;
    }

    public void Enter(MessageType layer) => _decoded.Layers.Add(layer switch
    {
        MessageType.HasLabel => "label",
        MessageType.Encrypt => "encryption",
        MessageType.HasCrc => "crc",
        MessageType.Compress => "compression",
        _ => "compound",
    });

    void IPacketSink.Accept(MessageType type, ReadOnlySpan<byte> body)
    {
        DecodedObject message = MessageDecoder.Read(type, body);
        if (_decoded.Layers is [] or ["label"] && LooksEncrypted(message, body))
        {
            string reason = keys.IsOn ? Encryption.Describe(DecryptError.NoKeyFits) : "there is no key to try";
            _decoded.Fail("encrypted, or damaged: " + reason);
            return;
        }

        message.Rejected = message.Error is null ? null : [(byte)type, .. body];
        Add(message, hasContent: false);
        if (type == MessageType.TreeBatch && TreeBatch.TryRead(body, out TreeBatch batch))
        {
            for (VarintReader messages = new(batch.Messages); !messages.Rest.IsEmpty;)
            {
                Add(MessageDecoder.Read(MessageType.User, messages.Text()), hasContent: false);
            }
        }
    }

    void IPacketSink.Reject(PacketError failure, int detail, ReadOnlySpan<byte> part)
    {
        bool isTooMany = failure == PacketError.TooLarge && part[0] == (byte)MessageType.Compound;
        string error = isTooMany
            ? $"more than {Limits.PacketPartCountMax} messages"
            : Reason(failure, detail, part);
        if (isTooMany || failure is PacketError.CrcMismatch or PacketError.CompoundTruncated)
        {
            _decoded.Fail(error);
            return;
        }

        string? name = failure == PacketError.UnknownType ? MessageDecoder.NameOf((MessageType)detail) : null;
        Add(new DecodedObject(name, []) { Error = error, Rejected = part.ToArray() }, hasContent: false);
    }

    private static string Reason(PacketError error, int detail, ReadOnlySpan<byte> part) => error switch
    {
        PacketError.Empty => "empty message",
        PacketError.CrcMismatch =>
            $"crc: {BinaryPrimitives.ReadUInt32BigEndian(part[1..]):x8} is told, "
            + $"{Crc32.HashToUInt32(part[(1 + sizeof(uint))..]):x8} is found",
        PacketError.CompoundMalformed => "compound: cut short",
        PacketError.CompoundTruncated => $"compound: {detail} messages are cut off",
        PacketError.CompressMalformed when detail == (int)ReadStatus.Ok => "compression: unknown algorithm",
        PacketError.CompressMalformed => "compression: " + MessageDecoder.Reason((ReadStatus)detail),
        PacketError.TooLarge => "compression: " + MessageDecoder.Reason(ReadStatus.TooLarge),
        PacketError.TooDeep => $"nested more than {Limits.PacketDepthMax} deep",
        _ => MessageDecoder.NameOf((MessageType)detail) is null
            ? $"no message has type {detail}"
            : "no packet carries this message",
    };

    private static string Reason(GossipStreamReader reader)
    {
        if (reader.IsCutInside && !reader.IsExpanded)
        {
            return "cut short";
        }

        bool isEncrypted = reader.Type == MessageType.Encrypt;
        string reason = reader.Error switch
        {
            StreamError.Truncated => "cut short",
            StreamError.Encrypted => "there is no key to try",
            StreamError.EncryptionBroken => reader.ErrReply!,
            StreamError.CompressMalformed => "compression: " + reader.ErrReply,
            StreamError.UnknownType when isEncrypted && !reader.IsExpanded => "encrypted twice",
            StreamError.UnknownType => "no stream begins with this message type",
            StreamError.TooLarge => MessageDecoder.Reason(ReadStatus.TooLarge)!,
            _ => MessageDecoder.Reason(ReadStatus.Mismatch)!,
        };

        // The message name, if the reader reached the type byte.
        string? name = reader.Error is StreamError.BodyMalformed or StreamError.TooLarge
            ? MessageDecoder.NameOf(reader.Type)
            : null;
        name = isEncrypted && reader.Error != StreamError.UnknownType ? "encryption" : name;
        return name is null ? reason : name + ": " + reason;
    }

    /// <summary>
    /// An encrypted packet starts with a version byte, 0 or 1. These are also the types of ping and indirect
    /// ping. A packet is treated as encrypted if it is long enough and does not parse as either message.
    /// </summary>
    private static bool LooksEncrypted(DecodedObject message, ReadOnlySpan<byte> body)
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
        List<DecodedField> fields = ((DecodedObject)message.Fields[0].Value!).Fields;
        bool isEmpty = fields.Exists(field => field is { Key: "SeqNo", Value: 0ul })
            && fields.Exists(field => field is { Key: "Node", Value: ByteString { IsEmpty: true } });
        MsgpackReader map = new(body);
        ReadStatus status = map.ReadMapHeader(Limits.MsgpackFieldCountMax, out int count);
        bool isMap = status == ReadStatus.Ok && count > 0;
        MsgpackReader whole = new(body);
        bool isWhole = whole.Skip(Limits.MsgpackDepthMax) == ReadStatus.Ok && whole.Remaining.IsEmpty;
        return (isEmpty || !isMap) && !isWhole;
    }

    private void Add(DecodedObject message, bool hasContent)
    {
        _decoded.Messages.Add(message);
        _decoded.HasContent |= hasContent || message.Error is null;
        if (message.Error is { } error)
        {
            _decoded.Fail(message.Name is null ? error : message.Name + ": " + error);
        }
    }

    /// <param name="source">A packet or a whole stream.</param>
    /// <param name="mayLack">Whether to assume the required label when the header is missing.</param>
    /// <param name="found">The label that the encryption authenticates.</param>
    /// <param name="rest">The bytes after the header.</param>
    private bool TryTakeLabel(
        ReadOnlySpan<byte> source, bool mayLack, out ReadOnlySpan<byte> found, out ReadOnlySpan<byte> rest)
    {
        ReadStatus status = Label.Strip(source, out found, out rest);
        if (source.IsEmpty || status != ReadStatus.Ok)
        {
            _decoded.Fail(source.IsEmpty ? "empty"
                : status == ReadStatus.NeedMore ? "label header: cut short" : "label header: no label");
            return false;
        }

        if (!found.IsEmpty)
        {
            Enter(MessageType.HasLabel);
            _decoded.Label = found.ToArray();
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

        _decoded.Fail(found.IsEmpty
            ? "there is no label; wanted is " + GoText.Quote(label)
            : "the label is " + GoText.Quote(found) + "; wanted is " + GoText.Quote(label));
        return false;
    }
}

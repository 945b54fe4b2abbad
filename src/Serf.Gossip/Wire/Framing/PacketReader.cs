using System;
using System.Buffers.Binary;
using System.IO.Hashing;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;

namespace Serf.Wire.Framing;

/// <summary>
/// Unwraps a packet: label, seal, checksum, then commands, which may be compressed or compound in any depth
/// up to <see cref="Limits.PacketDepthMax"/> (<c>docs/protocol/wire.md#packet-layers</c>). One per node;
/// keeps its scratch memory. Parts are passed on in order, and a refused part does not stop later parts.
/// </summary>
internal sealed class PacketReader
{
    private const int ChecksumHeaderSize = 5;

    private readonly byte[] _label;
    private readonly Encryption? _encryption;
    private readonly ByteBuffer _opened = new();

    // One for each depth, since the outer expansion is still being walked while an inner one is made.
    private readonly ByteBuffer?[] _expanded = new ByteBuffer?[Limits.PacketDepthMax];

    // Made for the first packet that is compressed.
    private LzwDecoder? _decoder;
    private int _expansionLeft;
    private int _partsLeft;

    /// <param name="label">The cluster label, empty for none.</param>
    /// <param name="encryption">The keys, null for none.</param>
    public PacketReader(ReadOnlySpan<byte> label, Encryption? encryption = null)
    {
        _label = label.ToArray();
        _encryption = encryption;
    }

    /// <summary>True: labels are accepted as in a transition, see <see cref="Label.IsAccepted"/>.</summary>
    public bool LabelTransition { get; init; }

    /// <param name="packet">The datagram.</param>
    /// <param name="sink">Receives what is in it.</param>
    /// <param name="sourceHash">A hash of the sender. Its last key is tried first.</param>
    public void Read(ReadOnlySpan<byte> packet, IPacketSink sink, int sourceHash = 0)
    {
        if (Label.Strip(packet, out ReadOnlySpan<byte> label, out ReadOnlySpan<byte> rest)
            != ReadStatus.Ok)
        {
            sink.Reject(PacketError.LabelMalformed, 0);
            return;
        }

        if (!Label.IsAccepted(label, _label, LabelTransition))
        {
            sink.Reject(PacketError.LabelMismatch, 0);
            return;
        }

        // Without a key, a sealed packet is parsed as a command and refused there
        // (docs/protocol/wire.md#encryption).
        if (_encryption is { IsOn: true } encryption)
        {
            DecryptError error = encryption.Decrypt(rest, label, _opened, sourceHash);
            if (error == DecryptError.None)
            {
                sink.Enter(MessageType.Encrypt);
                rest = _opened.Written;
            }
            else if (encryption.VerifyIncoming)
            {
                sink.Reject(PacketError.EncryptionBroken, (int)error);
                return;
            }
        }

        ReadClear(rest, sink);
        ReleaseLargeBuffers();
    }

    private void ReadClear(ReadOnlySpan<byte> rest, IPacketSink sink)
    {
        _expansionLeft = Limits.PacketExpansionMax;
        _partsLeft = Limits.PacketPartCountMax;
        if (rest.Length >= ChecksumHeaderSize && rest[0] == (byte)MessageType.HasCrc)
        {
            sink.Enter(MessageType.HasCrc);
            uint crc = BinaryPrimitives.ReadUInt32BigEndian(rest[1..]);
            if (Crc32.HashToUInt32(rest[ChecksumHeaderSize..]) != crc)
            {
                sink.Reject(PacketError.CrcMismatch, 0, rest);
                return;
            }

            rest = rest[ChecksumHeaderSize..];
        }

        ReadCommand(rest, 0, sink);
    }

    private void ReadCommand(ReadOnlySpan<byte> command, int depth, IPacketSink sink)
    {
        if (command.IsEmpty)
        {
            sink.Reject(PacketError.Empty, 0, command);
            return;
        }

        MessageType type = (MessageType)command[0];
        switch (type)
        {
            case MessageType.Ping:
            case MessageType.IndirectPing:
            case MessageType.Ack:
            case MessageType.Suspect:
            case MessageType.Alive:
            case MessageType.Dead:
            case MessageType.User:
            case MessageType.Nack:
            case MessageType.TreeBatch:
            case MessageType.TreeAck:
                sink.Accept(type, command[1..]);
                break;
            case MessageType.Compound or MessageType.Compress when depth == Limits.PacketDepthMax:
                sink.Reject(PacketError.TooDeep, command[0], command);
                break;
            case MessageType.Compound:
                ReadCompound(command, depth, sink);
                break;
            case MessageType.Compress:
                ReadCompressed(command, depth, sink);
                break;
            default:
                sink.Reject(PacketError.UnknownType, command[0], command);
                break;
        }
    }

    private void ReadCompound(ReadOnlySpan<byte> command, int depth, IPacketSink sink)
    {
        sink.Enter(MessageType.Compound);
        if (Compound.Open(command[1..], out Compound compound) != ReadStatus.Ok)
        {
            sink.Reject(PacketError.CompoundMalformed, 0, command);
            return;
        }

        while (compound.TryNext(out ReadOnlySpan<byte> part))
        {
            if (_partsLeft == 0)
            {
                sink.Reject(PacketError.TooLarge, 0, command);
                return;
            }

            _partsLeft--;
            ReadCommand(part, depth + 1, sink);
        }

        if (compound.TruncatedCount > 0)
        {
            sink.Reject(PacketError.CompoundTruncated, compound.TruncatedCount, command);
        }
    }

    private void ReadCompressed(ReadOnlySpan<byte> command, int depth, IPacketSink sink)
    {
        sink.Enter(MessageType.Compress);
        ReadStatus status = WireCodec.Read(command[1..], out Compressed compressed);
        if (status != ReadStatus.Ok || compressed.Algorithm != 0)
        {
            sink.Reject(PacketError.CompressMalformed, (int)status, command);
            return;
        }

        ByteBuffer expanded = _expanded[depth] ??= new ByteBuffer();
        expanded.Clear();
        _decoder ??= new LzwDecoder();
        status = _decoder.Decode(compressed.Content, _expansionLeft, expanded, out int size);
        _expansionLeft -= size;
        switch (status)
        {
            case ReadStatus.Ok:
                ReadCommand(expanded.Written, depth + 1, sink);
                break;
            case ReadStatus.TooLarge:
                sink.Reject(PacketError.TooLarge, 0, command);
                break;
            default:
                sink.Reject(PacketError.CompressMalformed, (int)status, command);
                break;
        }
    }

    // One large packet must not pin its memory forever.
    private void ReleaseLargeBuffers()
    {
        if (_opened.Length > Limits.PacketBufferSize)
        {
            _opened.Dispose();
        }

        if (Limits.PacketExpansionMax - _expansionLeft <= Limits.PacketSizeMax)
        {
            return;
        }

        foreach (ByteBuffer? expanded in _expanded)
        {
            expanded?.Dispose();
        }
    }
}

/// <summary>Receives the commands of a packet. Spans are valid until the call returns.</summary>
internal interface IPacketSink
{
    /// <param name="type">A type that may occur in a packet and carries a message.</param>
    /// <param name="body">The bytes after the type byte.</param>
    void Accept(MessageType type, ReadOnlySpan<byte> body);

    /// <summary>A part, or the whole packet, was refused.</summary>
    /// <param name="error">The reason.</param>
    /// <param name="detail">The offending type byte, the number of truncated parts, the
    /// <see cref="ReadStatus"/> of a compressed part, or 0.</param>
    /// <param name="part">
    /// The refused bytes, starting with the type byte or the checksum. Empty if the layers around them were
    /// refused.
    /// </param>
    void Reject(PacketError error, int detail, ReadOnlySpan<byte> part = default)
    {
    }

    /// <summary>The reader is about to open a layer, or has opened the seal.</summary>
    void Enter(MessageType layer)
    {
    }
}

/// <summary>
/// Why a packet, or a part of one, was refused (<c>docs/protocol/wire.md#refused-input</c>).
/// </summary>
internal enum PacketError : byte
{
    Empty,
    LabelMalformed,
    LabelMismatch,

    /// <summary>Not sealed, or with no key of ours; the detail is a <see cref="DecryptError"/>.</summary>
    EncryptionBroken,
    CrcMismatch,
    UnknownType,
    CompressMalformed,
    CompoundMalformed,
    CompoundTruncated,
    TooDeep,
    TooLarge,
}

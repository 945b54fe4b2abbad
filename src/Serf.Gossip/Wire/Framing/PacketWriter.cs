using System;
using System.Buffers.Binary;
using System.IO.Hashing;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;

namespace Serf.Wire.Framing;

/// <summary>
/// Builds one packet at a time: parts are added, then every layer is put around them. One per node; keeps its
/// scratch memory. Layers from the outside in: label, seal, checksum, compression, compound, message
/// (<c>docs/protocol/wire.md#packet-layers</c>). Parts are written once, with room before them; each layer is
/// then written into that room, from the inside out.
/// </summary>
internal sealed class PacketWriter
{
    // 0c | BE32
    private const int ChecksumHeaderSize = 5;

    // Bytes of the shortest content that compression can make smaller, even if all its bytes are equal.
    private const int CompressSizeMin = 25;

    private readonly byte[] _label;
    private readonly bool _compress;
    private readonly Encryption? _encryption;
    private readonly LzwEncoder _encoder = new();
    private readonly ushort[] _partSizes = new ushort[Limits.CompoundPartCountMax];

    // room for all headers | parts
    private readonly ByteBuffer _plain = new();
    private readonly int _plainRoom;

    // room for all headers but that of a compound | content of a compress message
    private readonly ByteBuffer _packed = new();
    private readonly int _packedRoom;

    /// <param name="label">The cluster label, empty for none.</param>
    /// <param name="compress">Try compression, and keep it where it makes the packet smaller.</param>
    /// <param name="encryption">The keys, null for none.</param>
    public PacketWriter(ReadOnlySpan<byte> label, bool compress, Encryption? encryption = null)
    {
        Invariant.Holds(label.Length <= Label.SizeMax);
        _label = label.ToArray();
        _compress = compress;
        _encryption = encryption;
        int outerRoom = Label.HeaderSize(label) + Encryption.HeaderSize + ChecksumHeaderSize;
        _plainRoom = outerRoom + Compound.HeaderSize(Limits.CompoundPartCountMax);
        _packedRoom = outerRoom + Compressed.HeaderSizeMax;
        Begin();
    }

    /// <summary>Bytes of a packet that its outer layers take: label and seal, not the checksum.</summary>
    public int Overhead => Label.HeaderSize(_label) + (_encryption?.Overhead ?? 0);

    public int PartCount { get; private set; }

    /// <summary>Drops all parts.</summary>
    public void Begin()
    {
        PartCount = 0;
        _plain.Clear();
        _plain.GetSpan(_plainRoom);
        _plain.Advance(_plainRoom);
    }

    /// <param name="type">Null if the message begins with its type.</param>
    public void Add(ReadOnlySpan<byte> message, MessageType? type = null)
    {
        Invariant.Holds(PartCount < Limits.CompoundPartCountMax);
        int start = _plain.Length;
        if (type is { } first)
        {
            _plain.WriteByte((byte)first);
        }

        _plain.Write(message);
        int size = _plain.Length - start;
        Invariant.Holds(size is > 0 and <= ushort.MaxValue);
        _partSizes[PartCount] = (ushort)size;
        PartCount++;
    }

    /// <summary>
    /// Completes the packet. A single part is sent as it is; several become a compound (never more than
    /// <see cref="Limits.CompoundPartCountMax"/>). The parts are sealed in place, so they are gone:
    /// <see cref="Begin"/> comes next.
    /// </summary>
    /// <param name="checksum">Whether the receiver understands checksums: its PMax is at least 5.</param>
    /// <param name="compresses">False if compression is not worth its time.</param>
    /// <returns>The packet, valid until the next call.</returns>
    public ReadOnlySpan<byte> Finish(bool checksum, bool compresses = true)
    {
        Invariant.Holds(PartCount > 0);
        ByteBuffer buffer = _plain;
        Span<byte> packet = buffer.WrittenForUpdate;
        int start = _plainRoom;
        if (PartCount > 1)
        {
            start -= Compound.HeaderSize(PartCount);
            Compound.WriteHeader(_partSizes.AsSpan(0, PartCount), packet[start..]);
        }

        if (_compress && compresses && TryCompress(packet[start..], out int compressedStart))
        {
            buffer = _packed;
            packet = buffer.WrittenForUpdate;
            start = compressedStart;
        }

        if (checksum)
        {
            uint crc = Crc32.HashToUInt32(packet[start..]);
            start -= ChecksumHeaderSize;
            packet[start] = (byte)MessageType.HasCrc;
            BinaryPrimitives.WriteUInt32BigEndian(packet[(start + 1)..], crc);
        }

        if (_encryption is { Encrypts: true } encryption)
        {
            start = encryption.Encrypt(buffer, start, _label);
            packet = buffer.WrittenForUpdate;
        }

        start -= Label.HeaderSize(_label);
        Label.Write(_label, packet[start..]);
        PartCount = 0;
        return packet[start..];
    }

    /// <summary>Makes a compress message of <paramref name="payload"/> if that is strictly smaller.</summary>
    private bool TryCompress(ReadOnlySpan<byte> payload, out int start)
    {
        start = 0;
        if (payload.Length < CompressSizeMin)
        {
            return false;
        }

        // The encoder gives up when even the smallest header would not leave a gain.
        int sizeMax = payload.Length - 1 - WireCodec.SizeOf(default(Compressed));
        _packed.Clear();
        Span<byte> room = _packed.GetSpan(_packedRoom + sizeMax);
        if (!_encoder.TryEncode(payload, room.Slice(_packedRoom, sizeMax), out int contentSize))
        {
            return false;
        }

        Compressed message = new() { Content = room.Slice(_packedRoom, contentSize) };
        int messageSize = WireCodec.SizeOf(message);
        if (messageSize >= payload.Length)
        {
            return false;
        }

        // The message ends with the content, which is in its place already.
        start = _packedRoom + contentSize - messageSize;
        WireCodec.Write(message, room[start..]);
        _packed.Advance(_packedRoom + contentSize);
        return true;
    }
}

using System;
using System.Buffers.Binary;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;

namespace Serf.Wire.Framing;

/// <summary>
/// Writes one outgoing stream message with the layers around it (<c>docs/protocol/wire.md#streams</c>): label
/// header (dialling side only), sealed frame, compress message. The message comes in pieces and is compressed
/// as it comes, so that a state of many megabytes is in memory once: as it will be sent, sealed in place.
/// </summary>
internal sealed class GossipStreamWriter
{
    // 0a | BE32
    private const int FrameHeadSize = 5;

    // Bytes allocated beyond the expected size: more than all layers add, and one more piece.
    private const int RoomSize = 1024;

    private readonly byte[] _label;
    private readonly Encryption? _encryption;
    private readonly bool _compress;

    // Made for each message. Streams are rare compared with packets, so the encoder's table is not kept.
    private LzwEncoder? _encoder;

    private ByteBuffer? _output;
    private int _frameStart;
    private int _plainStart;
    private int _contentStart;
    private byte[] _agreedLabel;

    /// <param name="label">The cluster label, empty for none.</param>
    /// <param name="compress">Put every message into a compress message, even if that makes it larger, as
    /// every peer does.</param>
    /// <param name="encryption">The keys, null for none.</param>
    public GossipStreamWriter(ReadOnlySpan<byte> label, bool compress, Encryption? encryption = null)
    {
        Invariant.Holds(label.Length <= Label.SizeMax);
        _label = label.ToArray();
        _agreedLabel = _label;
        _compress = compress;
        _encryption = encryption;
    }

    /// <summary>Begins a message at the end of <paramref name="destination"/>.</summary>
    /// <param name="dials">True on the dialling side. An answer has no label header.</param>
    /// <param name="destination">Must not be touched before <see cref="End"/>.</param>
    /// <param name="sizeHint">
    /// The approximate size of the message, so that the buffer can be allocated once instead of growing by
    /// copying.
    /// </param>
    /// <param name="agreedLabel">The label of the dialling side, if that need not be the label of this
    /// node.</param>
    /// <param name="isPacked">The message is compressed already, or need not be.</param>
    public void Begin(
        bool dials,
        ByteBuffer destination,
        int sizeHint = 0,
        byte[]? agreedLabel = null,
        bool isPacked = false)
    {
        Invariant.Holds(_output is null);
        bool isCompressing = _compress && !isPacked;
        _output = destination;
        _agreedLabel = agreedLabel ?? _label;

        // Records repeat their field names, so a state shrinks to half its size or less.
        destination.GetSpan((isCompressing ? sizeHint / 2 : sizeHint) + RoomSize);
        if (dials)
        {
            destination.Advance(Label.Write(_label, destination.GetSpan(Label.HeaderSize(_label))));
        }

        _frameStart = destination.Length;
        if (_encryption is { Encrypts: true })
        {
            Skip(FrameHeadSize + Encryption.HeaderSize);
        }

        _plainStart = destination.Length;
        if (isCompressing)
        {
            Skip(Compressed.HeaderSizeMax);
            _contentStart = destination.Length;
            _encoder = new LzwEncoder();
            _encoder.Begin(destination);
        }
    }

    /// <summary>The next piece of the message; its first byte is the type.</summary>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        Invariant.Holds(_output is not null);
        if (_encoder is null)
        {
            _output.Write(bytes);
        }
        else
        {
            _encoder.Append(bytes, _output);
        }
    }

    /// <summary>The message is complete: closes its layers.</summary>
    public void End()
    {
        Invariant.Holds(_output is not null);
        if (_encoder is not null)
        {
            _encoder.End(_output);
            _encoder = null;
            CloseCompressed(_output);
        }

        if (_plainStart > _frameStart)
        {
            CloseFrame(_output);
        }

        _output = null;
    }

    // The size of the header is known only now. The header of a large message fills the reserved room, so the
    // content is not moved.
    private void CloseCompressed(ByteBuffer output)
    {
        Span<byte> written = output.WrittenForUpdate;
        Compressed message = new() { Content = written[_contentStart..] };
        output.Truncate(_plainStart + WireCodec.Write(message, written[_plainStart..]));
    }

    // The seal also authenticates the frame's head. The head, with the size of the sealed block, is therefore
    // written first.
    private void CloseFrame(ByteBuffer output)
    {
        int plainSize = output.Length - _plainStart;
        int blockSize = Encryption.HeaderSize + Encryption.BodySize(_encryption!.Version, plainSize);
        Span<byte> head = output.WrittenForUpdate.Slice(_frameStart, FrameHeadSize);
        head[0] = (byte)MessageType.Encrypt;
        BinaryPrimitives.WriteUInt32BigEndian(head[1..], (uint)blockSize);

        Span<byte> associated = stackalloc byte[FrameHeadSize + Label.SizeMax];
        head.CopyTo(associated);
        _agreedLabel.CopyTo(associated[FrameHeadSize..]);
        _encryption.Encrypt(output, _plainStart, associated[..(FrameHeadSize + _agreedLabel.Length)]);
    }

    private void Skip(int size)
    {
        _output!.GetSpan(size);
        _output.Advance(size);
    }
}

using System;
using System.Buffers.Binary;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;

namespace Serf.Wire.Framing;

/// <summary>
/// Collects one message of a gossip stream as its bytes arrive: label (accepting side only), seal,
/// compression, then the message up to the end its own headers announce
/// (<c>docs/protocol/wire.md#streams</c>). Memory follows the bytes that arrived, never a number that was
/// announced, and no byte is scanned twice.
/// </summary>
internal sealed class GossipStreamReader : IDisposable
{
    // 0a | BE32
    private const int FrameHeadSize = 5;

    private readonly Encryption? _encryption;
    private byte[] _label;

    // The stream, and after the expansion of a compressed message that message alone.
    private readonly ByteBuffer _received = new();
    private MsgpackScanner _scanner;
    private Stage _stage;

    // Offsets into the message: what was scanned, and where the object being scanned begins.
    private int _position;
    private int _objectStart;
    private int _bodyStart;
    private int _recordsStart;
    private long _recordsLeft;
    private int _contentSize;
    private bool _isOpened;

    /// <param name="label">The cluster label, empty for none.</param>
    /// <param name="expectLabel">
    /// True on the accepting side: dialled streams begin with the label header if there is a label.
    /// </param>
    /// <param name="encryption">The keys, null for none.</param>
    public GossipStreamReader(ReadOnlySpan<byte> label, bool expectLabel, Encryption? encryption = null)
    {
        _label = label.ToArray();
        _encryption = encryption;
        _stage = expectLabel ? Stage.Label : Stage.Type;
    }

    private enum Stage : byte
    {
        Label,
        Type,
        Encrypted,
        Compressed,

        /// <summary>The map of a message, or the one at its head.</summary>
        Header,
        Records,
        Content,
        Complete,
        Rejected,
    }

    /// <summary>True: labels are accepted as in a transition, see <see cref="Label.IsAccepted"/>.</summary>
    public bool LabelTransition { get; init; }

    /// <summary>The label that authenticates sealed messages of this stream, in both directions.</summary>
    public byte[] AgreedLabel => _label;

    public StreamError Error { get; private set; }

    /// <summary>Text of the err reply for <see cref="Error"/>, or null when none is sent.</summary>
    public string? ErrReply { get; private set; }

    /// <summary>Bytes of the sealed block, once it is there; 0 for a clear stream.</summary>
    public int EncryptedSize { get; private set; }

    /// <summary>The message was compressed.</summary>
    public bool IsExpanded { get; private set; }

    /// <summary>Refused because the layers are complete but the message inside them is truncated.</summary>
    public bool IsCutInside { get; private set; }

    /// <summary>Type of the complete message, or the type byte that was read last.</summary>
    public MessageType Type { get; private set; }

    /// <summary>
    /// The complete message after its type byte. Push/pull: header, records and user state, already checked
    /// to be decodable and within the limits. User message, digest, difference: header and content. Ping,
    /// ack, err: the map.
    /// </summary>
    public ReadOnlySpan<byte> Body =>
        _stage == Stage.Complete ? _received.Written[_bodyStart.._position] : default;

    /// <summary>The bytes that have come after the complete message, unless it was only compressed.</summary>
    public int SurplusSize { get => IsInside ? field : _received.Length - _position; private set; }

    /// <summary>Bytes of memory that the stream takes, up to twice the size of its content.</summary>
    public int MemorySize => _received.Capacity;

    /// <summary>All layers so far are complete, and no bytes can be missing.</summary>
    private bool IsInside => IsExpanded || _isOpened;

    /// <summary>Makes a reader for one more message of the same stream.</summary>
    public GossipStreamReader Next() => new(_label, expectLabel: false, _encryption);

    /// <summary>
    /// Accepts bytes as they arrive. Ok: the message is complete. NeedMore: keep reading. Otherwise see
    /// <see cref="Error"/>. Bytes after the message are ignored.
    /// </summary>
    public ReadStatus Receive(ReadOnlySpan<byte> bytes)
    {
        if (_stage is not (Stage.Complete or Stage.Rejected))
        {
            _received.Write(bytes);
        }

        while (true)
        {
            ReadStatus status = Step();
            if (status == ReadStatus.NeedMore && IsInside)
            {
                // The layers are complete, so the message inside them is truncated. Peers treat that as the
                // end of the stream: if the message has not begun, they close quietly.
                IsCutInside = true;
                bool isBegun = _stage is not (Stage.Type or Stage.Compressed);
                return Reject(isBegun ? StreamError.BodyMalformed : StreamError.Truncated);
            }

            if (status != ReadStatus.Ok || _stage == Stage.Complete)
            {
                return status;
            }
        }
    }

    /// <summary>The other side will send no more: a message that is not complete now never will be.</summary>
    public void ReceiveEnd()
    {
        if (_stage is not (Stage.Complete or Stage.Rejected))
        {
            bool isInLabel = _stage == Stage.Label && _received.Length > 0;
            Reject(isInLabel ? StreamError.LabelMalformed : StreamError.Truncated);
        }
    }

    public void Dispose()
    {
        // The span that Body returned is no longer valid.
        _stage = Stage.Rejected;
        _received.Dispose();
    }

    /// <summary>Ok means: proceed to the next stage.</summary>
    private ReadStatus Step() => _stage switch
    {
        Stage.Label => ReadLabel(),
        Stage.Type => ReadType(),
        Stage.Encrypted => ReadEncrypted(),
        Stage.Compressed => ReadCompressed(),
        Stage.Header => ReadHeader(),
        Stage.Records => ReadRecord(),
        Stage.Content => ReadContent(),
        Stage.Complete => ReadStatus.Ok,
        _ => ReadStatus.Mismatch,
    };

    private ReadStatus ReadLabel()
    {
        ReadOnlySpan<byte> source = _received.Written;
        if (source.IsEmpty)
        {
            return ReadStatus.NeedMore;
        }

        ReadStatus status = Label.Strip(source, out ReadOnlySpan<byte> label, out ReadOnlySpan<byte> rest);
        if (status != ReadStatus.Ok)
        {
            return status == ReadStatus.NeedMore ? status : Reject(StreamError.LabelMalformed);
        }

        if (!Label.IsAccepted(label, _label, LabelTransition))
        {
            return Reject(StreamError.LabelMismatch);
        }

        if (!label.SequenceEqual(_label))
        {
            _label = label.ToArray();
        }

        _position = source.Length - rest.Length;
        _stage = Stage.Type;
        return ReadStatus.Ok;
    }

    private ReadStatus ReadType()
    {
        if (_position == _received.Length)
        {
            return ReadStatus.NeedMore;
        }

        Type = (MessageType)_received.Written[_position];
        _position++;
        _bodyStart = _position;
        _objectStart = _position;
        if (!IsInside && Type != MessageType.Encrypt && _encryption is { RejectsClear: true })
        {
            return Reject(
                StreamError.NotEncrypted,
                "encryption is configured but remote state is not encrypted");
        }

        switch (Type)
        {
            case MessageType.Ping:
            case MessageType.Ack:
            case MessageType.PushPull:
            case MessageType.User:
            case MessageType.Err:
            case MessageType.Digest:
            case MessageType.Difference:
                _stage = Stage.Header;
                return ReadStatus.Ok;
            case MessageType.Compress when !IsExpanded:
                _stage = Stage.Compressed;
                return ReadStatus.Ok;
            case MessageType.Encrypt when !IsInside:
                if (_encryption is { IsOn: true })
                {
                    _stage = Stage.Encrypted;
                    return ReadStatus.Ok;
                }

                return Reject(
                    StreamError.Encrypted,
                    "remote state is encrypted and encryption is not configured");
            default:
                return Reject(StreamError.UnknownType);
        }
    }

    private ReadStatus ReadEncrypted()
    {
        ReadOnlySpan<byte> frame = _received.Written[(_bodyStart - 1)..];
        if (frame.Length < FrameHeadSize)
        {
            return ReadStatus.NeedMore;
        }

        uint size = BinaryPrimitives.ReadUInt32BigEndian(frame[1..]);
        if (size > Limits.StreamSizeMax)
        {
            return Reject(StreamError.TooLarge, $"remote node state is larger than limit ({size})");
        }

        if (frame.Length - FrameHeadSize < (int)size)
        {
            return ReadStatus.NeedMore;
        }

        Span<byte> associated = stackalloc byte[FrameHeadSize + Label.SizeMax];
        frame[..FrameHeadSize].CopyTo(associated);
        _label.CopyTo(associated[FrameHeadSize..]);
        EncryptedSize = (int)size;
        SurplusSize = frame.Length - FrameHeadSize - EncryptedSize;
        int start = _bodyStart - 1 + FrameHeadSize;
        string? error = _encryption!.OpenEnd(
            _received, start, EncryptedSize, associated[..(FrameHeadSize + _label.Length)]);
        if (error is not null || _received.Length == start)
        {
            IsCutInside = error is null;
            return Reject(StreamError.EncryptionBroken, error ?? "decrypted message is empty");
        }

        _isOpened = true;
        _position = start;
        _stage = Stage.Type;
        return ReadStatus.Ok;
    }

    private ReadStatus ReadCompressed()
    {
        ReadStatus status = ScanObject(Limits.StreamSizeMax, out ReadOnlySpan<byte> map);
        if (status is ReadStatus.NeedMore or ReadStatus.TooLarge)
        {
            return RejectBody(status);
        }

        using ByteBuffer expanded = new();
        string? error = status == ReadStatus.Ok
            && WireCodec.Read(map, out Compressed message) == ReadStatus.Ok
            ? Expand(message, expanded)
            : "msgpack decode error";
        if (error is not null)
        {
            return Reject(StreamError.CompressMalformed, error);
        }

        _received.Dispose();
        expanded.MoveTo(_received);
        IsExpanded = true;
        _position = 0;
        _stage = Stage.Type;
        return ReadStatus.Ok;
    }

    /// <returns>Null, or the error message for the err reply.</returns>
    private static string? Expand(in Compressed message, ByteBuffer expanded) =>
        message.Algorithm != 0 ? $"cannot decompress unknown algorithm {message.Algorithm}"
        : new LzwDecoder().Decode(message.Content, Limits.StreamExpansionMax, expanded, out int size) switch
        {
            ReadStatus.Ok => size == 0 ? "decompressed to nothing" : null,
            ReadStatus.NeedMore => "unexpected EOF",
            ReadStatus.TooLarge => "decompressed size exceeds limit",
            _ => "lzw: invalid code",
        };

    private ReadStatus ReadHeader()
    {
        // A map that may also come in a packet must not be larger than a packet.
        bool isLone = Type is MessageType.Ping or MessageType.Ack or MessageType.Err;
        int sizeMax = isLone ? Limits.PacketSizeMax : Limits.StreamHeaderSizeMax;
        ReadStatus status = ScanObject(sizeMax, out ReadOnlySpan<byte> map);
        if (status != ReadStatus.Ok)
        {
            return RejectBody(status);
        }

        long contentSize = 0;
        switch (Type)
        {
            case MessageType.PushPull:
                status = WireCodec.Read(map, out PushPullHeader state);
                contentSize = state.UserStateSize;
                _recordsLeft = state.NodeCount;
                _recordsStart = _position;
                break;
            case MessageType.Ping:
                status = WireCodec.Read(map, out Ping _);
                break;
            case MessageType.Ack:
                status = WireCodec.Read(map, out Ack _);
                break;
            case MessageType.Err:
                status = WireCodec.Read(map, out ErrReply _);
                break;
            default:
                status = WireCodec.Read(map, out UserStreamHeader header);
                contentSize = header.MessageSize;
                break;
        }

        if (status != ReadStatus.Ok || contentSize is < 0 or > Limits.StreamSizeMax
            || _recordsLeft is < 0 or > Limits.PushPullNodeCountMax)
        {
            return Reject(StreamError.BodyMalformed);
        }

        _contentSize = (int)contentSize;
        _stage = Stage.Records;
        return ReadStatus.Ok;
    }

    private ReadStatus ReadRecord()
    {
        if (_recordsLeft == 0)
        {
            _stage = Stage.Content;
            return ReadStatus.Ok;
        }

        int sizeMax = Limits.StreamSizeMax - (_objectStart - _recordsStart);
        ReadStatus status = ScanObject(sizeMax, out ReadOnlySpan<byte> map);
        if (status != ReadStatus.Ok)
        {
            return RejectBody(status);
        }

        if (WireCodec.Read(map, out NodeRecord _) != ReadStatus.Ok)
        {
            return Reject(StreamError.BodyMalformed);
        }

        _recordsLeft--;
        return ReadStatus.Ok;
    }

    private ReadStatus ReadContent()
    {
        if (_received.Length - _objectStart < _contentSize)
        {
            return ReadStatus.NeedMore;
        }

        _position = _objectStart + _contentSize;
        _stage = Stage.Complete;
        return ReadStatus.Ok;
    }

    /// <summary>Continues scanning. <paramref name="found"/> is empty until the object is complete.</summary>
    private ReadStatus ScanObject(int sizeMax, out ReadOnlySpan<byte> found)
    {
        found = default;
        ReadOnlySpan<byte> message = _received.Written;
        ReadStatus status = _scanner.Scan(message[_position..], Limits.MsgpackDepthMax, out int consumed);
        _position += consumed;
        if (_position - _objectStart > sizeMax)
        {
            return ReadStatus.TooLarge;
        }

        if (status == ReadStatus.Ok)
        {
            found = message[_objectStart.._position];
            _objectStart = _position;
        }

        return status;
    }

    private ReadStatus RejectBody(ReadStatus status) => status switch
    {
        ReadStatus.NeedMore => status,
        ReadStatus.TooLarge => Reject(StreamError.TooLarge),
        _ => Reject(StreamError.BodyMalformed),
    };

    private ReadStatus Reject(StreamError error, string? errReply = null)
    {
        Error = error;
        ErrReply = errReply;
        _stage = Stage.Rejected;
        _received.Dispose();
        return error == StreamError.TooLarge ? ReadStatus.TooLarge : ReadStatus.Mismatch;
    }
}

/// <summary>Why a stream was refused.</summary>
internal enum StreamError : byte
{
    None,

    /// <summary>The stream ended before the message did. Closed quietly.</summary>
    Truncated,
    LabelMalformed,
    LabelMismatch,

    /// <summary>Sealed, and no key is configured. Answered with an err reply.</summary>
    Encrypted,

    /// <summary>Not sealed, where all must be. Answered with an err reply.</summary>
    NotEncrypted,

    /// <summary>The sealed block cannot be opened, or is empty. Answered with an err reply.</summary>
    EncryptionBroken,

    /// <summary>
    /// Undecodable compress message, wrong algorithm, broken LZW, over the limit. Answered with an err reply.
    /// </summary>
    CompressMalformed,
    UnknownType,

    /// <summary>Undecodable body, or counts out of range. Closed without an answer.</summary>
    BodyMalformed,
    TooLarge,
}

using System;
using Serf.Primitives;

namespace Serf.Cluster.Signing;

/// <summary>The purpose of a signature. A signature of one kind is not valid for another.</summary>
internal enum SignedKind : byte
{
    Event = 1,
    Query = 2,
    Retry = 3,
    Stop = 4,

    /// <summary>A kept event or its deletion. It does not expire, and its serial prevents replays.</summary>
    Record = 5,
}

/// <summary>The parts of an event, a query or a retry that a signature covers.</summary>
/// <param name="Name">The name; for a retry or a stop, the ID of the event.</param>
/// <param name="Target">See <see cref="EventTarget.Bytes"/>; empty for all nodes.</param>
internal readonly record struct SignedContent(
    SignedKind Kind, ByteString Name, ByteString Target = default, byte[]? Payload = null);

/// <summary>
/// An Ed25519 signature with its time and time limit (<c>docs/protocol/signatures.md</c>). It is appended to
/// the name, because state exchanges carry only the name and payload of an event.
/// </summary>
internal sealed class Signature
{
    /// <summary>Bytes of a signature with its header.</summary>
    public const int Size = HeaderSize + 64;

    /// <summary>Bytes that a signature adds to a name.</summary>
    public const int SizeInName = Size + 2;

    public const int HintSize = 2;

    private const int TimeSize = 7;
    private const int LimitSize = 3;
    private const int HeaderSize = TimeSize + LimitSize + HintSize;

    private readonly byte[] _bytes;

    private Signature(byte[] bytes)
    {
        _bytes = bytes;
        VarintReader parts = new(bytes);
        SignedAt = (long)(parts.Fixed(TimeSize) / 1000);
        ExpiresAt = SignedAt + ((long)parts.Fixed(LimitSize) * 1000);
        _ = parts.Fixed(HintSize);
        Fingerprint = parts.Fixed(sizeof(ulong));
    }

    /// <summary>The longest time limit: 194 days.</summary>
    public static TimeSpan LimitMax { get; } = TimeSpan.FromSeconds((1 << (8 * LimitSize)) - 1);

    /// <summary>The time limit of an event or a job whose sender asks for a signature, and chooses none.</summary>
    public static TimeSpan EventLimit => TimeSpan.FromHours(24);

    /// <summary>That of a query, a retry or a stop. They are not stored, so it only allows for the clocks.</summary>
    public static TimeSpan RequestLimit => TimeSpan.FromMinutes(10);

    /// <summary>Milliseconds since 1970, by the signer's clock.</summary>
    public long SignedAt { get; }

    /// <inheritdoc cref="SignedAt"/>
    public long ExpiresAt { get; }

    public TimeSpan Limit => TimeSpan.FromMilliseconds(ExpiresAt - SignedAt);

    /// <summary>Identifies a valid signature. Nobody can choose it without the private key.</summary>
    public ulong Fingerprint { get; }

    public ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>The first bytes of the public key, so that a node need not try all keys.</summary>
    public ReadOnlySpan<byte> KeyHint => _bytes.AsSpan(HeaderSize - HintSize, HintSize);

    /// <summary>The Ed25519 signature of <see cref="Message"/>.</summary>
    public ReadOnlySpan<byte> Proof => _bytes.AsSpan(HeaderSize);

    // These bytes never occur in valid text.
    private static ReadOnlySpan<byte> Separator => [0x00, 0xC2];

    /// <returns>Null if the size is wrong.</returns>
    public static Signature? Read(ReadOnlySpan<byte> bytes) =>
        bytes.Length == Size ? new(bytes.ToArray()) : null;

    /// <param name="microseconds">
    /// Since 1970. The microseconds also distinguish equal events from one signer.
    /// </param>
    /// <param name="limit">At most <see cref="LimitMax"/>.</param>
    /// <param name="sign">Returns the Ed25519 signature of a message.</param>
    public static Signature Make(
        in SignedContent content, long microseconds, TimeSpan limit, ReadOnlySpan<byte> publicKey,
        Func<byte[], byte[]> sign)
    {
        using ByteBuffer output = new();
        Varint.WriteFixed((ulong)microseconds, TimeSize, output);
        Varint.WriteFixed((ulong)Math.Ceiling(limit.TotalSeconds), LimitSize, output);
        output.Write(publicKey[..HintSize]);
        output.Write(sign(MessageOf(output.Written, content)));
        return new(output.Written.ToArray());
    }

    /// <summary>Finds the signature in a name in wire format. Only a target may follow it.</summary>
    /// <returns>The length of the name before it; -1 if there is none.</returns>
    public static int IndexIn(ReadOnlySpan<byte> wireName)
    {
        int start = wireName.IndexOf(Separator);
        int end = start + SizeInName;
        return start >= 0 && end <= wireName.Length && wireName[..start].IndexOf(EventTarget.Separator) < 0
            && (end == wireName.Length || wireName[end..].StartsWith(EventTarget.Separator))
            ? start
            : -1;
    }

    /// <summary>Strips the signature from a name in wire format.</summary>
    /// <returns>The name with its target, if it has one.</returns>
    public static ByteString TakeFrom(ByteString wireName, out Signature? signature)
    {
        ReadOnlySpan<byte> bytes = wireName.Span;
        int start = IndexIn(bytes);
        signature = start < 0 ? null : Read(bytes.Slice(start + Separator.Length, Size));
        return start < 0 ? wireName : new([.. bytes[..start], .. bytes[(start + SizeInName)..]]);
    }

    /// <returns>The name in wire format, before a target is added.</returns>
    public ByteString AddTo(ByteString name) => new([.. name.Span, .. Separator, .. _bytes]);

    /// <summary>The bytes that were signed, if the signature is for this content.</summary>
    public byte[] Message(in SignedContent content) => MessageOf(_bytes.AsSpan(0, HeaderSize), content);

    private static byte[] MessageOf(ReadOnlySpan<byte> header, in SignedContent content)
    {
        // The prefix keeps a key that also serves SSH from signing anything that SSH would accept.
        using ByteBuffer output = new();
        output.Write("serf-signature-1"u8);
        output.WriteByte((byte)content.Kind);
        output.Write(header);
        Varint.WriteText(content.Name.Span, output);
        Varint.WriteText(content.Target.Span, output);
        output.Write(content.Payload);
        return output.Written.ToArray();
    }
}

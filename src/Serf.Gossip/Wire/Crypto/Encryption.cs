using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Wire.Crypto;

/// <summary>
/// How one node seals what it sends, and what it accepts: AES in GCM mode around a packet or a stream message
/// (<c>docs/protocol/wire.md#encryption</c>), <c>version | nonce (12) | ciphertext | tag (16)</c>. Version 0
/// pads to a whole number of blocks first, version 1 does not. The keyring may change at any time; an empty
/// one means that nothing is sealed, and that sealed streams are refused.
/// </summary>
internal sealed class Encryption
{
    public const int NonceSize = 12;
    public const int TagSize = 16;

    /// <summary>Version and nonce.</summary>
    public const int HeaderSize = 1 + NonceSize;

    private const int BlockSize = 16;

    // Nonces that are fetched from the entropy source at once.
    private const int NonceCount = 64;

    // Slots that remember which key last opened a sender's packets, by a hash of the sender. During a key
    // rotation half of the cluster seals with a key other than the first one, and a wrong attempt costs more
    // than the right one.
    private const int HintCount = 256;

    private readonly IEntropy _entropy;
    private readonly byte[] _nonces = new byte[NonceCount * NonceSize];
    private readonly byte[] _hints = new byte[HintCount];
    private int _nextNonce = NonceCount;

    /// <param name="keyring">Read again for every packet.</param>
    /// <param name="entropy">Source of nonces.</param>
    /// <param name="version">The version of sent packets: 0 for a node that speaks protocol version 1, else
    /// 1.</param>
    public Encryption(Keyring keyring, IEntropy entropy, byte version)
    {
        Invariant.Holds(version <= 1);
        Keyring = keyring;
        _entropy = entropy;
        Version = version;
    }

    /// <inheritdoc cref="GcmCipher.LibraryVersion"/>
    public static string LibraryVersion => GcmCipher.LibraryVersion;

    public Keyring Keyring { get; }

    public byte Version { get; }

    /// <summary>False: clear packets and streams are accepted as well as sealed ones.</summary>
    public bool VerifyIncoming { get; init; } = true;

    /// <summary>False: what is sent is not sealed.</summary>
    public bool VerifyOutgoing { get; init; } = true;

    /// <summary>There is a key.</summary>
    public bool IsOn => !Keyring.IsEmpty;

    /// <summary>Sent packets are sealed.</summary>
    public bool Encrypts => IsOn && VerifyOutgoing;

    /// <summary>Received packets must be sealed.</summary>
    public bool RejectsClear => IsOn && VerifyIncoming;

    /// <summary>The node sends or accepts plaintext, as while a cluster turns encryption on.</summary>
    public bool IsPartial => !VerifyIncoming || !VerifyOutgoing;

    /// <summary>The maximum number of bytes that the seal adds to a packet.</summary>
    public int Overhead => Encrypts ? OverheadOf(Version) : 0;

    /// <summary>Bytes that a packet's budget must leave free, as every peer calculates them.</summary>
    public static int OverheadOf(byte version) => HeaderSize + TagSize + (version == 0 ? BlockSize : 0);

    /// <summary>Bytes after the header: padding, if any, and tag included.</summary>
    public static int BodySize(byte version, int plainSize) =>
        plainSize + PaddingSize(version, plainSize) + TagSize;

    /// <summary>
    /// Describes the faults that <see cref="Decrypt"/> reports, with the same wording as peers.
    /// </summary>
    /// <param name="block">Adds its unknown version or its size. Empty to leave them out.</param>
    public static string Describe(DecryptError error, ReadOnlySpan<byte> block = default) => error switch
    {
        DecryptError.Empty => "cannot decrypt empty payload",
        DecryptError.VersionUnknown => "unsupported encryption version" + (block.IsEmpty ? "" : $" {block[0]}"),
        DecryptError.TooSmall => "payload is too small to decrypt" + (block.IsEmpty ? "" : $": {block.Length}"),
        DecryptError.PaddingInvalid => "payload has an impossible padding",
        _ => "no installed keys could decrypt the message",
    };

    /// <summary>Seals the end of a buffer in place, with the primary key.</summary>
    /// <param name="buffer">Room of <see cref="HeaderSize"/> or more, then the plaintext.</param>
    /// <param name="start">Where the plaintext begins. It ends where the buffer does.</param>
    /// <param name="associated">The label; for a stream, the frame's head followed by the label.</param>
    /// <returns>Where the sealed block begins. The buffer ends with it.</returns>
    public int Encrypt(ByteBuffer buffer, int start, ReadOnlySpan<byte> associated)
    {
        int padding = PaddingSize(Version, buffer.Length - start);
        buffer.GetSpan(padding + TagSize);
        buffer.Advance(padding + TagSize);
        Span<byte> block = buffer.WrittenForUpdate[(start - HeaderSize)..];
        block[0] = Version;
        NextNonce().CopyTo(block[1..]);
        Span<byte> text = block[HeaderSize..^TagSize];
        text[^padding..].Fill((byte)padding);
        Keyring.Keys[0].Encrypt(block[1..HeaderSize], text, block[^TagSize..], associated);
        return start - HeaderSize;
    }

    /// <param name="block">The sealed block.</param>
    /// <param name="associated">The label; for a stream, the frame's head followed by the label.</param>
    /// <param name="plain">Cleared, then filled with what was sealed.</param>
    /// <param name="sourceHash">A hash of the sender. Its last key is tried first.</param>
    public DecryptError Decrypt(
        ReadOnlySpan<byte> block, ReadOnlySpan<byte> associated, ByteBuffer plain, int sourceHash = 0)
    {
        plain.Clear();
        ref byte hint = ref _hints[(uint)sourceHash % HintCount];
        DecryptError error = Open(block, associated, plain.GetSpan(block.Length), out int size, ref hint);
        plain.Advance(size);
        return error;
    }

    /// <summary>
    /// Opens a sealed block inside a buffer. The plaintext replaces the block and ends the buffer. With one
    /// key on the ring that happens in place: a block of many megabytes needs no second buffer. A block that
    /// no key opens is lost.
    /// </summary>
    /// <param name="buffer">Contains the block.</param>
    /// <param name="start">Where the block begins, and then the plaintext.</param>
    /// <param name="size">Bytes of the block. Later bytes in the buffer are dropped.</param>
    /// <param name="associated">The frame's head and the label; not a part of the buffer.</param>
    /// <returns>Null, or the error message for the err reply.</returns>
    public string? OpenEnd(ByteBuffer buffer, int start, int size, ReadOnlySpan<byte> associated)
    {
        Span<byte> block = buffer.WrittenForUpdate.Slice(start, size);
        bool isInPlace = Keyring.Count == 1 && size > HeaderSize;
        using ByteBuffer copy = new();
        Span<byte> plain = isInPlace ? block[HeaderSize..] : copy.GetSpan(size);
        byte hint = 0;
        DecryptError failure = Open(block, associated, plain, out int plainSize, ref hint);
        string? error = failure == DecryptError.None ? null : Describe(failure, block);
        plain[..plainSize].CopyTo(block);
        buffer.Truncate(start + plainSize);
        return error;
    }

    /// <param name="plain">At least as long as what is sealed. It must not overlap the block, except with one
    /// key on the ring: it may then be the ciphertext itself.</param>
    /// <param name="plainSize">Bytes of the plaintext; 0 after an error.</param>
    /// <param name="hint">The key to try first; on return, the key that worked.</param>
    private DecryptError Open(
        ReadOnlySpan<byte> block, ReadOnlySpan<byte> associated, Span<byte> plain, out int plainSize,
        ref byte hint)
    {
        plainSize = 0;
        if (block.IsEmpty)
        {
            return DecryptError.Empty;
        }

        byte version = block[0];
        if (version > 1)
        {
            return DecryptError.VersionUnknown;
        }

        if (block.Length < OverheadOf(version))
        {
            return DecryptError.TooSmall;
        }

        int size = block.Length - HeaderSize - TagSize;
        if (!TryKeys(block, associated, plain[..size], ref hint))
        {
            return DecryptError.NoKeyFits;
        }

        int padding = version == 0 ? plain[size - 1] : 0;
        if (version == 0 && (padding is 0 or > BlockSize || padding > size))
        {
            return DecryptError.PaddingInvalid;
        }

        plainSize = size - padding;
        return DecryptError.None;
    }

    private bool TryKeys(
        ReadOnlySpan<byte> block, ReadOnlySpan<byte> associated, Span<byte> plain, ref byte hint)
    {
        IReadOnlyList<GcmCipher> ring = Keyring.Keys;
        int first = hint < ring.Count ? hint : 0;
        for (int turn = 0; turn < ring.Count; turn++)
        {
            // The hint, then the other keys in the order of the ring.
            int index = turn == 0 ? first : turn <= first ? turn - 1 : turn;
            if (ring[index].TryDecrypt(
                block[1..HeaderSize], block[HeaderSize..^TagSize], block[^TagSize..], plain, associated))
            {
                hint = (byte)Math.Min(index, byte.MaxValue);
                return true;
            }
        }

        return false;
    }

    private static int PaddingSize(byte version, int plainSize) =>
        version == 0 ? BlockSize - (plainSize % BlockSize) : 0;

    private ReadOnlySpan<byte> NextNonce()
    {
        if (_nextNonce == NonceCount)
        {
            _entropy.Fill(_nonces);
            _nextNonce = 0;
        }

        int offset = _nextNonce * NonceSize;
        _nextNonce++;
        return _nonces.AsSpan(offset, NonceSize);
    }
}

/// <summary>Why a sealed block could not be opened.</summary>
internal enum DecryptError : byte
{
    None,
    Empty,

    /// <summary>Neither version 0 nor version 1.</summary>
    VersionUnknown,

    /// <summary>No room for nonce and tag.</summary>
    TooSmall,

    /// <summary>No key on the ring opens it.</summary>
    NoKeyFits,

    /// <summary>Version 0: it was sealed with a key of ours, and padded wrongly.</summary>
    PaddingInvalid,
}

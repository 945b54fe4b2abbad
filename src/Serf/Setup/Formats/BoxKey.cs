using System;
using Serf.Linux.Interop;
using Serf.Linux.Portable;

namespace Serf.Setup.Formats;

/// <summary>A key pair for libsodium's <c>crypto_box</c>, which encrypts and authenticates.</summary>
internal sealed class BoxKey
{
    public const int Size = Sodium.BoxKeySize;

    private readonly byte[] _secret = new byte[Size];

    public BoxKey(ReadOnlySpan<byte> seed) => Public = Sodium.BoxKeysOf(seed, _secret);

    public byte[] Public { get; }

    public static byte[] NewSeed() => Random(Sodium.SeedSize);

    /// <returns>A random nonce, and then the box. Null if the receiver's key is weak.</returns>
    public byte[]? Seal(ReadOnlySpan<byte> plain, ReadOnlySpan<byte> receiver)
    {
        byte[] nonce = Random(Sodium.NonceSize);
        return Sodium.Box(plain, nonce, receiver, _secret) is { } box ? [.. nonce, .. box] : null;
    }

    /// <param name="message">From <see cref="Seal"/>.</param>
    /// <returns>Null if it is damaged, or not from the sender to this key.</returns>
    public byte[]? Open(ReadOnlySpan<byte> message, ReadOnlySpan<byte> sender) => message.Length < Sodium.NonceSize
        ? null
        : Sodium.Unbox(message[Sodium.NonceSize..], message[..Sodium.NonceSize], sender, _secret);

    private static byte[] Random(int size)
    {
        byte[] bytes = new byte[size];
        Libc.FillRandom(bytes);
        return bytes;
    }
}

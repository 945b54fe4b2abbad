using System;
using System.Runtime.InteropServices;

namespace Serf.Posix;

/// <summary>The functions of libsodium that the program uses. Any thread.</summary>
/// <remarks>
/// Nothing may call <c>sodium_init</c>, which would link most primitives of the library. It prepares random
/// numbers and guarded memory, on which these functions do not depend, and it selects vector instructions.
/// Without it they run the portable code, with the same results. Serf.csproj leaves out the vector code.
/// </remarks>
internal static partial class Sodium
{
    public const int PublicKeySize = 32;
    public const int SignatureSize = 64;
    public const int SeedSize = 32;

    /// <summary>Bytes of an Ed25519 private key: the seed, then the public key.</summary>
    public const int PrivateKeySize = SeedSize + PublicKeySize;

    public const int SaltSize = 16;
    public const int BoxKeySize = 32;
    public const int NonceSize = 24;
    public const int TagSize = 16;

    private const string Library = "sodium";

    // Argon2id, version 1.3.
    private const int Argon2Id = 2;

    public static string Version() => Marshal.PtrToStringUTF8(GetVersion()) ?? "";

    /// <summary>Checks an Ed25519 signature. libsodium refuses weak keys and second forms of a
    /// signature.</summary>
    public static bool Verify(
        ReadOnlySpan<byte> publicKey, ReadOnlySpan<byte> message, ReadOnlySpan<byte> signature) =>
        publicKey.Length == PublicKeySize && signature.Length == SignatureSize
        && VerifyDetached(signature, message, (ulong)message.Length, publicKey) == 0;

    /// <summary>Computes the Ed25519 private key of a seed.</summary>
    public static byte[] PrivateKeyOf(ReadOnlySpan<byte> seed)
    {
        byte[] key = new byte[PrivateKeySize];
        _ = MakeKeyPair(stackalloc byte[PublicKeySize], key, seed[..SeedSize]);
        return key;
    }

    /// <param name="privateKey">From <see cref="PrivateKeyOf"/>. With a wrong public half, signatures would
    /// reveal the key.</param>
    public static byte[] Sign(ReadOnlySpan<byte> privateKey, ReadOnlySpan<byte> message)
    {
        byte[] signature = new byte[SignatureSize];
        _ = SignDetached(signature, out _, message, (ulong)message.Length, privateKey[..PrivateKeySize]);
        return signature;
    }

    /// <summary>Derives a key from a passphrase with Argon2id.</summary>
    /// <returns>False if there is not enough memory.</returns>
    public static bool TryDeriveKey(
        Span<byte> key, ReadOnlySpan<byte> passphrase, ReadOnlySpan<byte> salt, int passes, int kibibytes) =>
        HashPassword(
            key, (ulong)key.Length, passphrase, (ulong)passphrase.Length, salt[..SaltSize], (ulong)passes,
            (nuint)kibibytes * 1024, Argon2Id) == 0;

    /// <summary>Encrypts with XChaCha20-Poly1305.</summary>
    /// <returns>The ciphertext, then the tag.</returns>
    public static byte[] Seal(ReadOnlySpan<byte> plain, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> key)
    {
        byte[] box = new byte[TagSize + plain.Length];
        _ = SealBox(box, 0, plain, (ulong)plain.Length, 0, 0, 0, nonce[..NonceSize], key[..BoxKeySize]);
        return box;
    }

    /// <summary>Decrypts the result of <see cref="Seal"/>.</summary>
    /// <returns>False if the key is wrong or the box is damaged.</returns>
    public static bool TryOpen(
        Span<byte> plain, ReadOnlySpan<byte> box, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> key) =>
        box.Length == TagSize + plain.Length
        && OpenBox(plain, 0, 0, box, (ulong)box.Length, 0, 0, nonce[..NonceSize], key[..BoxKeySize]) == 0;

    [LibraryImport(Library, EntryPoint = "sodium_version_string")]
    private static partial nint GetVersion();

    [LibraryImport(Library, EntryPoint = "crypto_sign_ed25519_seed_keypair")]
    private static partial int MakeKeyPair(
        Span<byte> publicKey, Span<byte> privateKey, ReadOnlySpan<byte> seed);

    [LibraryImport(Library, EntryPoint = "crypto_sign_ed25519_detached")]
    private static partial int SignDetached(
        Span<byte> signature, out ulong signatureSize, ReadOnlySpan<byte> message, ulong size,
        ReadOnlySpan<byte> privateKey);

    [LibraryImport(Library, EntryPoint = "crypto_pwhash_argon2id")]
    private static partial int HashPassword(
        Span<byte> key, ulong keySize, ReadOnlySpan<byte> password, ulong passwordSize,
        ReadOnlySpan<byte> salt, ulong passes, nuint memorySize, int algorithm);

    [LibraryImport(Library, EntryPoint = "crypto_aead_xchacha20poly1305_ietf_encrypt")]
    private static partial int SealBox(
        Span<byte> box, nint boxSize, ReadOnlySpan<byte> plain, ulong size, nint extra, ulong extraSize,
        nint unused, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> key);

    [LibraryImport(Library, EntryPoint = "crypto_aead_xchacha20poly1305_ietf_decrypt")]
    private static partial int OpenBox(
        Span<byte> plain, nint plainSize, nint unused, ReadOnlySpan<byte> box, ulong size, nint extra,
        ulong extraSize, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> key);

    [LibraryImport(Library, EntryPoint = "crypto_sign_ed25519_verify_detached")]
    private static partial int VerifyDetached(
        ReadOnlySpan<byte> signature, ReadOnlySpan<byte> message, ulong size, ReadOnlySpan<byte> publicKey);
}

using System;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Linux.Portable;

/// <summary>The functions of libsodium that the program uses. Any thread.</summary>
/// <remarks>
/// Each cryptographic function first calls <see cref="Initialize"/>, as the library requires. A process that
/// uses no signatures therefore never waits for the library's source of random numbers.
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

    private static volatile bool _isInitialized;

    /// <summary>
    /// Calls <c>sodium_init</c>, which is safe to repeat and to call from several threads. Without
    /// <c>getrandom</c>, it waits until the kernel has collected entropy.
    /// </summary>
    /// <exception cref="SerfException">The system has no random numbers, or the library fails.</exception>
    public static void Initialize()
    {
        if (_isInitialized)
        {
            return;
        }

        // Without random numbers, the library would abort the process and give no reason.
        Libc.FillRandom(stackalloc byte[1]);
        if (InitializeLibrary() < 0)
        {
            throw new SerfException("cannot initialize libsodium");
        }

        _isInitialized = true;
    }

    /// <summary>Reads a constant, so it also works where the library cannot be initialized.</summary>
    public static string Version() => Marshal.PtrToStringUTF8(GetVersion()) ?? "";

    /// <summary>Checks an Ed25519 signature. libsodium refuses weak keys and second forms of a
    /// signature.</summary>
    public static bool Verify(
        ReadOnlySpan<byte> publicKey, ReadOnlySpan<byte> message, ReadOnlySpan<byte> signature)
    {
        Initialize();
        return publicKey.Length == PublicKeySize && signature.Length == SignatureSize
            && VerifyDetached(signature, message, (ulong)message.Length, publicKey) == 0;
    }

    /// <summary>Computes the Ed25519 private key of a seed.</summary>
    public static byte[] PrivateKeyOf(ReadOnlySpan<byte> seed)
    {
        Initialize();
        byte[] key = new byte[PrivateKeySize];
        _ = MakeKeyPair(stackalloc byte[PublicKeySize], key, seed[..SeedSize]);
        return key;
    }

    /// <param name="privateKey">From <see cref="PrivateKeyOf"/>. With a wrong public half, signatures would
    /// reveal the key.</param>
    public static byte[] Sign(ReadOnlySpan<byte> privateKey, ReadOnlySpan<byte> message)
    {
        Initialize();
        byte[] signature = new byte[SignatureSize];
        _ = SignDetached(signature, out _, message, (ulong)message.Length, privateKey[..PrivateKeySize]);
        return signature;
    }

    /// <summary>Derives a key from a passphrase with Argon2id.</summary>
    /// <returns>False if there is not enough memory.</returns>
    public static bool TryDeriveKey(
        Span<byte> key, ReadOnlySpan<byte> passphrase, ReadOnlySpan<byte> salt, int passes, int kibibytes)
    {
        Initialize();
        return HashPassword(
            key, (ulong)key.Length, passphrase, (ulong)passphrase.Length, salt[..SaltSize], (ulong)passes,
            (nuint)kibibytes * 1024, Argon2Id) == 0;
    }

    /// <summary>Encrypts with XChaCha20-Poly1305.</summary>
    /// <returns>The ciphertext, then the tag.</returns>
    public static byte[] Seal(ReadOnlySpan<byte> plain, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> key)
    {
        Initialize();
        byte[] box = new byte[TagSize + plain.Length];
        _ = SealBox(box, 0, plain, (ulong)plain.Length, 0, 0, 0, nonce[..NonceSize], key[..BoxKeySize]);
        return box;
    }

    /// <summary>Decrypts the result of <see cref="Seal"/>.</summary>
    /// <returns>False if the key is wrong or the box is damaged.</returns>
    public static bool TryOpen(
        Span<byte> plain, ReadOnlySpan<byte> box, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> key)
    {
        Initialize();
        return box.Length == TagSize + plain.Length
            && OpenBox(plain, 0, 0, box, (ulong)box.Length, 0, 0, nonce[..NonceSize], key[..BoxKeySize]) == 0;
    }

    /// <summary>Computes the key pair of a seed for <see cref="Box"/>.</summary>
    /// <returns>The public key.</returns>
    public static byte[] BoxKeysOf(ReadOnlySpan<byte> seed, Span<byte> secretKey)
    {
        Initialize();
        byte[] publicKey = new byte[BoxKeySize];
        _ = MakeBoxKeyPair(publicKey, secretKey[..BoxKeySize], seed[..SeedSize]);
        return publicKey;
    }

    /// <summary>Encrypts with X25519 and XSalsa20-Poly1305.</summary>
    /// <returns>Null if the public key is weak.</returns>
    public static byte[]? Box(
        ReadOnlySpan<byte> plain, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> publicKey, ReadOnlySpan<byte> secretKey)
    {
        Initialize();
        byte[] box = new byte[TagSize + plain.Length];
        int result = BoxEasy(
            box, plain, (ulong)plain.Length, nonce[..NonceSize], publicKey[..BoxKeySize], secretKey[..BoxKeySize]);
        return result == 0 ? box : null;
    }

    /// <summary>Decrypts the result of <see cref="Box"/>.</summary>
    /// <returns>Null if a key is wrong or the box is damaged.</returns>
    public static byte[]? Unbox(
        ReadOnlySpan<byte> box, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> publicKey, ReadOnlySpan<byte> secretKey)
    {
        Initialize();
        byte[] plain = new byte[Math.Max(box.Length - TagSize, 0)];
        int result = OpenBoxEasy(
            plain, box, (ulong)box.Length, nonce[..NonceSize], publicKey[..BoxKeySize], secretKey[..BoxKeySize]);
        return result == 0 ? plain : null;
    }

    /// <summary>Computes BLAKE2b with a result of 32 bytes.</summary>
    public static byte[] Hash(ReadOnlySpan<byte> bytes)
    {
        Initialize();
        byte[] hash = new byte[32];
        _ = Blake2b(hash, (nuint)hash.Length, bytes, (ulong)bytes.Length, 0, 0);
        return hash;
    }

    [LibraryImport(Library, EntryPoint = "crypto_generichash_blake2b")]
    private static partial int Blake2b(
        Span<byte> hash, nuint hashSize, ReadOnlySpan<byte> bytes, ulong size, nint key, nuint keySize);

    [LibraryImport(Library, EntryPoint = "crypto_box_seed_keypair")]
    private static partial int MakeBoxKeyPair(Span<byte> publicKey, Span<byte> secretKey, ReadOnlySpan<byte> seed);

    [LibraryImport(Library, EntryPoint = "crypto_box_easy")]
    private static partial int BoxEasy(
        Span<byte> box, ReadOnlySpan<byte> plain, ulong size, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> publicKey,
        ReadOnlySpan<byte> secretKey);

    [LibraryImport(Library, EntryPoint = "crypto_box_open_easy")]
    private static partial int OpenBoxEasy(
        Span<byte> plain, ReadOnlySpan<byte> box, ulong size, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> publicKey,
        ReadOnlySpan<byte> secretKey);

    [LibraryImport(Library, EntryPoint = "sodium_init")]
    private static partial int InitializeLibrary();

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

using System;
using System.Runtime.InteropServices;

namespace Serf.Posix;

/// <summary>The functions of libsodium that the program uses. Any thread.</summary>
internal static partial class Sodium
{
    private const string Library = "sodium";
    private const int PublicKeySize = 32;
    private const int SignatureSize = 64;

    /// <summary>Checks an Ed25519 signature. libsodium refuses weak keys and second forms of a
    /// signature.</summary>
    public static bool Verify(
        ReadOnlySpan<byte> publicKey, ReadOnlySpan<byte> message, ReadOnlySpan<byte> signature) =>
        publicKey.Length == PublicKeySize && signature.Length == SignatureSize
        && VerifyDetached(signature, message, (ulong)message.Length, publicKey) == 0;

    [LibraryImport(Library, EntryPoint = "crypto_sign_ed25519_verify_detached")]
    private static partial int VerifyDetached(
        ReadOnlySpan<byte> signature, ReadOnlySpan<byte> message, ulong size, ReadOnlySpan<byte> publicKey);
}

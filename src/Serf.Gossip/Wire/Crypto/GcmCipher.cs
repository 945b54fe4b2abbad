using System;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Serf.Wire.Crypto;

/// <summary>
/// A key of AES-GCM. Its cipher is made on first use and kept, because a key schedule for every packet would
/// cost more than the packet. The program that ships has the cipher inside (GcmCipher.c). Under the JIT,
/// where tests run, the .NET class does the same work with the host's OpenSSL. `make simtrace` compares the
/// two.
/// </summary>
internal sealed partial class GcmCipher(ReadOnlySpan<byte> key) : IDisposable
{
    private const string LinkedSwitch = "Serf.LinkedCipher";

    private readonly byte[] _key = key.ToArray();
    private AesGcm? _managed;
    private nint _native;

    /// <summary>The version of OpenSSL that is linked into the program.</summary>
    public static string LibraryVersion =>
        IsLinked ? Marshal.PtrToStringUTF8(Library()) ?? "" : "of this machine";

    public ReadOnlySpan<byte> Key => _key;

    private AesGcm Managed => _managed ??= new AesGcm(_key, Encryption.TagSize);

    private nint Native
    {
        get
        {
            _native = _native == 0 ? Create(_key, _key.Length) : _native;
            return _native != 0 ? _native : throw new CryptographicException("no memory for a cipher");
        }
    }

    /// <summary>
    /// Whether GcmCipher.c is linked into the program. build/static-link.targets sets this for the ahead-of-time
    /// compiler, which then leaves out the other branch.
    /// </summary>
    [FeatureSwitchDefinition(LinkedSwitch)]
    private static bool IsLinked => AppContext.TryGetSwitch(LinkedSwitch, out bool isOn) && isOn;

    /// <summary>Encrypts <paramref name="text"/> in place and writes the tag.</summary>
    public void Encrypt(ReadOnlySpan<byte> nonce, Span<byte> text, Span<byte> tag, ReadOnlySpan<byte> associated)
    {
        if (!IsLinked)
        {
            Managed.Encrypt(nonce, text, text, tag, associated);
        }
        else if (Encrypt(Native, nonce, associated, associated.Length, text, text.Length, tag) == 0)
        {
            throw new CryptographicException();
        }
    }

    /// <summary>
    /// Decrypts <paramref name="text"/> into <paramref name="plain"/>, which may be the same memory.
    /// </summary>
    /// <returns>False if the tag does not match. <paramref name="plain"/> is then zeroed.</returns>
    public bool TryDecrypt(
        ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> text, ReadOnlySpan<byte> tag, Span<byte> plain,
        ReadOnlySpan<byte> associated)
    {
        if (IsLinked)
        {
            return Open(Native, nonce, associated, associated.Length, text, plain, text.Length, tag) != 0;
        }

        try
        {
            Managed.Decrypt(nonce, text, tag, plain, associated);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    public void Dispose()
    {
        _managed?.Dispose();
        _managed = null;
        if (_native != 0)
        {
            Free(_native);
            _native = 0;
        }

        CryptographicOperations.ZeroMemory(_key);
    }

    [LibraryImport("serf-cipher", EntryPoint = "serf_cipher_library")]
    private static partial nint Library();

    [LibraryImport("serf-cipher", EntryPoint = "serf_cipher_new")]
    private static partial nint Create(ReadOnlySpan<byte> key, int size);

    [LibraryImport("serf-cipher", EntryPoint = "serf_cipher_free")]
    private static partial void Free(nint cipher);

    [LibraryImport("serf-cipher", EntryPoint = "serf_cipher_seal")]
    private static partial int Encrypt(
        nint cipher, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> associated, int associatedSize,
        Span<byte> text, int size, Span<byte> tag);

    [LibraryImport("serf-cipher", EntryPoint = "serf_cipher_open")]
    private static partial int Open(
        nint cipher, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> associated, int associatedSize,
        ReadOnlySpan<byte> text, Span<byte> plain, int size, ReadOnlySpan<byte> tag);
}

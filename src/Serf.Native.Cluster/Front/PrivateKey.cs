using System;
using System.IO;
using Org.BouncyCastle.Math.EC.Rfc8032;

namespace Serf.Native.Front;

/// <summary>An Ed25519 key from <c>serf keygen -sign</c> (<c>docs/protocol/signatures.md#key-files</c>).</summary>
internal sealed class PrivateKey
{
    private const string Mark = "serf-signing-key";
    private const int FileLengthMax = 1024;

    private readonly byte[] _seed;

    private PrivateKey(byte[] seed)
    {
        _seed = seed;
        Ed25519.GeneratePublicKey(seed, PublicKey);
    }

    public byte[] PublicKey { get; } = new byte[Ed25519.PublicKeySize];

    /// <param name="option">Names the text in errors, which never quote it.</param>
    /// <exception cref="ArgumentException">The text is no usable key.</exception>
    public static PrivateKey Parse(string text, string option) => text.TrimStart('\uFEFF').Trim().Split(' ') switch
    {
        [Mark, "1", "plain", string data] => Decode(data) ?? throw new ArgumentException($"{option} is damaged."),
        [Mark, "1", "argon2id", ..] => throw new ArgumentException(
            $"{option} has a passphrase. Create a key without one: serf keygen -sign=FILE"),
        [Mark, ..] => throw new ArgumentException($"{option} is damaged, or needs a newer library."),
        _ => throw new ArgumentException($"{option} is not the content of a file from 'serf keygen -sign=FILE'."),
    };

    /// <inheritdoc cref="Parse"/>
    public static PrivateKey Read(string path, string option)
    {
        if (path.Contains(Mark + " ", StringComparison.Ordinal))
        {
            throw new ArgumentException($"{option} has a key instead of a path. Use SigningKey for that.");
        }

        try
        {
            using StreamReader file = File.OpenText(path);
            char[] text = new char[FileLengthMax];
            return Parse(new string(text, 0, file.ReadBlock(text)), $"The file of {option}");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new ArgumentException($"{option} cannot be read: {exception.Message}", exception);
        }
    }

    /// <summary>Any thread.</summary>
    public byte[] Sign(byte[] message)
    {
        byte[] signature = new byte[Ed25519.SignatureSize];
        Ed25519.Sign(_seed, 0, PublicKey, 0, message, 0, message.Length, signature, 0);
        return signature;
    }

    // The public half is computed again, so that a damaged file does not pass as another key.
    private static PrivateKey? Decode(string data)
    {
        byte[] stored = new byte[Ed25519.SecretKeySize + Ed25519.PublicKeySize];
        if (!Convert.TryFromBase64String(data, stored, out int size) || size != stored.Length)
        {
            return null;
        }

        PrivateKey key = new(stored[..Ed25519.SecretKeySize]);
        return stored.AsSpan(Ed25519.SecretKeySize).SequenceEqual(key.PublicKey) ? key : null;
    }
}

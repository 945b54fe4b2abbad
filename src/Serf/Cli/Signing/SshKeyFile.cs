using System;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Cli.Signing;

/// <summary>Recognizes the key files of OpenSSH, and reads an Ed25519 public key.</summary>
internal static class SshKeyFile
{
    private const string Kind = "ssh-ed25519";

    /// <summary>The bytes before an Ed25519 public key in the encoding of RFC 8709.</summary>
    public static ReadOnlySpan<byte> KeyPrefix => "\0\0\0\vssh-ed25519\0\0\0\u0020"u8;

    /// <returns>Null if the text is not an OpenSSH key file.</returns>
    /// <exception cref="SerfException">It is an OpenSSH key file, but not an Ed25519 public key.</exception>
    public static byte[]? PublicKeyOf(string text)
    {
        if (text.StartsWith("-----BEGIN OPENSSH PRIVATE KEY-----", StringComparison.Ordinal))
        {
            throw new SerfException(
                "this is an OpenSSH private key; load it with ssh-add, and pass its .pub file");
        }

        byte[] blob = new byte[KeyPrefix.Length + Sodium.PublicKeySize];
        return text.Replace('\t', ' ').Split(' ') switch
        {
            [Kind, string data, ..] =>
                (Convert.TryFromBase64String(data, blob, out int size) ? KeyOf(blob.AsSpan(0, size)) : null)
                ?? throw new SerfException("the OpenSSH public key is damaged"),
            [_, ['A', 'A', 'A', 'A', ..], ..] =>
                throw new SerfException($"only OpenSSH keys of the type {Kind} can sign"),
            _ => null,
        };
    }

    /// <returns>Null if the encoded key is of another type.</returns>
    public static byte[]? KeyOf(ReadOnlySpan<byte> blob) =>
        blob.Length == KeyPrefix.Length + Sodium.PublicKeySize && blob.StartsWith(KeyPrefix)
            ? blob[KeyPrefix.Length..].ToArray()
            : null;
}

using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Cli.Signing;

/// <summary>The text of a private key file. See docs/protocol/signatures.md#key-files.</summary>
internal static class SigningKeyFile
{
    public const string Mark = "serf-signing-key";

    private const string Version = "1";
    private const string Plain = "plain";
    private const string Encrypted = "argon2id";

    // Argon2id cost for new files: the passes and memory of RFC 9106's second recommended option.
    private const int Passes = 3;
    private const int Kibibytes = 64 * 1024;

    // A file must not make the program run for minutes or take all memory. The minimum is libsodium's.
    private const int PassesMax = 16;
    private const int KibibytesMin = 8;
    private const int KibibytesMax = 1024 * 1024;

    private const int BoxOffset = Sodium.SaltSize + Sodium.NonceSize;
    private const int EncryptedSize = BoxOffset + Sodium.TagSize + Sodium.SeedSize;

    public static bool IsOne(string text) => text.StartsWith(Mark + " ", StringComparison.Ordinal);

    public static bool NeedsPassphrase(string text) => text.Split(' ') is [Mark, Version, Encrypted, ..];

    /// <param name="passphrase">Null for a plain file.</param>
    /// <exception cref="SerfException">There are no random numbers, or not enough memory.</exception>
    public static string Format(byte[] privateKey, byte[]? passphrase)
    {
        if (passphrase is null)
        {
            return $"{Mark} {Version} {Plain} {Convert.ToBase64String(privateKey)}\n";
        }

        byte[] data = new byte[EncryptedSize];
        Libc.FillRandom(data.AsSpan(0, BoxOffset));
        byte[] key = Derive(passphrase, data, Passes, Kibibytes);
        Sodium.Seal(privateKey.AsSpan(0, Sodium.SeedSize), data.AsSpan(Sodium.SaltSize), key)
            .CopyTo(data, BoxOffset);
        Array.Clear(key);
        return $"{Mark} {Version} {Encrypted} {Passes} {Kibibytes} {Convert.ToBase64String(data)}\n";
    }

    /// <param name="text">Without whitespace around it.</param>
    /// <param name="passphrase">Returns the spellings to try. Called only for a well-formed file that needs
    /// a passphrase.</param>
    /// <returns>The private key.</returns>
    /// <exception cref="SerfException">The reason. It never quotes the file.</exception>
    public static byte[] Parse(string text, Func<List<byte[]>> passphrase) => text.Split(' ') switch
    {
        [Mark, Version, Plain, string data] => Check(Decode(data, Sodium.PrivateKeySize)),
        [Mark, Version, Encrypted, string passes, string kibibytes, string data] => Decrypt(
            Decode(data, EncryptedSize), Cost(passes, 1, PassesMax),
            Cost(kibibytes, KibibytesMin, KibibytesMax), passphrase()),
        [Mark, not Version, ..] => throw new SerfException(
            "the file has an unknown format version; it may need a newer serf"),
        [Mark, ..] => throw Damaged(),
        [""] => throw new SerfException("it is empty"),
        _ => throw new SerfException("not a signing key; create one with 'serf keygen -sign FILE'"),
    };

    // The public half is computed again, so that a damaged file does not pass as another key.
    private static byte[] Check(byte[] stored)
    {
        byte[] key = Sodium.PrivateKeyOf(stored);
        bool isWhole = key.AsSpan().SequenceEqual(stored);
        Array.Clear(stored);
        return isWhole ? key : throw Damaged();
    }

    private static byte[] Decrypt(byte[] data, int passes, int kibibytes, List<byte[]> spellings)
    {
        byte[] seed = new byte[Sodium.SeedSize];
        bool isOpen = false;
        for (int index = 0; index < spellings.Count && !isOpen; index++)
        {
            byte[] key = Derive(spellings[index], data, passes, kibibytes);
            isOpen = Sodium.TryOpen(seed, data.AsSpan(BoxOffset), data.AsSpan(Sodium.SaltSize), key);
            Array.Clear(key);
        }

        byte[] privateKey = Sodium.PrivateKeyOf(seed);
        spellings.ForEach(Array.Clear);
        Array.Clear(seed);
        return isOpen ? privateKey : throw new SerfException("wrong passphrase, or the file is damaged");
    }

    private static byte[] Derive(byte[] passphrase, byte[] salt, int passes, int kibibytes)
    {
        byte[] key = new byte[Sodium.BoxKeySize];
        return Sodium.TryDeriveKey(key, passphrase, salt, passes, kibibytes)
            ? key
            : throw new SerfException($"the passphrase needs {kibibytes} KiB of free memory");
    }

    private static byte[] Decode(string text, int size)
    {
        byte[] bytes = new byte[size];
        return Convert.TryFromBase64String(text, bytes, out int count) && count == size
            ? bytes
            : throw Damaged();
    }

    private static int Cost(string text, int least, int most) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int cost)
        && cost >= least && cost <= most
            ? cost
            : throw new SerfException($"a cost parameter of the file is not between {least} and {most}");

    private static SerfException Damaged() => new("the file is damaged");
}

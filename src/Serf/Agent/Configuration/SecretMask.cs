using System;
using System.Buffers;
using System.IO;
using Serf.Agent.Files;
using Serf.Linux.Interop;

namespace Serf.Agent.Configuration;

/// <summary>
/// Keeps a secret out of messages when it was passed in place of a path or of another argument
/// (<c>docs/security.md#files</c>).
/// </summary>
internal static class SecretMask
{
    public const string Hidden = "(not shown: it may be a secret)";

    /// <summary>A shorter token may equal the name of a file by chance.</summary>
    public const int DistinctTokenLengthMin = 16;

    // The characters of the shortest gossip key, without its padding.
    private const int KeyLengthMin = 22;

    // A gossip key of 24 bytes is the only one without padding.
    private const int UnpaddedKeyLength = 32;

    private static readonly SearchValues<char> _base64 =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");

    /// <summary>Hides text that has the form of a key, or of a file with keys.</summary>
    public static string Text(string text) => HasKey(text) && Libc.CheckAccess(text) != 0 ? Hidden : text;

    /// <summary>
    /// For the path of a secret. A token or a passphrase can be any text, so this shows only what is
    /// evidently a path.
    /// </summary>
    public static string PathOfSecret(string path) =>
        path.Length == 0 || Libc.CheckAccess(path) == 0 || (IsPath(path) && !HasKey(path)) ? path : Hidden;

    /// <summary>For a file that must exist. Also hides a long name that may be a token.</summary>
    public static string PathOrToken(string path) =>
        path.Length < DistinctTokenLengthMin || path.AsSpan().ContainsAny('.', '/')
            ? Text(path)
            : PathOfSecret(path);

    /// <summary>
    /// The text can hardly be the path of a file that is yet to be created. This is stricter than
    /// <see cref="Text"/>: directories often have hexadecimal names, and long names with capitals.
    /// </summary>
    public static bool IsEvidentKey(string text)
    {
        ReadOnlySpan<char> bare = TextFile.Bare(text);
        ReadOnlySpan<char> digits = bare.TrimEnd('=');
        bool isWhole = bare.Length == UnpaddedKeyLength || digits.Length < bare.Length;
        return IsKeyFile(text)
            || (isWhole && digits.Length >= KeyLengthMin && !digits.ContainsAnyExcept(_base64)
                && HasBothCases(digits) && !BeginsWithDirectory(text));
    }

    private static bool IsPath(string text) =>
        text is ['/', ..] or ['~', '/', ..] || BeginsWithDirectory(text)
        || Path.GetExtension(text) is ".json" or ".key" or ".keys" or ".pub" or ".token" or ".txt";

    private static bool BeginsWithDirectory(string text) =>
        text.Length > 1 && text.IndexOf('/', 1) is > 0 and int end && ConfigFile.IsDirectory(text[..end]);

    private static bool IsKeyFile(string text) =>
        text.Contains("serf-signing-key ", StringComparison.Ordinal)
        || text.Contains("PRIVATE KEY", StringComparison.Ordinal)
        || text.Contains("\":", StringComparison.Ordinal)
        || text.Contains("[\"", StringComparison.Ordinal)
        || (text.TrimStart().StartsWith('[') && text.Contains('"', StringComparison.Ordinal));

    private static bool HasKey(string text)
    {
        if (IsKeyFile(text))
        {
            return true;
        }

        // Base64 has slashes, so a key without padding differs from a path only by its first directory.
        ReadOnlySpan<char> rest = TextFile.Bare(text);
        if (!rest.ContainsAnyExcept(_base64))
        {
            return IsRandom(rest) && !BeginsWithDirectory(text);
        }

        for (int end; (end = rest.IndexOfAnyExcept(_base64)) >= 0; rest = rest[(end + 1)..])
        {
            if (rest[end] is '=' or '"' && IsRandom(rest[..end]))
            {
                return true;
            }
        }

        return false;
    }

    // Long base64 has letters of both cases. Hexadecimal digits have no letter after F.
    private static bool IsRandom(ReadOnlySpan<char> text) => text.Length >= KeyLengthMin
        && (HasBothCases(text) || !(text.ContainsAnyInRange('g', 'z') || text.ContainsAnyInRange('G', 'Z')));

    private static bool HasBothCases(ReadOnlySpan<char> text) =>
        text.ContainsAnyInRange('a', 'z') && text.ContainsAnyInRange('A', 'Z');
}

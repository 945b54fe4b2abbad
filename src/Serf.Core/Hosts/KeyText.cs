using System;
using System.Buffers;

namespace Serf.Hosts;

/// <summary>Recognizes text that has the form of a key, or of a file with keys, to keep it out of messages.</summary>
internal static class KeyText
{
    public const string Hidden = "(not shown: it may be a secret)";

    // The characters of the shortest gossip key, without its padding.
    private const int KeyLengthMin = 22;

    // A gossip key of 24 bytes is the only one without padding.
    private const int UnpaddedKeyLength = 32;

    private static readonly SearchValues<char> _base64 =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/");

    /// <summary>Stricter than <see cref="IsIn"/>: the whole text is a key, or a file with keys.</summary>
    public static bool IsEvident(string text, Func<string, bool> isPath)
    {
        ReadOnlySpan<char> bare = KeyringText.Bare(text);
        ReadOnlySpan<char> digits = bare.TrimEnd('=');
        bool isWhole = bare.Length == UnpaddedKeyLength || digits.Length < bare.Length;
        return IsKeyFile(text)
            || (isWhole && digits.Length >= KeyLengthMin && !digits.ContainsAnyExcept(_base64)
                && HasBothCases(digits) && !isPath(text));
    }

    private static bool IsKeyFile(string text) =>
        text.Contains("serf-signing-key ", StringComparison.Ordinal)
        || text.Contains("PRIVATE KEY", StringComparison.Ordinal)
        || text.Contains("\":", StringComparison.Ordinal)
        || text.Contains("[\"", StringComparison.Ordinal)
        || (text.TrimStart().StartsWith('[') && text.Contains('"', StringComparison.Ordinal));

    /// <param name="isPath">Whether text that could be a key without padding is a path instead.</param>
    public static bool IsIn(string text, Func<string, bool> isPath)
    {
        if (IsKeyFile(text))
        {
            return true;
        }

        // Base64 has slashes, so a key without padding differs from a path only by its first directory.
        ReadOnlySpan<char> rest = KeyringText.Bare(text);
        if (!rest.ContainsAnyExcept(_base64))
        {
            return IsRandom(rest) && !isPath(text);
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

using System;
using System.IO.Hashing;
using System.Buffers;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Hosts;

/// <summary>Finds the tokens of <c>serf invite</c> in a text, so that no log or error shows them.</summary>
internal static class TokenText
{
    public const string Prefix = "serf1:";

    // A shorter text ends within the inviter's public key. A host may be named "serf1" too.
    private const int SecretStart = 43;

    private static readonly SearchValues<char> _letters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");

    /// <returns>The same string if it has no token.</returns>
    public static string Hide(string text)
    {
        for (int start = 0; (start = text.IndexOf(Prefix, start, StringComparison.Ordinal)) >= 0;)
        {
            start += Prefix.Length;
            int length = text.AsSpan(start).IndexOfAnyExcept(_letters) is >= 0 and int end ? end : text.Length - start;
            text = length < SecretStart ? text : $"{text[..start]}(not shown){text[(start + length)..]}";
        }

        return text;
    }

    public static bool IsIn(string text) => !ReferenceEquals(Hide(text), text);

    /// <returns>Null, or why a node may not have these tags, which every member would serve.</returns>
    public static string? RefusalOf(Tags tags)
    {
        foreach ((ByteString key, ByteString value) in tags.Entries)
        {
            if (IsIn(key.ToString()) || IsIn(value.ToString()))
            {
                return "a tag must not contain a token from 'serf invite'";
            }
        }

        return null;
    }

    /// <summary>The four bytes at the end of a token.</summary>
    public static byte[] ChecksumOf(ReadOnlySpan<byte> content) => Crc32.Hash(content);
}

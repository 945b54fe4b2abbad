using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Wire.Crypto;

namespace Serf.Hosts;

/// <summary>Keys as text: in a setting, and in a keyring file (<c>docs/protocol/agent.md#keyring-file</c>).</summary>
internal static class KeyringText
{
    /// <summary>One key per line, the primary one first. There is no newline at the end.</summary>
    public static string Of(Keyring keyring)
    {
        string[] keys = new string[keyring.Count];
        for (int index = 0; index < keys.Length; index++)
        {
            keys[index] = Convert.ToBase64String(keyring.KeyAt(index));
        }

        return keys.Length == 0 ? "[]" : "[\n  \"" + string.Join("\",\n  \"", keys) + "\"\n]";
    }

    /// <summary>Decodes no key, one, or several with commas between them. It does not check their sizes.</summary>
    /// <param name="keys">After an error, those before the wrong one.</param>
    /// <param name="count">The number of entries in the list.</param>
    /// <returns>Null, or the error of <see cref="Base64Text.Decode"/>.</returns>
    public static string? ParseList(string text, out List<byte[]> keys, out int count)
    {
        string[] entries = Bare(text).Length == 0 ? [] : text.Split(',');
        (keys, count) = ([], entries.Length);
        foreach (string entry in entries)
        {
            if (Base64Text.Decode(Bare(entry), out byte[] key) is { } error)
            {
                return error;
            }

            keys.Add(key);
        }

        return null;
    }

    /// <summary>
    /// Removes invisible characters around a key or token: whitespace, byte-order marks, the end-of-file
    /// character of Windows, and zero-width characters, which text pasted from web pages may contain.
    /// </summary>
    public static string Bare(string text)
    {
        char[] letters = text.ToCharArray();
        int start = Array.FindIndex(letters, IsVisible);
        return start < 0 ? "" : text[start..(Array.FindLastIndex(letters, IsVisible) + 1)];
    }

    private static bool IsVisible(char letter) => !char.IsWhiteSpace(letter) && !char.IsControl(letter)
        && char.GetUnicodeCategory(letter) != UnicodeCategory.Format;
}

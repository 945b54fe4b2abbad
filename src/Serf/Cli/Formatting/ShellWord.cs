using System;
using System.Text;
using Serf.Primitives.Text;

namespace Serf.Cli.Formatting;

/// <summary>Quotes an argument: safe to print, and the same bytes for any POSIX shell.</summary>
internal static class ShellWord
{
    /// <param name="word">In the form of <see cref="ByteText"/>.</param>
    public static string Of(string word)
    {
        if (word.Length > 0 && Array.TrueForAll(
            word.ToCharArray(),
            static letter => char.IsAsciiLetterOrDigit(letter) || "-_=.,:/%+@".Contains(letter)))
        {
            return word;
        }

        // Command substitution removes final newlines, so these must be literal.
        string body = word.TrimEnd('\n');
        return VisibleText.Of(body) == body
            ? $"'{word.Replace("'", "'\\''", StringComparison.Ordinal)}'"
            : $"\"$(printf '{Format(body)}')\"" + (body == word ? "" : $"'{word[body.Length..]}'");
    }

    private static string Format(string text)
    {
        StringBuilder format = new();
        foreach (byte one in ByteText.ToBytes(text))
        {
            bool isPlain = one is >= 0x20 and < 0x7F && !"%\\'!".Contains((char)one)
                && (one != '-' || format.Length > 0);
            _ = isPlain
                ? format.Append((char)one)
                : format.Append('\\').Append(one >> 6).Append((one >> 3) & 7).Append(one & 7);
        }

        return format.ToString();
    }
}

using System;
using System.Buffers;
using System.Globalization;
using System.Text;

namespace Serf.Primitives.Text;

/// <summary>Quotes strings the way the original does in its messages.</summary>
internal static class GoText
{
    /// <summary>In double quotes, with backslash escapes for unprintable characters: <c>"a\tb"</c>.</summary>
    public static string Quote(string text) => Quote(ByteText.ToBytes(text));

    /// <summary>The same for bytes; those that are not UTF-8 come out as <c>\xff</c>.</summary>
    public static string Quote(ReadOnlySpan<byte> bytes)
    {
        StringBuilder quoted = new(bytes.Length + 2);
        quoted.Append('"');
        while (!bytes.IsEmpty)
        {
            if (Rune.DecodeFromUtf8(bytes, out Rune rune, out int size) == OperationStatus.Done)
            {
                quoted.Append(Quoted(rune));
            }
            else
            {
                quoted.Append(CultureInfo.InvariantCulture, $"\\x{bytes[0]:x2}");
                size = 1;
            }

            bytes = bytes[size..];
        }

        return quoted.Append('"').ToString();
    }

    /// <summary>
    /// A plainer form that only the duration messages use: the bytes of everything outside ASCII, and of
    /// control characters, in hexadecimal.
    /// </summary>
    public static string QuoteBytes(string text)
    {
        string[] quoted = Array.ConvertAll(ByteText.ToBytes(text), static value => value switch
        {
            < 0x20 or >= 0x80 => $"\\x{value:x2}",
            (byte)'"' or (byte)'\\' => $"\\{(char)value}",
            _ => $"{(char)value}",
        });
        return $"\"{string.Concat(quoted)}\"";
    }

    private static string Quoted(Rune rune) => rune.Value switch
    {
        '"' => "\\\"",
        '\\' => "\\\\",
        '\a' => "\\a",
        '\b' => "\\b",
        '\f' => "\\f",
        '\n' => "\\n",
        '\r' => "\\r",
        '\t' => "\\t",
        '\v' => "\\v",
        < 0x20 or 0x7F => $"\\x{rune.Value:x2}",
        _ when !IsHidden(rune) => rune.ToString(),
        <= 0xFFFF => $"\\u{rune.Value:x4}",
        _ => $"\\U{rune.Value:x8}",
    };

    // Marks, letters, digits, punctuation and symbols are shown; of the spaces only the ordinary one is.
    private static bool IsHidden(Rune rune) => Rune.GetUnicodeCategory(rune) is
        UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.Surrogate
        or UnicodeCategory.PrivateUse or UnicodeCategory.OtherNotAssigned
        or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator
        || (Rune.GetUnicodeCategory(rune) == UnicodeCategory.SpaceSeparator && rune.Value != ' ');
}

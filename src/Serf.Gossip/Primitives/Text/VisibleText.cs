using System;
using System.Buffers;
using System.Text;

namespace Serf.Primitives.Text;

/// <summary>
/// Makes text safe for a log or a terminal. Names, payloads and errors come from any node of the cluster: a
/// newline in one would start a new line, and a terminal would obey its escape codes.
/// </summary>
internal static class VisibleText
{
    // The characters that ByteText has for the bytes 0xA0 to 0xFF. Lower bytes are control characters in the
    // older encodings.
    private const char OldLetterFirst = '\uDCA0';
    private const char OldLetterLast = '\uDCFF';

    // Unicode: Bidi_Control, separators of lines and paragraphs, and characters without width. The joiners
    // U+200C and U+200D are part of words in some languages, and are kept.
    private static readonly SearchValues<char> _hidden = SearchValues.Create(
        "\u061C\u180E\u200B\u200E\u200F\u2028\u2029\u202A\u202B\u202C\u202D\u202E"
        + "\u2060\u2061\u2062\u2063\u2064\u2066\u2067\u2068\u2069\u206A\u206B\u206C\u206D\u206E\u206F"
        + "\uFEFF\uFFF9\uFFFA\uFFFB");

    // Binary output has millions of them.
    private static readonly string?[] _byteEscapes = new string?[256];

    /// <summary>
    /// The text with escapes for control characters, for invisible characters, for characters that reorder
    /// the surrounding text, and for bytes that are not UTF-8: <c>\n</c>, <c>\x1b</c>, <c>\u202e</c>.
    /// </summary>
    /// <param name="text">In the form of <see cref="ByteText"/>.</param>
    /// <param name="hasLines">
    /// Keeps newlines and tabs, and also letters in an encoding older than UTF-8.
    /// </param>
    public static string Of(string text, bool hasLines = false)
    {
        int plain = text.AsSpan().IndexOfAnyExceptInRange(' ', '~');
        return plain < 0 ? text : Escaped(text, plain, hasLines);
    }

    private static string Escaped(string text, int start, bool hasLines)
    {
        StringBuilder? shown = null;
        int index = start;
        while (index < text.Length)
        {
            bool isWhole = Rune.TryGetRuneAt(text, index, out Rune rune);
            int size = isWhole ? rune.Utf16SequenceLength : 1;
            bool isPlain = isWhole
                ? (hasLines && rune.Value is '\n' or '\t') || !IsHidden(rune)
                : hasLines && text[index] is >= OldLetterFirst and <= OldLetterLast;
            if (isPlain)
            {
                shown?.Append(text, index, size);
            }
            else
            {
                shown ??= new StringBuilder(text, 0, index, text.Length + 8);
                shown.Append(Escape(isWhole ? rune.Value : text[index]));
            }

            index += size;
        }

        return shown?.ToString() ?? text;
    }

    private static bool IsHidden(Rune rune) => rune.IsBmp
        ? Rune.IsControl(rune) || _hidden.Contains((char)rune.Value)
        : rune.Value is >= 0xE0000 and <= 0xE0FFF;

    private static string EscapeByte(int value) => _byteEscapes[value] ??= $"\\x{value:x2}";

    private static string Escape(int value) => value switch
    {
        '\n' => "\\n",
        '\r' => "\\r",
        '\t' => "\\t",
        < 0x100 => EscapeByte(value),

        // A byte that is not UTF-8.
        >= 0xDC80 and <= 0xDCFF => EscapeByte(value - 0xDC00),
        <= 0xFFFF => $"\\u{value:x4}",
        _ => $"\\U{value:x8}",
    };
}

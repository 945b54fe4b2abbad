using System;
using System.Globalization;
using System.Text;

namespace Serf.Primitives.RegularExpressions;

/// <summary>The text of an expression and the current read position.</summary>
internal sealed class RegexCursor(string source)
{
    public int Position { get; set; }

    /// <summary>The first error, with the original's message.</summary>
    public string? Error { get; private set; }

    public bool IsAtEnd => Position == source.Length;

    public ReadOnlySpan<char> Rest => source.AsSpan(Position);

    public ReadOnlySpan<char> Since(int start) => source.AsSpan()[start..Position];

    public bool TrySkip(string text)
    {
        bool isNext = Rest.StartsWith(text);
        Position += isNext ? text.Length : 0;
        return isNext;
    }

    public int TakeRune()
    {
        Rune rune = Rune.GetRuneAt(source, Position);
        Position += rune.Utf16SequenceLength;
        return rune.Value;
    }

    /// <summary>
    /// Reads the character after a backslash: punctuation, a control letter, 101, x41 or x{10FFFF}.
    /// </summary>
    public int TakeEscapedRune()
    {
        if (IsAtEnd)
        {
            Fail("trailing backslash at end of expression", "");
            return 0;
        }

        int start = Position - 1;
        int kind = TakeRune();
        int rune = kind switch
        {
            'a' => '\a',
            'f' => '\f',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\v',
            'x' => TakeHexadecimal(),
            >= '0' and <= '7' => TakeOctal(kind - '0'),
            < 0x80 when !char.IsAsciiLetterOrDigit((char)kind) => kind,
            _ => -1,
        };
        if (rune < 0)
        {
            Fail("invalid escape sequence", Since(start));
        }

        return int.Max(rune, 0);
    }

    /// <summary>Keeps the first error and skips the rest of the expression.</summary>
    public void Fail(string reason, ReadOnlySpan<char> fragment)
    {
        Error ??= $"error parsing regexp: {reason}: `{fragment}`";
        Position = source.Length;
    }

    /// <summary>Fails for a reason that concerns the whole expression.</summary>
    public void Fail(string reason) => Fail(reason, source);

    // A single digit from 1 to 7 would be a back-reference.
    private int TakeOctal(int value)
    {
        int start = Position;
        for (; Position < start + 2 && Rest is [>= '0' and <= '7', ..]; Position++)
        {
            value = (value * 8) + (Rest[0] - '0');
        }

        return Position == start && value != 0 ? -1 : value;
    }

    private int TakeHexadecimal()
    {
        int start = Rest is ['{', ..] ? 1 : 0;
        int end = start > 0 ? Rest.IndexOf('}') : 2;
        if (end < 0 || end > Rest.Length
            || !int.TryParse(
                Rest[start..end], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out int value)
            || !Rune.IsValid(value))
        {
            return -1;
        }

        Position += end + start;
        return value;
    }
}

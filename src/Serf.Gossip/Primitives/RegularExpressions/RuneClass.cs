using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;

namespace Serf.Primitives.RegularExpressions;

/// <summary>A set of characters in an expression: <c>[^a-z_]</c>, <c>\d</c> or a single character.</summary>
internal sealed class RuneClass(bool ignoresCase)
{
    // The general categories in the order of UnicodeCategory.
    private const string CategoryNames = "LuLlLtLmLoMnMcMeNdNlNoZsZlZpCcCfCsCoPcPdPsPePiPfPoSmScSkSo";

    private readonly List<Predicate<int>> _items = [];
    private bool _isNegated;

    /// <summary>A dot.</summary>
    /// <param name="hasLineFeed">The dot also matches a newline.</param>
    public static RuneClass Any(bool hasLineFeed)
    {
        RuneClass any = new(ignoresCase: false);
        any.Add(rune => hasLineFeed || rune != '\n');
        return any;
    }

    public bool Contains(int rune) => _items.Exists(item => item(rune)) != _isNegated;

    public void Add(int low, int high) => Add(
        ignoresCase && low == high ? rune => Fold(rune) == Fold(low) : rune => rune >= low && rune <= high);

    /// <summary>Reads what follows an opening bracket.</summary>
    public void ReadBrackets(RegexCursor text)
    {
        int start = text.Position - 1;
        _isNegated = text.TrySkip("^");

        // A closing bracket in the first position is literal.
        for (bool isFirst = true; isFirst || !text.TrySkip("]"); isFirst = false)
        {
            if (!TryReadNamed(text) && !TryReadSet(text))
            {
                ReadRange(text, start);
            }

            if (text.IsAtEnd)
            {
                text.Position = start;
                text.Fail("missing closing ]", text.Rest);
                return;
            }
        }
    }

    /// <summary>
    /// Reads \d, \s, \w, \pL, \p{Lu} or \p{^Lu}, or one with a capital letter for all other characters.
    /// </summary>
    public bool TryReadSet(RegexCursor text)
    {
        if (text.Rest is not ['\\', char kind, ..])
        {
            return false;
        }

        bool isNegated = char.IsAsciiLetterUpper(kind);
        switch (char.ToLowerInvariant(kind))
        {
            case 'd':
                AddAscii(char.IsAsciiDigit, isNegated);
                break;
            case 's':
                AddAscii(static unit => unit is ' ' or '\t' or '\n' or '\f' or '\r', isNegated);
                break;
            case 'w':
                AddAscii(IsWordLetter, isNegated);
                break;
            case 'p':
                ReadCategory(text, isNegated);
                return true;
            default:
                return false;
        }

        text.Position += 2;
        return true;
    }

    public static bool IsWordLetter(char unit) => unit == '_' || char.IsAsciiLetterOrDigit(unit);

    private static int Fold(int rune) => Rune.ToLowerInvariant(Rune.ToUpperInvariant(new Rune(rune))).Value;

    private static bool HasOtherCase(Predicate<int> item, int rune) =>
        item(Fold(rune)) || item(Rune.ToUpperInvariant(new Rune(Fold(rune))).Value);

    /// <param name="isNegated">Adds all other characters instead.</param>
    private void Add(Predicate<int> item, bool isNegated = false) =>
        _items.Add(rune => (item(rune) || (ignoresCase && HasOtherCase(item, rune))) != isNegated);

    private void AddAscii(Predicate<char> item, bool isNegated) =>
        Add(rune => rune < 0x80 && item((char)rune), isNegated);

    private void ReadRange(RegexCursor text, int classStart)
    {
        int start = text.Position;
        int low = TakeRune(text);
        int high = low;
        if (text.Rest is ['-', not ']', ..])
        {
            text.Position++;
            high = TakeRune(text);
        }

        if (high < low)
        {
            text.Fail("invalid character class range", text.Since(start));
        }

        Add(low, high);
    }

    private static int TakeRune(RegexCursor text) =>
        text.IsAtEnd ? 0 : text.TrySkip("\\") ? text.TakeEscapedRune() : text.TakeRune();

    // [:name:] or [:^name:]
    private bool TryReadNamed(RegexCursor text)
    {
        int end = text.Rest.StartsWith("[:") ? text.Rest.IndexOf(":]") : -1;
        if (end < 2)
        {
            return false;
        }

        bool isNegated = text.Rest[2] == '^';
        Predicate<char>? item = text.Rest[(isNegated ? 3 : 2)..end] switch
        {
            "alnum" => char.IsAsciiLetterOrDigit,
            "alpha" => char.IsAsciiLetter,
            "ascii" => char.IsAscii,
            "blank" => static unit => unit is ' ' or '\t',
            "cntrl" => char.IsControl,
            "digit" => char.IsAsciiDigit,
            "graph" => static unit => unit is > ' ' and <= '~',
            "lower" => char.IsAsciiLetterLower,
            "print" => static unit => unit is >= ' ' and <= '~',
            "punct" => static unit => unit is > ' ' and <= '~' && !char.IsAsciiLetterOrDigit(unit),
            "space" => char.IsWhiteSpace,
            "upper" => char.IsAsciiLetterUpper,
            "word" => IsWordLetter,
            "xdigit" => char.IsAsciiHexDigit,
            _ => null,
        };
        if (item is null)
        {
            text.Fail("invalid character class range", text.Rest[..(end + 2)]);
            return true;
        }

        AddAscii(item, isNegated);
        text.Position += end + 2;
        return true;
    }

    private void ReadCategory(RegexCursor text, bool isNegated)
    {
        ReadOnlySpan<char> rest = text.Rest;
        bool hasBraces = rest is [_, _, '{', ..];
        int end = hasBraces ? rest.IndexOf('}') : 2;
        if (end < 0 || end == rest.Length)
        {
            text.Fail("invalid character class range", rest);
            return;
        }

        ReadOnlySpan<char> name = hasBraces ? rest[3..end] : rest.Slice(2, 1);
        if (name is ['^', ..])
        {
            isNegated = !isNegated;
            name = name[1..];
        }

        int categories = name is "Any" ? -1 : 0;
        for (int index = 0; index < CategoryNames.Length; index += 2)
        {
            bool isNamed = !name.IsEmpty && CategoryNames.AsSpan(index, 2).StartsWith(name);
            categories |= isNamed ? 1 << (index / 2) : 0;
        }

        if (categories == 0)
        {
            text.Fail("invalid character class range", rest[..(end + 1)]);
            return;
        }

        Add(rune => ((categories >> (int)CharUnicodeInfo.GetUnicodeCategory(rune)) & 1) != 0, isNegated);
        text.Position += end + 1;
    }
}

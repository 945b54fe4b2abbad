using System;
using System.Buffers;
using System.Globalization;
using System.Text;
using Serf.Formats.Text;
using Serf.Primitives.Text;

namespace Serf.Formats.Json;

/// <summary>A syntax error in JSON.</summary>
/// <param name="Text">Such as <c>invalid character '/'</c>.</param>
/// <param name="Place">Such as <c>line 3, column 5: JSON does not allow comments</c>. The cause may be missing.</param>
internal sealed record JsonError(string Text, string Place)
{
    private const string CommaTooMuch = "remove the comma before it";
    private const string OddQuote = "this is a curly quote; JSON needs straight quotes";
    private const string OddSpace = "this is a non-breaking space, perhaps pasted from a web page";
    private const string Placeholder = "this looks like an unfilled placeholder";
    private const string TextNeedsQuotes = "strings need double quotes";

    public static ReadOnlySpan<byte> Spaces => " \t\r\n"u8;

    /// <summary>The text ends too soon.</summary>
    public bool IsAtEnd { get; private init; }

    /// <param name="position">The offset of the byte that is wrong, or the length of the text.</param>
    /// <param name="tokenEnd">The end of the last token that was right.</param>
    /// <param name="isInObject">The innermost open bracket is a brace.</param>
    public static JsonError At(ReadOnlySpan<byte> json, int position, int tokenEnd, bool isInObject)
    {
        if (position < json.Length)
        {
            string? cause = CauseOf(json, position, json[tokenEnd..position].Trim(" \t\r\n,"u8), isInObject);
            return new(Invalid(json[position]), PlaceOf(json, position, cause));
        }

        if (json.Trim(Spaces).IsEmpty)
        {
            return new("EOF", PlaceOf(json, position, "the file is empty")) { IsAtEnd = true };
        }

        string place = PlaceOf(json, position, "the file ends with an unclosed quote or bracket");
        return new("unexpected EOF", place) { IsAtEnd = true };
    }

    public static JsonError AfterValue(ReadOnlySpan<byte> json, int position) =>
        new(Invalid(json[position]) + " after top-level value", PlaceOf(json, position, CauseOfSign(json[position..])));

    public static JsonError TooDeep(ReadOnlySpan<byte> json, int position) =>
        new("exceeded max depth", PlaceOf(json, position, cause: null));

    public override string ToString() => $"{Text} ({Place})";

    private static string Invalid(byte character) => character switch
    {
        (byte)'\'' => @"invalid character '\''",
        (byte)'"' => "invalid character '\"'",
        _ => $"invalid character '{GoText.Quote(((char)character).ToString())[1..^1]}'",
    };

    private static string PlaceOf(ReadOnlySpan<byte> json, int position, string? cause)
    {
        int column = position - json[..position].LastIndexOf((byte)'\n');
        return $"line {TextFile.LineOf(json, position)}, column {column}" + (cause is null ? "" : ": " + cause);
    }

    /// <param name="begun">The part of the wrong token before the position.</param>
    private static string? CauseOf(ReadOnlySpan<byte> json, int position, ReadOnlySpan<byte> begun, bool isInObject)
    {
        byte next = json[position];
        bool isBehindKey = begun is [(byte)'"', .., (byte)'"'] && next >= ' ';
        if (begun is [(byte)'"', ..] && !isBehindKey)
        {
            return CauseInText(next);
        }

        if (CauseOfSign(json[position..]) is { } cause)
        {
            return cause;
        }

        if (!MayBeJson(json))
        {
            return "this is not JSON";
        }

        if (isBehindKey)
        {
            return "expected a colon after the key";
        }

        // A word has begun like true, false or null.
        if (begun is [>= (byte)'a', ..])
        {
            return TextNeedsQuotes;
        }

        byte last = json[..position].TrimEnd(Spaces) is [.., byte found] ? found : default;
        return (char)last switch
        {
            '{' or ',' when isInObject => CauseAtKey(next),
            '[' or ',' or ':' or '\0' => CauseAtValue(next, last),
            _ => CauseBehindValue(next, last),
        };
    }

    // The files of an agent begin with a bracket, or with a quote if the bracket is missing.
    private static bool MayBeJson(ReadOnlySpan<byte> json) =>
        json.TrimStart(Spaces)[0] is (byte)'{' or (byte)'[' or (byte)'"';

    private static string? CauseInText(byte next) => next switch
    {
        (byte)'\r' or (byte)'\n' => "the closing quote is missing",
        (byte)'\t' => "write a tab in a string as \\t",
        >= (byte)' ' => "a backslash in a string must be doubled",
        _ => null,
    };

    // Characters that are wrong everywhere outside strings.
    private static string? CauseOfSign(ReadOnlySpan<byte> rest)
    {
        if (Rune.DecodeFromUtf8(rest, out Rune sign, out _) != OperationStatus.Done)
        {
            // The codes of Windows-1252.
            return rest[0] is (>= 0x91 and <= 0x94) or 0x84 ? OddQuote : rest[0] == 0xA0 ? OddSpace : null;
        }

        return sign.Value switch
        {
            '\0' => "the file may be UTF-16 without a byte-order mark; save it as UTF-8",
            '/' or '#' => "JSON does not allow comments",
            '\'' => "strings and keys need double quotes",
            '\u00ab' or '\u00bb' or (>= '\u2018' and <= '\u201f') or '\u2033' or '\uff02' => OddQuote,
            '\u00a0' => OddSpace,
            '\ufeff' => "a byte order mark is allowed only at the start of the file",
            _ when sign.IsAscii => null,
            _ when Rune.IsWhiteSpace(sign) => "JSON does not allow this whitespace character",
            _ when Rune.GetUnicodeCategory(sign) == UnicodeCategory.Format =>
                "this is an invisible character, perhaps pasted from a web page",
            _ => null,
        };
    }

    private static string CauseAtKey(byte next) => (char)next switch
    {
        '}' or ',' => CommaTooMuch,
        '{' or '%' or '$' or '<' => Placeholder,
        _ => "keys need double quotes",
    };

    private static string CauseAtValue(byte next, byte last) => (char)next switch
    {
        ']' or ',' or '}' => last == ',' ? CommaTooMuch : "a value is missing",
        'T' or 'F' or 'N' => "true, false and null must be lowercase; strings need double quotes",
        '+' or '.' => "numbers must start with a digit",
        '%' or '$' or '<' => Placeholder,
        _ => TextNeedsQuotes,
    };

    private static string? CauseBehindValue(byte next, byte last) => (char)next switch
    {
        _ when last is (byte)'-' or (byte)'+' or (byte)'.' => "the number lacks a digit",
        ']' or '}' => "this bracket does not match the opening one",
        '"' or '{' or '[' => "a comma is missing before it",
        ';' => "separate settings with commas",
        ':' => "key-value pairs belong in braces, not in a list",
        >= '0' and <= '9' when last == '0' => "numbers cannot have leading zeros",
        _ => char.IsAsciiDigit((char)last) ? TextNeedsQuotes : null,
    };
}

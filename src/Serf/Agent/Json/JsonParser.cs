using System;
using System.Buffers;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using Serf.Agent.Files;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Json;

/// <summary>The kinds of JSON values.</summary>
internal enum JsonKind : byte
{
    Null,
    Text,
    Number,
    Bool,
    List,
    Map,
}

/// <summary>One value of a JSON file, with its location.</summary>
/// <param name="name">The key before it; empty in a list and for the file itself.</param>
/// <param name="text">The string without quotes, or a number or Boolean as written; else empty.</param>
/// <param name="line">Line of the value or of its key, starting at 1.</param>
internal sealed class JsonValue(JsonKind kind, string name, string text, int line)
{
    public JsonKind Kind { get; } = kind;

    public string Name { get; } = name;

    public string Text { get; } = text;

    public int Line { get; } = line;

    /// <summary>Members or elements, in the order of the file.</summary>
    public IReadOnlyList<JsonValue> Items { get; init; } = [];

    /// <summary>Whether the value is a string, a number, <c>true</c> or <c>false</c>.</summary>
    public bool IsScalar => Kind is JsonKind.Text or JsonKind.Number or JsonKind.Bool;

    /// <summary>The name of the kind in the original's messages about maps and lists.</summary>
    public string KindName => Kind switch
    {
        JsonKind.Text => "string",
        JsonKind.Number => "float64",
        JsonKind.Bool => "bool",
        JsonKind.List => "slice",
        JsonKind.Map => "map",
        _ => "nil",
    };

    /// <summary>The name of the kind in the original's messages about scalars.</summary>
    public string TypeName => Kind switch
    {
        JsonKind.List => "[]interface {}",
        JsonKind.Map => "map[string]interface {}",
        _ => KindName,
    };
}

/// <param name="Text">In the original's words.</param>
/// <param name="Where">The part of the message that names the syntax context; empty if it has none.</param>
internal sealed record JsonError(string Text, string Where);

/// <summary>
/// Reads the first JSON value of a file. The reader of the base library has different messages from the
/// original, and rejects input that the original accepts.
/// </summary>
internal ref struct JsonParser
{
    /// <summary>Nesting in a configuration file; no key needs more than two levels.</summary>
    public const int DepthMax = 64;

    public const string AtKey = "looking for beginning of object key string";
    public const string AtValue = "looking for beginning of value";
    public const string BehindKey = "after object key";
    public const string BehindPair = "after object key:value pair";
    public const string BehindElement = "after array element";
    public const string InText = "in string literal";
    public const string InEscape = "in string escape code";

    private readonly ReadOnlySpan<byte> _json;
    private int _position;
    private int _line = 1;
    private int _depth;
    private string _where = "";

    private JsonParser(ReadOnlySpan<byte> json) => _json = json;

    /// <param name="value">The value; null after an error.</param>
    /// <param name="end">Offset of the end of the value, or of the error.</param>
    /// <returns>Null, or the error.</returns>
    public static JsonError? Parse(ReadOnlySpan<byte> json, out JsonValue value, out int end)
    {
        JsonParser parser = new(json);
        try
        {
            parser.SkipSpace();
            value = parser._position < json.Length ? parser.ReadValue() : throw new SerfException("EOF");
            return null;
        }
        catch (SerfException exception)
        {
            value = new JsonValue(JsonKind.Null, "", "", 1);
            return new JsonError(exception.Message, parser._where);
        }
        finally
        {
            end = parser._position;
        }
    }

    /// <summary>
    /// Does the same for a file that must not contain anything else. The original appends a space to a
    /// truncated file, and reports the error that the space causes.
    /// </summary>
    public static JsonError? ParseWhole(ReadOnlySpan<byte> json, out JsonValue value, out int end)
    {
        JsonError? error = Parse(json, out value, out end);
        if (error is not null)
        {
            return end < json.Length ? error
                : Parse([.. json, (byte)' '], out _, out int next) is { } broken && next == end ? broken
                : new JsonError("unexpected end of JSON input", "");
        }

        JsonParser rest = new(json) { _position = end };
        rest.SkipSpace();
        return rest.Peek() < 0 ? null : new JsonError(rest.Unexpected("after top-level value").Message, "");
    }

    private JsonValue ReadValue(string name = "", int line = 0)
    {
        SkipSpace();
        line = line == 0 ? _line : line;
        int start = _position;
        switch (Peek())
        {
            case '{':
                return new JsonValue(JsonKind.Map, name, "", line) { Items = ReadItems('}') };
            case '[':
                return new JsonValue(JsonKind.List, name, "", line) { Items = ReadItems(']') };
            case '"':
                return new JsonValue(JsonKind.Text, name, ReadText(), line);
            case 't':
                return new JsonValue(JsonKind.Bool, name, ReadLiteral("true"), line);
            case 'f':
                return new JsonValue(JsonKind.Bool, name, ReadLiteral("false"), line);
            case 'n':
                ReadLiteral("null");
                return new JsonValue(JsonKind.Null, name, "", line);
            case '-' or (>= '0' and <= '9'):
                SkipNumber();
                return new JsonValue(
                    JsonKind.Number, name, Encoding.ASCII.GetString(_json[start.._position]), line);
            default:
                throw Unexpected(AtValue);
        }
    }

    private List<JsonValue> ReadItems(char end)
    {
        if (_depth == DepthMax)
        {
            throw new SerfException("exceeded max depth");
        }

        List<JsonValue> items = [];
        _position++;
        _depth++;
        SkipSpace();
        bool isEnd = Peek() == end;
        while (!isEnd)
        {
            SkipSpace();
            int line = _line;
            items.Add(ReadValue(end == '}' ? ReadKey() : "", line));
            SkipSpace();
            isEnd = Peek() == end;
            if (!isEnd)
            {
                Expect(',', end == '}' ? BehindPair : BehindElement);
            }
        }

        _position++;
        _depth--;
        return items;
    }

    private string ReadKey()
    {
        if (Peek() != '"')
        {
            throw Unexpected(AtKey);
        }

        string key = ReadText();
        SkipSpace();
        Expect(':', BehindKey);
        return key;
    }

    private string ReadLiteral(string literal)
    {
        foreach (char letter in literal)
        {
            Expect(letter, $"in literal {literal} (expecting '{letter}')");
        }

        return literal;
    }

    private void SkipNumber()
    {
        SkipAny("-");
        if (!SkipAny("0"))
        {
            SkipDigits("in numeric literal");
        }

        if (SkipAny("."))
        {
            SkipDigits("after decimal point in numeric literal");
        }

        if (SkipAny("eE"))
        {
            SkipAny("+-");
            SkipDigits("in exponent of numeric literal");
        }
    }

    // Bytes that are not UTF-8 and halves of surrogate pairs become U+FFFD, as in the original.
    private string ReadText()
    {
        _position++;
        StringBuilder text = new();
        int start = _position;
        while (true)
        {
            int next = Peek();
            if (next < ' ')
            {
                throw Unexpected(InText);
            }

            if (next is '"' or '\\')
            {
                text.Append(Encoding.UTF8.GetString(_json[start.._position]));
            }

            _position++;
            if (next == '"')
            {
                return Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text.ToString()));
            }

            if (next == '\\')
            {
                text.Append(ReadEscape());
                start = _position;
            }
        }
    }

    private char ReadEscape()
    {
        int kind = Peek();
        int known = kind < 0 ? -1 : "\"\\/bfnrtu".IndexOf((char)kind, StringComparison.Ordinal);
        if (known < 0)
        {
            throw Unexpected(InEscape);
        }

        _position++;
        if (kind != 'u')
        {
            return "\"\\/\b\f\n\r\t"[known];
        }

        int unit = 0;
        for (int digit = 0; digit < 4; digit++)
        {
            int next = Peek();
            if (next < 0 || !char.IsAsciiHexDigit((char)next))
            {
                throw Unexpected("in \\u hexadecimal character escape");
            }

            unit = (unit << 4) | (next <= '9' ? next - '0' : (next | 0x20) - 'a' + 10);
            _position++;
        }

        return (char)unit;
    }

    private readonly int Peek() => _position < _json.Length ? _json[_position] : -1;

    private void Expect(char wanted, string where)
    {
        if (Peek() != wanted)
        {
            throw Unexpected(where);
        }

        _position++;
    }

    // Newlines occur only in whitespace: in a string they are an error.
    private void SkipSpace()
    {
        while (Peek() is ' ' or '\t' or '\r' or '\n')
        {
            _line += Peek() == '\n' ? 1 : 0;
            _position++;
        }
    }

    private bool SkipAny(string letters)
    {
        bool isThere = Peek() >= 0 && letters.Contains((char)Peek(), StringComparison.Ordinal);
        _position += isThere ? 1 : 0;
        return isThere;
    }

    private void SkipDigits(string where)
    {
        int start = _position;
        while (Peek() is >= '0' and <= '9')
        {
            _position++;
        }

        if (_position == start)
        {
            throw Unexpected(where);
        }
    }

    private SerfException Unexpected(string where)
    {
        _where = where;
        int next = Peek();

        // One byte is shown as the character of that number, as in the original.
        string shown = next switch
        {
            < 0 => "",
            '\'' => "\\'",
            '"' => "\"",
            _ => GoText.Quote(((char)next).ToString())[1..^1],
        };
        return new SerfException(next < 0 ? "unexpected EOF" : $"invalid character '{shown}' {where}");
    }
}

/// <summary>Finds the location and the likely cause of a syntax error in JSON.</summary>
internal static class JsonErrorLocator
{
    private const string CommaTooMuch = "remove the comma before it";
    private const string OddQuote = "this is a curly quote; JSON needs straight quotes";
    private const string OddSpace = "this is a non-breaking space, perhaps pasted from a web page";
    private const string Placeholder = "this looks like an unfilled placeholder";
    private const string TextNeedsQuotes = "strings need double quotes";

    /// <returns>The error and <c> (line 3, column 5: JSON does not allow comments)</c>.</returns>
    public static string Place(ReadOnlySpan<byte> json, int position, JsonError error) =>
        $"{error.Text} ({Find(json, position, error)})";

    /// <returns><c>line 3, column 5: JSON does not allow comments</c>, or only the location.</returns>
    public static string Find(ReadOnlySpan<byte> json, int position, JsonError error)
    {
        int lineStart = json[..position].LastIndexOf((byte)'\n') + 1;
        string? cause = CauseOf(json, position, error.Where);
        return $"line {TextFile.LineOf(json, position)}, column {position - lineStart + 1}"
            + (cause is null ? "" : ": " + cause);
    }

    private static string? CauseOf(ReadOnlySpan<byte> json, int position, string where)
    {
        ReadOnlySpan<byte> before = json[..position].TrimEnd(" \t\r\n"u8);
        if (position == json.Length)
        {
            return before.IsEmpty
                ? "the file is empty"
                : "the file ends with an unclosed quote or bracket";
        }

        byte last = before.IsEmpty ? (byte)0 : before[^1];
        ReadOnlySpan<byte> rest = json[position..];
        return where switch
        {
            JsonParser.InText => CauseInText(rest[0]),
            JsonParser.InEscape => "a backslash in a string must be doubled",
            _ when CauseOfSign(rest) is { } cause => cause,
            _ when !MayBeJson(json) => "this is not JSON",
            JsonParser.AtKey => CauseAtKey(rest[0], last),
            JsonParser.AtValue => CauseAtValue(rest[0], last),
            JsonParser.BehindKey => "expected a colon after the key",
            JsonParser.BehindPair or JsonParser.BehindElement => CauseBehindValue(rest[0], last),
            _ => null,
        };
    }

    // The files of an agent begin with a bracket, or with a quote if the bracket is missing.
    private static bool MayBeJson(ReadOnlySpan<byte> json) =>
        json.TrimStart(" \t\r\n"u8)[0] is (byte)'{' or (byte)'[' or (byte)'"';

    private static string? CauseInText(byte next) => next switch
    {
        (byte)'\r' or (byte)'\n' => "the closing quote is missing",
        (byte)'\t' => "write a tab in a string as \\t",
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

    private static string? CauseAtKey(byte next, byte last) =>
        next is (byte)'}' or (byte)',' ? CommaTooMuch
        : next is (byte)'{' or (byte)'%' or (byte)'$' or (byte)'<' ? Placeholder
        : last is (byte)'{' or (byte)',' ? "keys need double quotes"
        : null;

    private static string? CauseAtValue(byte next, byte last) => next switch
    {
        (byte)']' or (byte)',' or (byte)'}' => last == (byte)',' ? CommaTooMuch : "a value is missing",
        (byte)'T' or (byte)'F' or (byte)'N' =>
            "true, false and null must be lowercase; strings need double quotes",
        (byte)'+' or (byte)'.' => "numbers must start with a digit",
        (byte)'%' or (byte)'$' or (byte)'<' => Placeholder,
        _ => TextNeedsQuotes,
    };

    private static string? CauseBehindValue(byte next, byte last) =>
        next is (byte)']' or (byte)'}' ? "this bracket does not match the opening one"
        : next is (byte)'"' or (byte)'{' or (byte)'[' ? "a comma is missing before it"
        : next == (byte)';' ? "separate settings with commas"
        : next == (byte)':' ? "key-value pairs belong in braces, not in a list"
        : !char.IsAsciiDigit((char)last) ? null
        : last == (byte)'0' && char.IsAsciiDigit((char)next) ? "numbers cannot have leading zeros"
        : TextNeedsQuotes;
}

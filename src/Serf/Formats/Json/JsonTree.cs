using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Serf.Formats.Json;

/// <summary>Reads JSON into values that know their lines.</summary>
internal ref struct JsonTree
{
    /// <summary>Nesting in a configuration file; no key needs more than two levels.</summary>
    public const int DepthMax = 64;

    // The bytes of \uXXXX.
    private const int EscapeSize = 6;

    private readonly ReadOnlySpan<byte> _json;
    private Utf8JsonReader _reader;
    private int _line = 1;
    private int _tokenStart;
    private int _tokenEnd;
    private bool _isInObject;

    // The newline ends a last number. Because more could follow it, a file that ends too soon is no syntax error.
    private JsonTree(ReadOnlySpan<byte> json)
    {
        _json = json;
        _reader = new((byte[])[.. json, (byte)'\n'], isFinalBlock: false, new(new() { MaxDepth = DepthMax + 1 }));
    }

    /// <summary>Reads the first value, and ignores what follows it.</summary>
    /// <param name="value">The value; of the kind null after an error.</param>
    /// <param name="end">The offset of the end of the value.</param>
    /// <returns>Null, or the error.</returns>
    public static JsonError? ReadFirst(ReadOnlySpan<byte> json, out JsonValue value, out int end)
    {
        JsonTree tree = new(json);
        JsonError? error = tree.TryRead(out JsonValue? found);
        value = found ?? new JsonValue(JsonKind.Null, "", "", 1);
        end = tree._tokenEnd;
        return error;
    }

    /// <summary>Reads a text that must have nothing but one value.</summary>
    /// <inheritdoc cref="ReadFirst"/>
    public static JsonError? ReadWhole(ReadOnlySpan<byte> json, out JsonValue value)
    {
        if (ReadFirst(json, out value, out int end) is { } error)
        {
            return error.IsAtEnd ? error with { Text = "unexpected end of JSON input" } : error;
        }

        int next = json.Length - json[end..].TrimStart(JsonError.Spaces).Length;
        return next == json.Length ? null : JsonError.AfterValue(json, next);
    }

    // The original takes U+FFFD for bytes that are not UTF-8 and for half a surrogate pair. The reader refuses both.
    private static string TextOf(ReadOnlySpan<byte> token)
    {
        byte[] quoted = Encoding.UTF8.GetBytes($"\"{Encoding.UTF8.GetString(token)}\"");
        for (int index = 0; index < quoted.Length; index++)
        {
            char unit = EscapedUnitOf(quoted.AsSpan(index));
            if (char.IsSurrogate(unit) && char.IsSurrogatePair(unit, EscapedUnitOf(quoted.AsSpan(index + EscapeSize))))
            {
                index += EscapeSize + 1;
            }
            else if (char.IsSurrogate(unit))
            {
                @"\ufffd"u8.CopyTo(quoted.AsSpan(index));
            }
            else if (quoted[index] == '\\')
            {
                index++;
            }
        }

        Utf8JsonReader reader = new(quoted);
        reader.Read();
        return reader.GetString()!;
    }

    private static char EscapedUnitOf(ReadOnlySpan<byte> text) => text.StartsWith(@"\u"u8)
        ? (char)ushort.Parse(text[2..EscapeSize], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
        : default;

    private JsonError? TryRead(out JsonValue? value)
    {
        try
        {
            Next();
            value = ReadValue("", _line);
            return null;
        }
        catch (JsonException exception)
        {
            value = null;
            return _reader.CurrentDepth == DepthMax && IsAtItems()
                ? JsonError.TooDeep(_json, _tokenStart)
                : JsonError.At(_json, OffsetOf(exception), _tokenEnd, _isInObject);
        }
    }

    private readonly bool IsAtItems() => _reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray;

    private readonly int OffsetOf(JsonException exception)
    {
        if (exception is not { LineNumber: long line, BytePositionInLine: long column })
        {
            return _json.Length;
        }

        int lineStart = 0;
        for (; line > 0; line--)
        {
            lineStart += _json[lineStart..].IndexOf((byte)'\n') + 1;
        }

        return (int)Math.Min(lineStart + column, _json.Length);
    }

    private void Next()
    {
        if (!_reader.Read())
        {
            throw new JsonException("The text ends too soon.");
        }

        _line += _json[_tokenStart..(int)_reader.TokenStartIndex].Count((byte)'\n');
        _tokenStart = (int)_reader.TokenStartIndex;
        _tokenEnd = (int)_reader.BytesConsumed;
    }

    private JsonValue ReadValue(string name, int line) => _reader.TokenType switch
    {
        JsonTokenType.StartObject => new(JsonKind.Map, name, "", line) { Items = ReadItems(isObject: true) },
        JsonTokenType.StartArray => new(JsonKind.List, name, "", line) { Items = ReadItems(isObject: false) },
        JsonTokenType.String => new(JsonKind.Text, name, TextOf(_reader.ValueSpan), line),
        JsonTokenType.Number => new(JsonKind.Number, name, Encoding.ASCII.GetString(_reader.ValueSpan), line),
        JsonTokenType.True => new(JsonKind.Bool, name, "true", line),
        JsonTokenType.False => new(JsonKind.Bool, name, "false", line),
        _ => new(JsonKind.Null, name, "", line),
    };

    private List<JsonValue> ReadItems(bool isObject)
    {
        if (_reader.CurrentDepth == DepthMax)
        {
            throw new JsonException("The nesting is too deep.");
        }

        List<JsonValue> items = [];
        while (true)
        {
            _isInObject = isObject;
            Next();
            if (_reader.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray)
            {
                return items;
            }

            (string name, int line) = ("", _line);
            if (isObject)
            {
                name = TextOf(_reader.ValueSpan);
                Next();
            }

            items.Add(ReadValue(name, line));
        }
    }
}

using System;
using System.Buffers;
using System.Collections.Generic;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Formats.Json;

/// <summary>
/// Writes JSON as bytes. The base library's writer escapes differently from HashiCorp Serf, and with its reader
/// would make the program 0.1 MB larger. The caller must keep keys and values, beginnings and ends in order.
/// Methods with many calls are not inlined, which keeps the program smaller.
/// </summary>
/// <param name="isIndented">Puts each value on its own line, with the original's indent and escapes.
/// Otherwise there are no spaces.</param>
internal sealed class JsonWriter(bool isIndented = false) : IDisposable
{
    private const int NumberSizeMax = 32;

    // Enough for an ID or a time, which each line for a persistent handler has.
    private const int StackTextSizeMax = 64;

    // Each character is written as a backslash and the letter at the same index.
    private const string Escaped = "\"\\\n\r\t\b\f";
    private const string EscapeLetters = "\"\\nrtbf";

    // Printable ASCII, without the quote and the backslash.
    private static readonly SearchValues<byte> _unescaped = SearchValues.Create(
        " !#$%&'()*+,-./0123456789:;<=>?@ABCDEFGHIJKLMNOPQRSTUVWXYZ[]^_`abcdefghijklmnopqrstuvwxyz{|}~"u8);

    private readonly ByteBuffer _bytes = new();
    private int _depth;
    private bool _needsComma;
    private bool _isAfterKey;

    public ReadOnlySpan<byte> Written => _bytes.Written;

    /// <summary>The string in double quotes, with the original's escapes.</summary>
    public static string Quote(string value)
    {
        StringBuilder target = new("\"");
        for (int index = 0; index < value.Length; index++)
        {
            char unit = value[index];
            switch (unit)
            {
                case '"' or '\\' or '\n' or '\r' or '\t' or '\b' or '\f':
                    target.Append('\\').Append(EscapeLetters[Escaped.IndexOf(unit)]);
                    break;
                case < ' ' or '<' or '>' or '&' or '\u2028' or '\u2029':
                    target.Append(CultureInfo.InvariantCulture, $"\\u{(int)unit:x4}");
                    break;
                case >= '\uDC00' and <= '\uDFFF' when !IsSecondOfPair(value, index):
                    // A lone low surrogate represents a byte that is not UTF-8. JSON has no form for it.
                    target.Append("\\ufffd");
                    break;
                default:
                    target.Append(unit);
                    break;
            }
        }

        return target.Append('"').ToString();
    }

    /// <summary>
    /// Escapes the control characters that the original leaves in JSON: DEL, and U+0080 to U+009F. The result
    /// has the same value, and is safe for a terminal.
    /// </summary>
    public static string EscapeControls(string json)
    {
        if (!json.AsSpan().ContainsAnyInRange('\x7F', '\x9F'))
        {
            return json;
        }

        StringBuilder target = new();
        foreach (char unit in json)
        {
            _ = unit is >= '\x7F' and <= '\x9F'
                ? target.Append(CultureInfo.InvariantCulture, $"\\u{(int)unit:x4}")
                : target.Append(unit);
        }

        return target.ToString();
    }

    /// <summary>Empties the buffer, and frees it after an unusually long line.</summary>
    public void Clear()
    {
        if (_bytes.Length > Limits.PacketExpansionMax)
        {
            _bytes.Dispose();
        }

        _bytes.Clear();
        _needsComma = false;
    }

    /// <summary>Removes the output so far from the buffer, between two values. More may follow.</summary>
    public string Take()
    {
        string text = ToString();
        _bytes.Clear();
        return text;
    }

    public override string ToString() => Encoding.UTF8.GetString(_bytes.Written);

    public void Dispose() => _bytes.Dispose();

    public JsonWriter BeginObject() => Begin((byte)'{');

    public JsonWriter EndObject() => End((byte)'}');

    public JsonWriter BeginArray() => Begin((byte)'[');

    public JsonWriter EndArray() => End((byte)']');

    [MethodImpl(MethodImplOptions.NoInlining)]
    public JsonWriter Begin(byte bracket)
    {
        Separate();
        _bytes.WriteByte(bracket);
        _needsComma = false;
        _depth++;
        return this;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public JsonWriter End(byte bracket)
    {
        _depth--;
        if (isIndented && _needsComma)
        {
            BeginLine();
        }

        _bytes.WriteByte(bracket);
        _needsComma = true;
        return this;
    }

    /// <summary>The key of the next value.</summary>
    /// <param name="name">UTF-8.</param>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public JsonWriter Key(ReadOnlySpan<byte> name)
    {
        Text(name);
        _bytes.Write(isIndented ? ": "u8 : ":"u8);
        _needsComma = false;
        _isAfterKey = true;
        return this;
    }

    /// <summary>Null is JSON's null.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public JsonWriter Text(string? value)
    {
        if (value is null)
        {
            return Literal("null"u8);
        }

        if (isIndented)
        {
            return Literal(Encoding.UTF8.GetBytes(Quote(value)));
        }

        Span<byte> ascii = stackalloc byte[StackTextSizeMax];
        return Ascii.FromUtf16(value, ascii, out int size) == OperationStatus.Done
            ? Text(ascii[..size])
            : Text(Encoding.UTF8.GetBytes(value));
    }

    /// <param name="value">UTF-8. Other bytes become U+FFFD, because JSON has no form for them.</param>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public JsonWriter Text(ReadOnlySpan<byte> value)
    {
        if (!isIndented && !value.ContainsAnyExcept(_unescaped))
        {
            return UnescapedText(value);
        }

        if (isIndented || !Utf8.IsValid(value))
        {
            return Text(isIndented ? ByteText.FromBytes(value) : Encoding.UTF8.GetString(value));
        }

        Separate();
        _bytes.WriteByte((byte)'"');
        while (!value.IsEmpty)
        {
            value = value[WriteCommon(value)..];
            value = value[WriteRare(value)..];
        }

        _bytes.WriteByte((byte)'"');
        return this;
    }

    /// <summary>A key and its value, as all overloads with a key.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public JsonWriter Text(ReadOnlySpan<byte> key, string? value) => Key(key).Text(value);

    [MethodImpl(MethodImplOptions.NoInlining)]
    public JsonWriter Text(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Key(key).Text(value);

    /// <summary>A list of strings.</summary>
    public JsonWriter Texts(IEnumerable<string> values)
    {
        BeginArray();
        foreach (string value in values)
        {
            Text(value);
        }

        return EndArray();
    }

    /// <summary>An object with string values only.</summary>
    public JsonWriter Texts(ReadOnlySpan<KeyValuePair<ByteString, ByteString>> values)
    {
        BeginObject();
        foreach ((ByteString key, ByteString value) in values)
        {
            Text(key.Span, value.Span);
        }

        return EndObject();
    }

    public JsonWriter Hex(ReadOnlySpan<byte> value)
    {
        Separate();
        int size = 2 + (2 * value.Length);
        Span<byte> token = _bytes.GetSpan(size)[..size];
        token[0] = (byte)'"';
        Invariant.Holds(Convert.TryToHexStringLower(value, token[1..], out _));
        token[^1] = (byte)'"';
        _bytes.Advance(size);
        return this;
    }

    /// <summary>The shortest form that reads back as the same number, which must be finite.</summary>
    public JsonWriter Number<TNumber>(TNumber value)
        where TNumber : IUtf8SpanFormattable
    {
        Span<byte> digits = stackalloc byte[NumberSizeMax];
        Invariant.Holds(value.TryFormat(digits, out int size, default, CultureInfo.InvariantCulture));
        return Literal(digits[..size]);
    }

    public JsonWriter Number<TNumber>(ReadOnlySpan<byte> key, TNumber value)
        where TNumber : IUtf8SpanFormattable => Key(key).Number(value);

    public JsonWriter Bool(bool value) => Literal(value ? "true"u8 : "false"u8);

    /// <summary>A value that is JSON already.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public JsonWriter Literal(ReadOnlySpan<byte> value)
    {
        Separate();
        _bytes.Write(value);
        return this;
    }

    private static bool IsSecondOfPair(string text, int index) =>
        index > 0 && char.IsHighSurrogate(text[index - 1]);

    private static byte DigitOf(int nibble) => "0123456789abcdef"u8[nibble];

    private JsonWriter UnescapedText(ReadOnlySpan<byte> value)
    {
        Separate();
        int size = 2 + value.Length;
        Span<byte> token = _bytes.GetSpan(size)[..size];
        token[0] = (byte)'"';
        value.CopyTo(token[1..]);
        token[^1] = (byte)'"';
        _bytes.Advance(size);
        return this;
    }

    private void Separate()
    {
        if (_needsComma)
        {
            _bytes.WriteByte((byte)',');
        }

        if (isIndented && _depth > 0 && !_isAfterKey)
        {
            BeginLine();
        }

        _needsComma = true;
        _isAfterKey = false;
    }

    private void BeginLine()
    {
        int indent = 2 * _depth;
        _bytes.WriteByte((byte)'\n');
        _bytes.GetSpan(indent)[..indent].Fill((byte)' ');
        _bytes.Advance(indent);
    }

    /// <summary>A payload is often JSON itself, in which every few bytes are a quote.</summary>
    /// <returns>The bytes that were taken. Those for <see cref="WriteRare"/> are left.</returns>
    private int WriteCommon(ReadOnlySpan<byte> text)
    {
        const int StepSize = 512;
        text = text[..Math.Min(text.Length, StepSize)];
        Span<byte> output = _bytes.GetSpan(2 * text.Length);
        int count = 0;
        int size = 0;
        foreach (byte unit in text)
        {
            if (unit is < 0x20 or 0x7F or 0xC2 or 0xE2)
            {
                break;
            }

            output[size] = (byte)'\\';
            size += ((unit == '"') | (unit == '\\')) ? 1 : 0;
            output[size++] = unit;
            count++;
        }

        _bytes.Advance(size);
        return count;
    }

    /// <returns>The bytes that were taken; 0 if the text does not begin with a rare character.</returns>
    private int WriteRare(ReadOnlySpan<byte> text)
    {
        switch (text)
        {
            // U+2028 and U+2029 end a line for some readers, such as readline of Node.js.
            case [0xE2, 0x80, (0xA8 or 0xA9) and byte last, ..]:
                _bytes.Write(last == 0xA8 ? "\\u2028"u8 : "\\u2029"u8);
                return 3;

            // Terminals interpret U+0080 to U+009F like ASCII control characters.
            case [0xC2, <= 0x9F and byte high, ..]:
                Escape(high);
                return 2;
            case [(< 0x20 or 0x7F) and byte control, ..]:
                Escape(control);
                return 1;
            case [(0xC2 or 0xE2) and byte first, ..]:
                _bytes.WriteByte(first);
                return 1;
            default:
                return 0;
        }
    }

    private void Escape(byte unit)
    {
        _bytes.WriteByte((byte)'\\');
        int known = "\n\r\t"u8.IndexOf(unit);
        if (known >= 0)
        {
            _bytes.WriteByte("nrt"u8[known]);
            return;
        }

        _bytes.Write("u00"u8);
        _bytes.WriteByte(DigitOf(unit >> 4));
        _bytes.WriteByte(DigitOf(unit & 15));
    }
}

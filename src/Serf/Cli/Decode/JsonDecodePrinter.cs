using System.Collections.Generic;
using System.IO;
using System.Text;
using System.Text.Unicode;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cli.Decode;

/// <summary>
/// Prints one JSON object per line: <c>layers</c>, <c>messages</c> and, on failure, <c>error</c>. Bytes are
/// hexadecimal. A string that is not valid UTF-8 becomes an object with the single key <c>utf8Invalid</c>.
/// </summary>
/// <param name="inside">Whether the decoded content of fields is printed, too.</param>
internal sealed class JsonDecodePrinter(TextWriter writer, bool inside) : DecodePrinter(writer)
{
    private readonly JsonWriter _json = new();

    // line = { layers, [label], [error], [messages] }
    public override void Print(DecodedLine decoded)
    {
        _json.Clear();
        _json.BeginObject();
        _json.Key("layers"u8).Texts(decoded.Layers);
        if (decoded.Label is not null)
        {
            _json.Key("label"u8);
            PutText(new ByteString(decoded.Label));
        }

        PutError(decoded.Error);
        if (decoded.HasContent || decoded.Error is null)
        {
            _json.Key("messages"u8);
            _json.BeginArray();
            decoded.Messages.ForEach(message => PutObject(message));
            _json.EndArray();
        }

        _json.EndObject();
        Text.Append(_json.Take()).Append('\n');
        WriteLong();
    }

    private void PutError(string? error)
    {
        if (error is not null)
        {
            _json.Text("error"u8, error);
        }
    }

    private JsonWriter PutObject(DecodedObject value)
    {
        _json.BeginObject();
        if (value.Name is not null)
        {
            _json.Text("message"u8, value.Name);
        }

        foreach (DecodedField field in value.Fields)
        {
            if (inside || field.Use != FieldUse.Content)
            {
                _json.Key(Encoding.UTF8.GetBytes(field.Key));
                PutValue(field.Value);
            }
        }

        PutError(value.Error);
        if (value.Rejected is not null)
        {
            _json.Key("hex"u8).Hex(value.Rejected);
        }

        return _json.EndObject();
    }

    private JsonWriter PutValue(object? value) => value switch
    {
        null => _json.Literal("null"u8),
        bool flag => _json.Bool(flag),
        long number => _json.Number(number),
        ulong number => _json.Number(number),
        double number => PutReal(number),
        ByteString text => PutText(text),
        byte[] bytes => _json.Hex(bytes),
        Tags tags => PutMap(tags, areNumbers: false),
        MemberTimes times => PutMap(times.Times, areNumbers: true),
        DecodedObject group => PutObject(group),
        _ => PutList((IEnumerable<object?>)value),
    };

    private JsonWriter PutList(IEnumerable<object?> elements)
    {
        _json.BeginArray();
        foreach (object? element in elements)
        {
            PutValue(element);

            // A list may be many times larger than the packets of a line.
            Text.Append(_json.Take());
            WriteLong();
        }

        return _json.EndArray();
    }

    private JsonWriter PutReal(double value) => value switch
    {
        double.PositiveInfinity => _json.Literal("\"+Inf\""u8),
        double.NegativeInfinity => _json.Literal("\"-Inf\""u8),
        double.NaN => _json.Literal("\"NaN\""u8),
        0 when double.IsNegative(value) => _json.Literal("-0.0"u8),
        _ => _json.Number(value),
    };

    // JSON keys must be valid UTF-8. If a key is not, the map becomes a list of pairs.
    private JsonWriter PutMap(Tags entries, bool areNumbers)
    {
        bool isPlain = true;
        foreach ((ByteString name, _) in entries.Entries)
        {
            isPlain &= Utf8.IsValid(name.Span);
        }

        _json.Begin(isPlain ? (byte)'{' : (byte)'[');
        foreach ((ByteString name, ByteString value) in entries.Entries)
        {
            if (isPlain)
            {
                _json.Key(name.Span);
            }
            else
            {
                _json.BeginArray();
                PutText(name);
            }

            _ = areNumbers ? _json.Literal(value.Span) : PutText(value);
            if (!isPlain)
            {
                _json.EndArray();
            }
        }

        return _json.End(isPlain ? (byte)'}' : (byte)']');
    }

    private JsonWriter PutText(ByteString value) => Utf8.IsValid(value.Span)
        ? _json.Text(value.Span)
        : _json.BeginObject().Key("utf8Invalid"u8).Hex(value.Span).EndObject();
}

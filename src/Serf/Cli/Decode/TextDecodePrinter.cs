using System;
using System.Buffers;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Text;
using System.Text.Unicode;
using Serf.Cli.Formatting;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Cli.Decode;

/// <summary>
/// Human-readable output: a heading per input line, then each message with its fields, wrapped at
/// <see cref="Width"/> columns. Nested messages and elements are indented. Values are escaped, so they cannot
/// move the cursor or start a new line.
/// </summary>
internal sealed class TextDecodePrinter(TextWriter writer) : DecodePrinter(writer)
{
    private const int Width = 100;
    private const int Indent = 4;
    private const int NameWidth = 18;
    private const int BytesShownMax = 32;
    private const int VersionsSize = 6;

    private static readonly SearchValues<byte> _plain = SearchValues.Create(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._:/+@"u8);

    private static readonly string[] _states = ["alive", "suspect", "dead", "left"];

    private long _number;

    // The indent of the last line that started a message, an element, or the fields that follow one.
    private int _lineIndent;
    private int _column;
    private int _listDepth;
    private bool _isHead;

    // An address to print together with the port that follows it.
    private DecodedField _address;

    private int FieldColumn => _lineIndent + NameWidth + 2;

    public override void Print(DecodedLine decoded)
    {
        _number++;
        List<string> layers = decoded.Layers.ConvertAll(
            layer => layer == "label" ? "label " + Name(decoded.Label) : layer);
        Text.Append($"#{_number}  {decoded.Size} bytes").Append(layers.Count > 0 ? "  " : "");
        Text.AppendJoin(" > ", layers).Append('\n');
        _column = 0;
        bool isRejected = false;
        foreach (DecodedObject message in decoded.Messages)
        {
            PutFields(message, BeginLine(message.Name ?? "unknown", 0));
            isRejected |= message.Error is not null;
        }

        Text.Append(_column > 0 ? "\n" : "");
        Text.Append(decoded.Error is not null && !isRejected ? "    error: " + decoded.Error + "\n" : "");
        WriteLong();
    }

    /// <param name="indent">The indent of the line that contains these fields.</param>
    private void PutFields(DecodedObject value, int indent)
    {
        foreach (DecodedField field in value.Fields)
        {
            if (field.Use != FieldUse.Raw)
            {
                PutField(field, indent);
            }
        }

        if (value.Error is not null)
        {
            Pair("error:", value.Error, indent);
            if (value.Rejected is { Length: > 0 })
            {
                Pair("bytes", Hex(value.Rejected, BytesShownMax), indent);
            }
        }
    }

    private void PutField(in DecodedField field, int indent)
    {
        string key = field.Key;
        switch (field.Value)
        {
            case DecodedObject { Name: null } group:
                // It has no heading, because the names of its fields say enough.
                PutFields(group, indent);
                break;
            case DecodedObject message when key == "serf" && _isHead:
                // On the line of the user message that carries it.
                Put(" " + message.Name);
                PutFields(message, indent);
                break;
            case DecodedObject message:
                PutFields(message, BeginLine(key == "serf" ? "user state" : message.Name!, indent));
                break;
            case IEnumerable<object?> elements:
                PutList(key, elements, indent);
                break;
            case MemberTimes times:
                List<string> texts = [];
                foreach ((ByteString name, ByteString time) in times.Times.Entries)
                {
                    texts.Add(Name(name.Span) + " " + time);
                }

                PutList(key, texts, indent);
                break;
            default:
                PutValue(key, field, indent);
                break;
        }
    }

    private void PutValue(string key, in DecodedField field, int indent)
    {
        switch (key)
        {
            case "Addr" or "SourceAddr" or "Target" or "IP":
                // The port comes next; the two are printed as one string.
                _address = field;
                break;
            case "Port" or "SourcePort":
                long port = Convert.ToInt64(field.Value, CultureInfo.InvariantCulture);
                Pair(_address.Key, Address((byte[]?)_address.Value, port), indent);
                break;
            case "Zone" when field.Value is ByteString { IsEmpty: true }:
                // The zone of an address is empty, except by accident.
                break;
            default:
                Pair(key, TextOf(field.Value, key), indent);
                break;
        }
    }

    // The elements without a heading follow the list's name, and then a comma.
    private void PutList(string key, IEnumerable<object?> elements, int indent)
    {
        _listDepth++;
        bool isFirst = true;
        foreach (object? element in elements)
        {
            if (element is DecodedObject value)
            {
                PutFields(value, BeginLine(value.Name ?? ElementName(key), indent));
            }
            else if (isFirst || indent != _lineIndent)
            {
                Pair(key, TextOf(element), indent);
            }
            else
            {
                string text = TextOf(element);
                Put(",");
                Fold(1, text.Length);
                Put(text);
            }

            isFirst = false;
            WriteLong();
        }

        _listDepth--;
        if (isFirst)
        {
            Pair(key, "none", indent);
        }
    }

    private string ElementName(string list) => list switch
    {
        "nodes" => "node",
        "Events" when _listDepth == 1 => "events",
        "Results" => "result",
        _ => "event",
    };

    private static string TextOf(object? value, string? key = null) => value switch
    {
        null or Tags { Count: 0 } => "none",
        string text => text,
        bool flag => flag ? "yes" : "no",
        long time when key == "Timeout" => Duration(time),
        long state and >= 0 and < 4 when key == "State" => _states[state],
        double number => number.ToString("g6", CultureInfo.InvariantCulture),
        ByteString text => Name(text.Span),
        byte[] versions when key == "Vsn" => Versions(versions),
        byte[] bytes => Payload(bytes, BytesShownMax),
        Tags tags => MemberList.TextOf(tags, static text => Name(text.Span)),
        _ => $"{value}",
    };

    private void Pair(string key, string value, int indent)
    {
        if (indent != _lineIndent)
        {
            // The line before belongs to a nested message or element.
            _lineIndent = indent;
            FoldNow();
        }
        else if (_isHead)
        {
            // Align the fields of all messages in one column, unless the name is too long.
            Put(new string(' ', Math.Max(FieldColumn - _column, 2)));
        }
        else
        {
            Fold(2, key.Length + 1 + value.Length);
        }

        _isHead = false;
        Put(key + " " + value);
    }

    /// <summary>Starts a new line for a message or an element, indented one more level.</summary>
    /// <returns>Its indent.</returns>
    private int BeginLine(string name, int indent)
    {
        _lineIndent = Indent + indent;
        Text.Append(_column > 0 ? "\n" : "");
        _column = 0;
        Put(new string(' ', _lineIndent));
        Put(name);
        _isHead = true;
        return _lineIndent;
    }

    private void Fold(int gap, int size)
    {
        // Room for a comma is left.
        if (_column + gap + size < Width || _column <= FieldColumn)
        {
            Put(new string(' ', gap));
        }
        else
        {
            FoldNow();
        }
    }

    private void FoldNow()
    {
        Text.Append('\n');
        _column = 0;
        Put(new string(' ', FieldColumn));
    }

    private void Put(string text)
    {
        Text.Append(text);
        _column += text.Length;
    }

    /// <summary>The value itself if it has only letters, digits and a few signs, otherwise quoted.</summary>
    private static string Name(ReadOnlySpan<byte> value) => value.IsEmpty || value.ContainsAnyExcept(_plain)
        ? GoText.Quote(value)
        : Encoding.UTF8.GetString(value);

    /// <summary>Quotes a short string. Prints any other value in hexadecimal, truncated if long.</summary>
    private static string Payload(ReadOnlySpan<byte> value, int shownMax) =>
        value.IsEmpty ? "none"
        : value.Length <= 4 * shownMax && Utf8.IsValid(value) && !HasControls(value) ? GoText.Quote(value)
        : Hex(value, shownMax);

    private static string Hex(ReadOnlySpan<byte> value, int shownMax) => value.Length <= shownMax
        ? Convert.ToHexStringLower(value)
        : $"{Convert.ToHexStringLower(value[..shownMax])}... ({value.Length} bytes)";

    private static string Address(ReadOnlySpan<byte> ip, long port)
    {
        if (port is >= 0 and <= ushort.MaxValue
            && NodeAddress.TryFromBytes(ip, (ushort)port, out NodeAddress address))
        {
            return address.ToString();
        }

        string text = ip.IsEmpty ? "none" : Convert.ToHexStringLower(ip);
        return $"{text} port {port}";
    }

    // The versions of the gossip protocol, then those of Serf.
    private static string Versions(ReadOnlySpan<byte> value) => value.Length == VersionsSize
        ? $"{value[2]} of {value[0]}-{value[1]}, serf {value[5]} of {value[3]}-{value[4]}"
        : Payload(value, VersionsSize);

    private static string Duration(long nanoseconds) =>
        (nanoseconds / 1e9).ToString(CultureInfo.InvariantCulture) + "s";

    private static bool HasControls(ReadOnlySpan<byte> value) => value.ContainsAnyInRange((byte)0, (byte)0x08)
        || value.ContainsAnyInRange((byte)0x0E, (byte)0x1F);
}

using System;
using System.Collections.Generic;
using System.Net;
using System.Text;
using System.Text.Unicode;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Codec;
using Fields = System.Collections.Generic.List<System.Collections.Generic.KeyValuePair<object?, object?>>;

namespace Serf.Cli.Formatting;

/// <summary>
/// Formats the records of <c>serf monitor</c>; see docs/protocol/rpc.md#event-records. The text format
/// matches HashiCorp Serf's, with the fields sorted.
/// </summary>
internal static class EventText
{
    /// <returns>The heading and one line for each field, with newlines.</returns>
    public static string Format(ReadOnlySpan<byte> record)
    {
        MsgpackReader reader = new(record);
        _ = TryRead(ref reader, Limits.MsgpackDepthMax, out object? value);
        SortedDictionary<string, string> lines = new(StringComparer.Ordinal);
        foreach ((object? key, object? field) in value as Fields ?? [])
        {
            string name = VisibleText.Of(ByteText.FromBytes(BytesOf(key)));
            lines[name] = Text(field, "[]byte", "<nil>");
        }

        StringBuilder text = new("Event Info:\n");
        foreach ((string name, string field) in lines)
        {
            text.Append('\t').Append(name).Append(": ").Append(field).Append('\n');
        }

        return text.ToString();
    }

    /// <summary>
    /// The record as a JSON object with a newline. Addresses and bytes become text. Bytes that are not UTF-8
    /// have a second field in base64, whose name ends with <c>Base64</c>.
    /// </summary>
    public static string FormatJson(ReadOnlySpan<byte> record)
    {
        MsgpackReader reader = new(record);
        if (!TryRead(ref reader, Limits.MsgpackDepthMax, out object? value))
        {
            return "{\"error\":\"unreadable event\"}\n";
        }

        using JsonWriter json = new();
        Append(json, value, []);
        return json.Take() + "\n";
    }

    /// <returns><c>{"log":"LINE"}</c> with a newline.</returns>
    public static string LogJson(string line) =>
        new JsonWriter().BeginObject().Text("log"u8, ByteText.ToBytes(line)).EndObject() + "\n";

    private static ReadOnlySpan<byte> BytesOf(object? value) =>
        value is ByteString text ? text.Span : value as byte[];

    // Go's %#v format. Bytes and nil have different names inside lists and maps.
    private static string Text(
        object? value, string bytesName = "[]uint8", string nilName = "interface {}(nil)") => value switch
    {
        null => nilName,
        bool flag => flag ? "true" : "false",
        ulong number => $"0x{number:x}",
        ByteString text => GoText.Quote(text.Span),
        byte[] { Length: 0 } => bytesName + "(nil)",
        byte[] bytes => Group(bytesName, Array.ConvertAll(bytes, static item => $"0x{item:x}")),
        List<object?> list => Group("[]interface {}", [.. list.ConvertAll(static item => Text(item))]),
        Fields fields => Group("map[interface {}]interface {}", Sorted(fields)),
        _ => $"{value}",
    };

    private static string Group(string type, string[] items) => $"{type}{{{string.Join(", ", items)}}}";

    private static string[] Sorted(Fields fields)
    {
        string[] items = [.. fields.ConvertAll(static field => Text(field.Key) + ":" + Text(field.Value))];
        Array.Sort(items, StringComparer.Ordinal);
        return items;
    }

    private static JsonWriter Append(JsonWriter json, object? value, ReadOnlySpan<byte> name) => value switch
    {
        bool flag => json.Bool(flag),
        long number => json.Number(number),
        ulong number => json.Number(number),
        byte[] or ByteString => AppendBytes(json, BytesOf(value), name),
        List<object?> list => AppendList(json, list),
        Fields fields => AppendFields(json, fields),
        _ => json.Literal("null"u8),
    };

    private static JsonWriter AppendList(JsonWriter json, List<object?> list)
    {
        json.BeginArray();
        list.ForEach(item => Append(json, item, []));
        return json.EndArray();
    }

    private static JsonWriter AppendFields(JsonWriter json, Fields fields)
    {
        json.BeginObject();
        foreach ((object? key, object? field) in fields)
        {
            json.Key(BytesOf(key));
            Append(json, field, BytesOf(key));
        }

        return json.EndObject();
    }

    private static JsonWriter AppendBytes(JsonWriter json, ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> name)
    {
        if (name.SequenceEqual("Addr"u8) && bytes.Length is 4 or 16)
        {
            return json.Text(new IPAddress(bytes).ToString());
        }

        json.Text(bytes);
        if (!Utf8.IsValid(bytes) && !name.IsEmpty)
        {
            json.Key(Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(name) + "Base64"));
            json.Text(Convert.ToBase64String(bytes));
        }

        return json;
    }

    // A value is null, a bool, a long, an unsigned long, a double, a ByteString for text, bytes, a list or
    // fields. Any other kind becomes a question mark.
    private static bool TryRead(ref MsgpackReader reader, int depth, out object? value)
    {
        value = null;
        if (reader.TryReadNil())
        {
            return true;
        }

        ReadOnlySpan<byte> rest = reader.Remaining;
        if (rest.IsEmpty || depth == 0)
        {
            return false;
        }

        (ReadStatus status, value) = rest[0] switch
        {
            0xC2 or 0xC3 => (reader.ReadBool(out bool flag), (object?)flag),
            <= 0x7F or >= 0xE0 or (>= 0xD0 and <= 0xD3) => (reader.ReadInt64(out long signed), signed),
            >= 0xCC and <= 0xCF => (reader.ReadUInt64(out ulong unsigned), unsigned),
            0xCA or 0xCB => (reader.ReadDouble(out double real), real),
            >= 0xC4 and <= 0xC6 => (
                reader.ReadRaw(Limits.RpcResponseSizeMax, out ReadOnlySpan<byte> bytes), bytes.ToArray()),
            (>= 0xA0 and <= 0xBF) or (>= 0xD9 and <= 0xDB) => (
                reader.ReadRaw(Limits.RpcResponseSizeMax, out ReadOnlySpan<byte> text),
                ByteString.Copy(text)),
            (>= 0x80 and <= 0x9F) or (>= 0xDC and <= 0xDF) => (
                ReadItems(ref reader, depth - 1, out object? items), items),
            _ => (reader.Skip(depth), "?"),
        };
        return status == ReadStatus.Ok;
    }

    private static ReadStatus ReadItems(ref MsgpackReader reader, int depth, out object? value)
    {
        bool isMap = reader.Remaining[0] is <= 0x8F or 0xDE or 0xDF;
        Fields fields = [];
        ReadStatus status = isMap
            ? reader.ReadMapHeader(Limits.RpcListCountMax, out int count)
            : reader.ReadArrayHeader(Limits.MemberCountMax, out count);
        for (int index = 0; index < count && status == ReadStatus.Ok; index++)
        {
            object? key = null;
            bool hasKey = !isMap || TryRead(ref reader, depth, out key);
            if (hasKey && TryRead(ref reader, depth, out object? item))
            {
                fields.Add(new(key, item));
            }
            else
            {
                status = ReadStatus.Mismatch;
            }
        }

        value = isMap ? fields : fields.ConvertAll(static field => field.Value);
        return status;
    }
}

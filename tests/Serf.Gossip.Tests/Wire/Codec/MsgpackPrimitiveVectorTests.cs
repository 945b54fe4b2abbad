using System;
using System.Collections.Generic;
using System.Linq;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Wire.Codec;
using Xunit;

namespace Serf.Gossip.Tests.Wire.Codec;

public sealed class MsgpackPrimitiveVectorTests
{
    private static readonly Dictionary<string, JsonElement> _vectors = VectorFile
        .Load("msgpack-primitives.json")
        .ToDictionary(vector => vector.GetProperty("name").GetString()!);

    public static TheoryData<string> Names => [.. _vectors.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_value_is_written_as_peers_write_it_and_read_back(string name)
    {
        JsonElement vector = _vectors[name];
        string type = vector.GetProperty("input").GetProperty("type").GetString()!;
        JsonElement value = vector.GetProperty("input").GetProperty("value");
        bool modern = vector.GetProperty("form").GetString() == "spec";
        if (type == "float32")
        {
            // Peers have none to send; it is only read.
            ReadFloat(Convert.FromHexString(vector.GetProperty("hex").GetString()!), value.GetDouble());
            return;
        }

        MsgpackWriter measure = MsgpackWriter.Measuring(modern);
        Write(ref measure, type, value);
        byte[] bytes = new byte[measure.Written];
        MsgpackWriter writer = new(bytes, modern);
        Write(ref writer, type, value);
        Assert.Equal(bytes.Length, writer.Written);
        if (vector.TryGetProperty("hex", out JsonElement hex))
        {
            Assert.Equal(hex.GetString(), Convert.ToHexStringLower(bytes));
        }
        else
        {
            Assert.Equal(vector.GetProperty("length").GetInt32(), bytes.Length);
            string head = vector.GetProperty("hexHead").GetString()!;
            Assert.Equal(head, Convert.ToHexStringLower(bytes.AsSpan(0, head.Length / 2)));
            string hash = Convert.ToHexStringLower(SHA256.HashData(bytes));
            Assert.Equal(vector.GetProperty("sha256").GetString(), hash);
        }

        ReadBack(bytes, type, value);
        MsgpackReader skipper = new(bytes);
        Assert.Equal(ReadStatus.Ok, skipper.Skip(Limits.MsgpackDepthMax));
        Assert.True(skipper.Remaining.IsEmpty);
    }

    private static void Write(ref MsgpackWriter writer, string type, JsonElement value)
    {
        switch (type)
        {
            case "uint64":
                writer.WriteUnsigned(value.GetUInt64());
                break;
            case "int64":
                writer.WriteSigned(value.GetInt64());
                break;
            case "float64":
                writer.WriteDouble(VectorFields.Double(value));
                break;
            case "bool":
                writer.WriteBool(value.GetBoolean());
                break;
            case "string":
                writer.WriteText(Content(type, value)!);
                break;
            case "bytes":
                writer.WriteBytes(Content(type, value));
                break;
            default:
                WriteContainer(ref writer, type, value);
                break;
        }
    }

    private static void WriteContainer(ref MsgpackWriter writer, string type, JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Null)
        {
            writer.WriteNil();
            return;
        }

        if (type == "map")
        {
            writer.WriteMapHeader(value.EnumerateObject().Count());
            foreach (JsonProperty entry in value.EnumerateObject())
            {
                writer.WriteText(Encoding.UTF8.GetBytes(entry.Name));
                writer.WriteUnsigned(entry.Value.GetUInt64());
            }

            return;
        }

        byte[] elements = Elements(value);
        writer.WriteArrayHeader(elements.Length);
        foreach (byte element in elements)
        {
            writer.WriteUnsigned(element);
        }
    }

    private static void ReadBack(byte[] bytes, string type, JsonElement value)
    {
        MsgpackReader reader = new(bytes);
        switch (type)
        {
            case "uint64":
                Assert.Equal(ReadStatus.Ok, reader.ReadUInt64(out ulong unsigned));
                Assert.Equal(value.GetUInt64(), unsigned);
                break;
            case "int64":
                Assert.Equal(ReadStatus.Ok, reader.ReadInt64(out long signed));
                Assert.Equal(value.GetInt64(), signed);
                break;
            case "float64":
                ReadFloat(bytes, VectorFields.Double(value));
                return;
            case "bool":
                Assert.Equal(ReadStatus.Ok, reader.ReadBool(out bool flag));
                Assert.Equal(value.GetBoolean(), flag);
                break;
            case "string" or "bytes":
                byte[]? content = Content(type, value);
                Assert.Equal(ReadStatus.Ok, reader.ReadRaw(65536, out ReadOnlySpan<byte> raw));
                Assert.True(raw.SequenceEqual(content));
                Assert.Equal(content is null, raw.IsNil());
                break;
            case "array":
                byte[] elements = Elements(value);
                Assert.Equal(ReadStatus.Ok, reader.ReadBytes(65536, out ReadOnlySpan<byte> numbers));
                Assert.True(numbers.SequenceEqual(elements));
                break;
            default:
                int expected = value.ValueKind == JsonValueKind.Null ? 0 : value.EnumerateObject().Count();
                Assert.Equal(ReadStatus.Ok, reader.ReadMapHeader(100, out int count));
                Assert.Equal(expected, count);
                return;
        }

        Assert.True(reader.Remaining.IsEmpty);
    }

    private static void ReadFloat(byte[] bytes, double expected)
    {
        MsgpackReader reader = new(bytes);
        Assert.Equal(ReadStatus.Ok, reader.ReadDouble(out double number));
        Assert.Equal(expected, number);
        Assert.True(reader.Remaining.IsEmpty);
    }

    /// <summary>The bytes of a text, or of a byte string given as hex, or as text to be repeated.</summary>
    private static byte[]? Content(string type, JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Object)
        {
            byte[] unit = Encoding.UTF8.GetBytes(value.GetProperty("repeat").GetString()!);
            return Repeat(unit, value.GetProperty("length").GetInt32());
        }

        if (value.ValueKind == JsonValueKind.Null)
        {
            return null;
        }

        return type == "string"
            ? Encoding.UTF8.GetBytes(value.GetString()!)
            : Convert.FromHexString(value.GetString()!);
    }

    private static byte[] Elements(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Object)
        {
            return Repeat(Elements(value.GetProperty("repeat")), value.GetProperty("length").GetInt32());
        }

        return value.ValueKind == JsonValueKind.Null
            ? []
            : value.EnumerateArray().Select(element => element.GetByte()).ToArray();
    }

    private static byte[] Repeat(byte[] unit, int length)
    {
        byte[] bytes = new byte[length];
        for (int i = 0; i < length; i++)
        {
            bytes[i] = unit[i % unit.Length];
        }

        return bytes;
    }
}

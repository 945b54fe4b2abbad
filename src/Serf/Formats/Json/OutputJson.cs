using System;
using System.Text;
using System.Text.Unicode;
using Serf.Cluster.Results.Output;

namespace Serf.Formats.Json;

/// <summary>
/// A line of live output as JSON: one object on a single line. It is made in parts, because a line may have megabytes,
/// and JSON takes up to six bytes for each.
/// </summary>
/// <inheritdoc cref="ILineSink.Line" path="/param[@name='isPartial']"/>
internal sealed class OutputJson(string node, bool isPartial)
{
    // A multiple of three, so that base64 has no padding between two parts.
    private const int PartSize = 3 * 1024;

    private int _offset;
    private bool _isInBase64;

    public bool IsDone { get; private set; }

    /// <inheritdoc cref="ILineSink.Skipped" path="/param"/>
    public static string Skipped(string node, long size)
    {
        using JsonWriter json = new();
        json.BeginObject().Text("kind"u8, "skipped").Text("node"u8, node);
        _ = size < 0 ? json : json.Number("bytes"u8, size);
        return json.EndObject() + "\n";
    }

    /// <summary>The next part of the object. The last one ends with a newline.</summary>
    /// <param name="line">The whole line without its newline, in each call.</param>
    public string Next(ReadOnlySpan<byte> line)
    {
        string part = _isInBase64 ? NextBase64(line[_offset..]) : NextText(line[_offset..]);
        if (_offset < line.Length)
        {
            return part;
        }

        if (!_isInBase64 && !Utf8.IsValid(line))
        {
            (_isInBase64, _offset) = (true, 0);
            return part + "\",\"line_base64\":\"";
        }

        IsDone = true;
        return part + (isPartial ? "\",\"partial\":true}\n" : "\"}\n");
    }

    // The quotes stand only around all parts together.
    private string NextText(ReadOnlySpan<byte> rest)
    {
        using JsonWriter json = new();
        bool isFirst = _offset == 0;
        if (isFirst)
        {
            json.BeginObject().Text("kind"u8, "output").Text("node"u8, node).Key("line"u8);
        }

        int size = OutputLines.PartSizeOf(rest, PartSize);
        _offset += size;
        return Encoding.UTF8.GetString(json.Text(rest[..size]).Written[(isFirst ? 0 : 1)..^1]);
    }

    private string NextBase64(ReadOnlySpan<byte> rest)
    {
        int size = Math.Min(rest.Length, PartSize);
        _offset += size;
        return Convert.ToBase64String(rest[..size]);
    }
}

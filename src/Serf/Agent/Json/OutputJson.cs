using System;
using Serf.Cluster.Results.Output;

namespace Serf.Agent.Json;

/// <summary>Live output as JSON: one object on a single line.</summary>
internal static class OutputJson
{
    /// <inheritdoc cref="ILineSink.Line" path="/param"/>
    public static string Line(string node, ReadOnlySpan<byte> line, bool isPartial)
    {
        using JsonWriter json = new();
        json.BeginObject().Text("kind"u8, "output").Text("node"u8, node).Text("line"u8, line);
        _ = isPartial ? json.Key("partial"u8).Bool(true) : json;
        return json.EndObject() + "\n";
    }

    /// <inheritdoc cref="ILineSink.Skipped" path="/param"/>
    public static string Skipped(string node, long size)
    {
        using JsonWriter json = new();
        json.BeginObject().Text("kind"u8, "skipped").Text("node"u8, node);
        _ = size < 0 ? json : json.Number("bytes"u8, size);
        return json.EndObject() + "\n";
    }
}

using System.Collections.Generic;

namespace Serf.Formats.Json;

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

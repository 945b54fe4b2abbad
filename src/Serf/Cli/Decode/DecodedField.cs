using System.Collections.Generic;
using Serf.Wire.Messages;

namespace Serf.Cli.Decode;

/// <summary>Which output formats show a field.</summary>
internal enum FieldUse
{
    Always,

    /// <summary>Raw bytes that the next field decodes. Omitted from text output.</summary>
    Raw,

    /// <summary>The previous field, decoded. Shown in text, and in JSON with <c>-expand</c>.</summary>
    Content,
}

/// <summary>One field of a message, under its wire name.</summary>
/// <param name="Value">
/// Null for nil; a number, a bool, a <see cref="Primitives.ByteString"/> for text, a byte array, <see cref="Tags"/>,
/// <see cref="MemberTimes"/>, a <see cref="DecodedObject"/>, or a sequence of such values for a list.
/// </param>
internal readonly record struct DecodedField(string Key, object? Value, FieldUse Use = FieldUse.Always);

/// <summary>Lamport times by member name.</summary>
internal sealed record MemberTimes(Tags Times);

/// <summary>A message, or a group of fields inside one.</summary>
/// <param name="name">The name of a message. Null for a group, and for a message of unknown type.</param>
internal sealed class DecodedObject(string? name, List<DecodedField> fields)
{
    public string? Name { get; set; } = name;

    public List<DecodedField> Fields => fields;

    /// <summary>Why the message could not be read, or null.</summary>
    public string? Error { get; set; }

    /// <summary>The bytes of a message that could not be read, or null.</summary>
    public byte[]? Rejected { get; set; }

    public void Add(string key, object? value, FieldUse use = FieldUse.Always) =>
        fields.Add(new DecodedField(key, value, use));
}

/// <summary>A packet or stream: its messages, and the layers around them.</summary>
/// <param name="size">Bytes of the packet or stream.</param>
internal sealed class DecodedLine(int size)
{
    public int Size => size;

    /// <summary>The layers, the outermost first.</summary>
    public List<string> Layers { get; } = [];

    /// <summary>Null if there was no label.</summary>
    public byte[]? Label { get; set; }

    /// <summary>All messages, including those that could not be read.</summary>
    public List<DecodedObject> Messages { get; } = [];

    /// <summary>A message was read, at least in part.</summary>
    public bool HasContent { get; set; }

    /// <summary>The first thing that went wrong, or null.</summary>
    public string? Error { get; private set; }

    public void Fail(string error) => Error ??= error;
}

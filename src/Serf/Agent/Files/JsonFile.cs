using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Formats.Json;
using Serf.Formats.Text;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Files;

/// <summary>Reads and writes a tags file or a keyring file.</summary>
/// <param name="kind">The name of the file in messages: <c>keyring file</c>.</param>
/// <param name="form">A short example of the right content, for hints.</param>
internal sealed class JsonFile(string kind, string form)
{
    /// <param name="path">The path of an existing file.</param>
    /// <exception cref="SerfException"><c>Failed to read keyring file: REASON</c></exception>
    public byte[] Read(string path, ILog log)
    {
        if (ConfigFile.IsDirectory(path))
        {
            throw new SerfException($"Failed to read {kind}: read {path}: is a directory");
        }

        byte[] json = TextFile.Read(path, $"Failed to read {kind}: ");
        if (TextFile.EncodingError(json) is { } error)
        {
            log.Write(LogLevel.Warn, $"agent: Invalid characters in the {kind} '{path}': {error}");
        }

        return json;
    }

    /// <summary>
    /// Decodes a list or an object of strings. Null means an empty list or object; as an element, it means an
    /// empty string.
    /// </summary>
    /// <param name="type">The type in the original's message: <c>[]string</c>.</param>
    /// <param name="path">The path for hints.</param>
    /// <exception cref="SerfException"><c>Failed to decode keyring file: REASON</c></exception>
    public List<JsonValue> Decode(ReadOnlySpan<byte> json, JsonKind wanted, string type, string path)
    {
        if (JsonTree.ReadWhole(json, out JsonValue file) is { } error)
        {
            throw new SerfException($"Failed to decode {kind}: {error.Text}")
            {
                Hint = $"See '{path}', {error.Place}",
            };
        }

        Expect(file, wanted, type, path);
        foreach (JsonValue item in file.Items)
        {
            Expect(item, JsonKind.Text, "string", path);
        }

        return [.. file.Items];
    }

    /// <returns>Null, or <c>Failed to write keyring file: REASON</c>.</returns>
    public string? Write(string path, string text) =>
        AtomicFile.Error(path, AtomicFile.WriteOrErrno(path, ByteText.ToBytes(text))) is { } reason
            ? $"Failed to write {kind}: {reason}"
            : null;

    private void Expect(JsonValue value, JsonKind wanted, string type, string path)
    {
        if (value.Kind == wanted || value.Kind == JsonKind.Null)
        {
            return;
        }

        string name = value.Kind switch
        {
            JsonKind.Map => "object",
            JsonKind.List => "array",
            JsonKind.Number => "number",
            JsonKind.Text => "string",
            _ => "bool",
        };
        throw new SerfException(
            $"Failed to decode {kind}: json: cannot unmarshal {name} into Go value of type {type}")
        {
            Hint = $"See '{path}', line {value.Line}: expected {form}",
        };
    }
}

using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Formats.Json;
using Serf.Linux.Interop;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Agent.State;

/// <summary>
/// The file of an agent's tags (docs/protocol/agent.md#tags-file), written before each change.
/// </summary>
internal sealed class TagsFile(string path)
{
    private static readonly JsonFile _file = new("tags file", "{\"role\": \"web\"}, with string values only");

    /// <summary>Reads the tags at the start. A missing file has none.</summary>
    /// <param name="configured">Tags of the configuration, which must be empty.</param>
    /// <exception cref="Primitives.SerfException">See <see cref="StartStep.Tags"/>.</exception>
    public Tags Load(Tags configured, ILog log)
    {
        if (!configured.Entries.IsEmpty)
        {
            throw Settings.TagsFile.Reject("Tags config not allowed while using tag files");
        }

        if (Libc.CheckAccess(path) != 0)
        {
            return configured;
        }

        Tags tags = Decode(_file.Read(path, log), path);
        log.Write(LogLevel.Info, $"agent: Restored {tags.Count} tag(s) from {path}");
        return tags;
    }

    /// <returns>Null, or <c>Failed to write tags file: REASON</c>.</returns>
    public string? Save(Tags tags) => _file.Write(path, Text(tags));

    /// <summary>One tag per line, ordered by name. There is no newline at the end.</summary>
    internal static string Text(Tags tags) => new JsonWriter(isIndented: true).Texts(tags.Entries).ToString();

    internal static Tags Decode(byte[] json, string path = "") => AgentOptions.ToTags(
        _file.Decode(json, JsonKind.Map, "map[string]string", path).ConvertAll(
            static item => KeyValuePair.Create(item.Name, item.Text)));
}

using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster.Members;
using Serf.Formats.Json;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Agent.State;

/// <summary>
/// Keeps the differences between a node's tags and its configured ones over a restart
/// (<c>docs/protocol/agent.md#changed-tags</c>).
/// </summary>
internal sealed class ChangedTagsFile(string path)
{
    public const string Suffix = ".tags";

    private const string Version = "1";
    private const string Configured = "configured:";
    private const string Current = "current:";

    private static readonly JsonFile _file = new("file of changed tags", "an object of strings; or delete the file");

    // The text on the disk, or that of no changes if there is no file.
    private string _saved = Text(Tags.Empty, Tags.Empty);

    /// <returns>Null for a node that keeps its tags in a tags file, or not at all.</returns>
    public static ChangedTagsFile? Of(AgentConfig config) =>
        config.Lifetime != NodeLifetime.Unspecified && !config.Has(Settings.TagsFile)
        && config.Get(Settings.SnapshotPath) is { Length: > 0 } snapshot
            ? new(snapshot + Suffix)
            : null;

    /// <returns>The configured tags with the saved changes, as after a reload.</returns>
    /// <exception cref="SerfException">The file is damaged, or from a later release.</exception>
    public Tags Load(Tags configured, ILog log)
    {
        if (Libc.CheckAccess(path) == Libc.ErrorNotFound)
        {
            return configured;
        }

        List<JsonValue> items = _file.Decode(_file.Read(path, log), JsonKind.Map, "map[string]string", path);
        if (items.Find(static item => item.Name == "version")?.Text != Version)
        {
            throw new SerfException(path + " has an unknown version. Upgrade, or delete it to lose the changed tags");
        }

        (Tags before, Tags current) = (Part(items, Configured), Part(items, Current));
        _saved = Text(before, current);
        Tags tags = AgentTags.Merge(before, current, configured);
        if (!tags.IsSameAs(configured))
        {
            log.Write(LogLevel.Info, "agent: Restored changed tags from " + path);
        }

        return tags;
    }

    /// <returns>Null, or the error.</returns>
    public string? Save(Tags configured, Tags current)
    {
        string text = Text(configured, current);
        string? error = text == _saved ? null : _file.Write(path, text);
        _saved = error is null ? text : _saved;
        return error;
    }

    private static Tags Part(List<JsonValue> items, string prefix) => AgentOptions.ToTags(items
        .FindAll(item => item.Name.StartsWith(prefix, StringComparison.Ordinal))
        .ConvertAll(item => KeyValuePair.Create(item.Name[prefix.Length..], item.Text)));

    private static string Text(Tags configured, Tags current)
    {
        List<KeyValuePair<string, string>> entries = [new("version", Version)];
        foreach (ByteString key in AgentTags.ChangedKeys(configured, current))
        {
            Add(Configured, configured, key);
            Add(Current, current, key);
        }

        return TagsFile.Text(AgentOptions.ToTags(entries));

        void Add(string prefix, Tags tags, ByteString key)
        {
            foreach ((ByteString name, ByteString value) in tags.Entries)
            {
                if (name == key)
                {
                    entries.Add(new(prefix + key, value.ToString()));
                }
            }
        }
    }
}

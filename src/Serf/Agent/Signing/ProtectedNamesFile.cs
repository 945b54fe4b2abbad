using System;
using System.Collections.Generic;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Formats.Json;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Signing;

/// <summary>
/// Keeps the protected names for the next start, in the event store and next to the snapshot
/// (<c>docs/protocol/signatures.md#file-of-protected-names</c>). Errors are only logged.
/// </summary>
/// <param name="config">The settings that the agent was started with.</param>
internal sealed class ProtectedNamesFile(AgentConfig config, ILog log)
{
    public const string Suffix = "." + Name;

    private const string Name = "protected";
    private const string Header = "serf-protected 1\n";

    private static readonly JsonFile _json = new("the list", "a list of names");

    /// <returns>The names that were saved last.</returns>
    public SortedSet<string> Load()
    {
        SortedSet<string> names = new(StringComparer.Ordinal);
        foreach (string path in Paths())
        {
            try
            {
                names.UnionWith(Read(path));
            }
            catch (SerfException exception)
            {
                log.Write(
                    LogLevel.Warn,
                    $"agent: Cannot tell from {path} whether names have lost protection: {exception.Message}");
            }
        }

        return names;
    }

    /// <summary>Waits for the disk. Without protected names there is no file.</summary>
    public void Save(AgentOptions options)
    {
        List<string> names = SignerReview.ProtectedNamesOf(options);
        using JsonWriter json = new();
        byte[] content = ByteText.ToBytes($"{Header}{json.Texts(names)}\n");
        foreach (string path in Paths())
        {
            if (names.Count == 0)
            {
                Libc.RemoveFile(path);
            }
            else if (AtomicFile.Error(path, AtomicFile.WriteOrErrno(path, content)) is { } error)
            {
                log.Write(LogLevel.Warn, "agent: The next start may not notice lost protection: " + error);
            }
        }
    }

    private static List<string> Read(string path)
    {
        ReadOnlySpan<byte> content = RecordFile.Read(path, Limits.ConfigFileSizeMax);
        return content.IsEmpty ? []
            : content.StartsWith(ByteText.ToBytes(Header))
                ? _json.Decode(content[Header.Length..], JsonKind.List, "[]string", path)
                    .ConvertAll(static item => item.Text)
            : throw new SerfException("it is damaged, or from a later release");
    }

    // Both places, because the next start may have only one of them.
    private IEnumerable<string> Paths()
    {
        if (config.StorePath is { Length: > 0 } store)
        {
            yield return Path.Join(store, Name);
        }

        if (config.Get(Settings.SnapshotPath) is { Length: > 0 } snapshot)
        {
            yield return snapshot + Suffix;
        }
    }
}

using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using Serf.Posix;
using Serf.Primitives;

namespace Serf.Agent;

/// <summary>Reads configuration files (docs/protocol/agent.md#configuration-files).</summary>
internal static class ConfigFile
{
    // Characters that some editors and copying programs leave at the end of a file.
    private static ReadOnlySpan<byte> FileEnds => "\0\u001a\r\n"u8;

    /// <summary>
    /// Loads a file, or the <c>*.json</c> files of a directory in byte order of their names.
    /// </summary>
    /// <param name="notes">Receives warnings.</param>
    /// <exception cref="SerfException">A file has an error.</exception>
    public static IReadOnlyList<AgentConfig> Load(string path, ConfigNotes notes) => IsFolder(path)
        ? NamesIn(path, notes).ConvertAll(name => LoadOne(Clean(path + "/" + name), notes))
        : [LoadOne(path, notes)];

    /// <summary>Reads the first JSON value of a file. At startup, anything after it is ignored.</summary>
    /// <exception cref="SerfException">The reason, without the name of the file.</exception>
    public static AgentConfig Decode(ReadOnlySpan<byte> json, ConfigNotes notes)
    {
        if (JsonParser.Parse(json, out JsonValue file, out int end) is { } error)
        {
            throw new SerfException(JsonFault.Place(json, end, error));
        }

        ReportLosses(json, end, file.Kind == JsonKind.Map, notes);
        if (file.Kind is not (JsonKind.Map or JsonKind.Null))
        {
            string cause = file.Kind == JsonKind.List
                ? "settings must be in braces; this looks like a keyring file"
                : "the opening brace is missing";
            throw new SerfException(
                $"'' expected a map or struct, got \"{file.KindName}\" (line {file.Line}: {cause})");
        }

        ConfigDecoding decoding = new(notes);
        decoding.ReadObject("", file);
        decoding.ThrowIfFaulty();
        return decoding.Config;
    }

    // These files are accepted at startup, because the original accepts them.
    private static void ReportLosses(ReadOnlySpan<byte> json, int end, bool isObject, ConfigNotes notes)
    {
        if (TextFile.EncodingFault(json) is { } fault)
        {
            notes.Lose(fault, fault + "; otherwise some characters are lost");
        }

        // Without an opening brace there are no settings at all, which is a separate error.
        if (isObject && JsonParser.ParseWhole(json.TrimEnd(FileEnds), out _, out _) is { } extra)
        {
            int next = json.Length - json[end..].TrimStart(" \t\r\n"u8).Length;
            int line = TextFile.LineOf(json, end);
            string lost = KeysIn(json[end..]);
            notes.Lose(
                JsonFault.Place(json, next, extra)
                + $"; the settings end on line {line}, and the agent ignores the rest{lost}",
                $"the settings end on line {line}: the rest is ignored{lost}");
        }
    }

    // The known keys in text that is not part of the settings.
    private static string KeysIn(ReadOnlySpan<byte> text)
    {
        string rest = Encoding.UTF8.GetString(text);
        List<string> found = Settings.KeysIn("").FindAll(key => rest.Contains($"\"{key}\""));
        return found.Count == 0 ? "" : ", including " + string.Join(", ", found);
    }

    private static AgentConfig LoadOne(string path, ConfigNotes notes)
    {
        string shown = SecretMask.PathOrToken(path);
        byte[] json = TextFile.Read(path, $"Error reading '{shown}': ", shown: shown);
        notes.Path = path;
        AgentConfig config = new StartStep($"Error decoding '{path}': ").Run(() => Decode(json, notes));
        foreach (Setting setting in Settings.All)
        {
            if (setting is TextSetting { IsSecret: true } && config.Has(setting)
                && SecretFile.IsReadableByAll(path))
            {
                notes.Warn($"every user on this machine can read the secret '{setting.Key}'");
            }
        }

        if (!config.Has(Settings.Signers)
            && Path.GetFileName(path).Contains(Settings.Signers.Key, StringComparison.OrdinalIgnoreCase))
        {
            notes.Warn("the file sets no signers, so it protects no handler");
        }

        return config;
    }

    private static List<string> NamesIn(string path, ConfigNotes notes)
    {
        List<string> names = [];
        if (Libc.ListFolder(path, names) is not 0 and int error)
        {
            throw new SerfException($"Error reading '{path}': open {path}: {Spawn.ErrorText(error)}");
        }

        List<string> found = names.FindAll(name => name.EndsWith(".json", StringComparison.Ordinal)
            && !IsFolder(path + "/" + name) && !IsByproduct(path, name));
        if (found.Count == 0)
        {
            WarnOfUnread(path, names, notes);
        }

        WarnOfUnreadSigners(path, names, notes);
        found.Sort(static (left, right) => ByteString.FromText(left).CompareTo(ByteString.FromText(right)));
        return found;
    }

    // Emacs marks an open file with a broken link, ".#NAME". On foreign file systems macOS keeps the
    // attributes of a file in "._NAME".
    private static bool IsByproduct(string path, string name) =>
        (name.StartsWith(".#", StringComparison.Ordinal) && Libc.CheckAccess(path + "/" + name) != 0)
        || (name.StartsWith("._", StringComparison.Ordinal) && IsAppleDouble(path + "/" + name));

    private static bool IsAppleDouble(string path)
    {
        try
        {
            return TextFile.Read(path, "").AsSpan().StartsWith((ReadOnlySpan<byte>)[0, 5, 22, 7]);
        }
        catch (SerfException)
        {
            return false;
        }
    }

    // Without the warning an agent could start without its key, because the name of the file has the wrong
    // extension.
    private static void WarnOfUnread(string path, List<string> names, ConfigNotes notes)
    {
        notes.Path = path;
        names.RemoveAll(static name => name.EndsWith(".json", StringComparison.Ordinal));
        names.Sort(StringComparer.Ordinal);
        string? settings = names.Find(static name =>
            name.EndsWith(".json", StringComparison.OrdinalIgnoreCase)
            || name.EndsWith(".json.txt", StringComparison.OrdinalIgnoreCase)
            || Path.GetExtension(name) is ".conf" or ".cfg" or ".hcl" or ".yaml" or ".yml");
        if (settings is not null)
        {
            notes.Warn($"'{settings}' is skipped: its name does not end in \".json\"");
        }
        else
        {
            notes.Advise("no file name ends in \".json\"");
        }
    }

    // A file that was renamed, as by a package upgrade, leaves its handlers unprotected. A backup next to the
    // file itself does not.
    private static void WarnOfUnreadSigners(string path, List<string> names, ConfigNotes notes)
    {
        notes.Path = path;
        HashSet<string> all = [.. names];
        List<string> skipped = names.FindAll(name => !name.EndsWith(".json", StringComparison.Ordinal)
            && !(name.LastIndexOf(".json", StringComparison.Ordinal) is > 0 and int end
                && all.Contains(name[..end].TrimStart('.', '#') + ".json")));
        skipped.Sort(StringComparer.Ordinal);
        foreach (string name in skipped[..Math.Min(skipped.Count, Limits.SkippedFileCountMax)])
        {
            if (MentionsSigners(path + "/" + name))
            {
                notes.Warn(
                    $"the signers in {GoText.Quote(name)} are not in effect: "
                    + "its name does not end in \".json\"");
            }
        }
    }

    private static bool MentionsSigners(string path)
    {
        try
        {
            return Libc.TryGetFacts(path, out FileFacts facts) && facts.IsRegular
                && TextFile.Read(path, "", Limits.SkippedFileSizeMax).AsSpan().IndexOf("\"signers\""u8) >= 0;
        }
        catch (SerfException)
        {
            // Such as a key file that only another user may read.
            return false;
        }
    }

    internal static bool IsFolder(string path) =>
        path.Length != 0 && Libc.TryGetFacts(path, out FileFacts facts) && facts.IsFolder;

    // The shortest spelling: no empty parts, no "." and no ".." that a part before it would cancel.
    private static string Clean(string path)
    {
        List<string> parts = [];
        bool rooted = path.StartsWith('/');
        foreach (string part in path.Split('/'))
        {
            if (part == ".." && parts.Count > 0 && parts[^1] != "..")
            {
                parts.RemoveAt(parts.Count - 1);
            }
            else if (part.Length != 0 && part != "." && !(part == ".." && rooted))
            {
                parts.Add(part);
            }
        }

        return (rooted ? "/" : "") + string.Join('/', parts);
    }
}

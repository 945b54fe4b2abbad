using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using Serf.Formats.Json;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Configuration;

/// <summary>Reads configuration files (docs/protocol/agent.md#configuration-files).</summary>
internal static class ConfigFile
{
    /// <summary>Files of a configuration directory that are not loaded, but searched for signers and keys.</summary>
    private const int SkippedFileCountMax = 100;

    /// <summary>A larger file that is not loaded is not searched either.</summary>
    private const int SkippedFileSizeMax = 1024 * 1024;

    // Characters that some editors and copying programs leave at the end of a file.
    private static ReadOnlySpan<byte> FileEnds => "\0\u001a\r\n"u8;

    /// <summary>
    /// Loads a file, or the <c>*.json</c> files of a directory in byte order of their names.
    /// </summary>
    /// <param name="warnings">Receives warnings.</param>
    /// <exception cref="SerfException">A file has an error.</exception>
    public static IReadOnlyList<AgentConfig> Load(string path, ConfigWarnings warnings) => IsDirectory(path)
        ? PathsIn(path, warnings).ConvertAll(file => LoadOne(file, warnings))
        : [LoadOne(path, warnings)];

    /// <summary>The files that <see cref="Load"/> reads from a directory, in its order.</summary>
    public static List<string> PathsIn(string directory, ConfigWarnings warnings) =>
        NamesIn(directory, warnings).ConvertAll(name => Clean(directory + "/" + name));

    /// <summary>Reads the first JSON value of a file. At startup, anything after it is ignored.</summary>
    /// <exception cref="SerfException">The reason, without the name of the file.</exception>
    public static AgentConfig Decode(ReadOnlySpan<byte> json, ConfigWarnings warnings)
    {
        if (JsonTree.ReadFirst(json, out JsonValue file, out int end) is { } error)
        {
            throw new SerfException(error.ToString());
        }

        ReportLosses(json, end, file.Kind == JsonKind.Map, warnings);
        if (file.Kind is not (JsonKind.Map or JsonKind.Null))
        {
            string cause = file.Kind == JsonKind.List
                ? "settings must be in braces; this looks like a keyring file"
                : "the opening brace is missing";
            throw new SerfException(
                $"'' expected a map or struct, got \"{file.KindName}\" (line {file.Line}: {cause})");
        }

        ConfigDecoding decoding = new(warnings);
        decoding.ReadObject("", file);
        decoding.ThrowIfInvalid();
        return decoding.Config;
    }

    // These files are accepted at startup, because the original accepts them.
    private static void ReportLosses(ReadOnlySpan<byte> json, int end, bool isObject, ConfigWarnings warnings)
    {
        if (TextFile.EncodingError(json) is { } error)
        {
            warnings.Lose(error, error + "; otherwise some characters are lost");
        }

        // Without an opening brace there are no settings at all, which is a separate error.
        if (isObject && JsonTree.ReadWhole(json.TrimEnd(FileEnds), out _) is { } extra)
        {
            int line = TextFile.LineOf(json, end);
            string lost = KeysIn(json[end..]);
            warnings.Lose(
                $"{extra}; the settings end on line {line}, and the agent ignores the rest{lost}",
                $"the settings end on line {line}: the rest is ignored{lost}");
            if (SkippedText.SetsKey(json[end..]))
            {
                warnings.SkippedKey ??= $"in '{warnings.Path}' is skipped, because the settings end on line {line}";
            }
        }
    }

    // The known keys in text that is not part of the settings.
    private static string KeysIn(ReadOnlySpan<byte> text)
    {
        string rest = Encoding.UTF8.GetString(text);
        List<string> found = Settings.KeysIn("").FindAll(key => rest.Contains($"\"{key}\""));
        return found.Count == 0 ? "" : ", including " + string.Join(", ", found);
    }

    private static AgentConfig LoadOne(string path, ConfigWarnings warnings)
    {
        string shown = SecretMask.PathOrToken(path);
        byte[] json = TextFile.Read(path, $"Error reading '{shown}': ", shown: shown);
        warnings.Path = path;
        AgentConfig config = new StartStep($"Error decoding '{path}': ").Run(() => Decode(json, warnings));
        foreach (Setting setting in Settings.All)
        {
            if (setting is TextSetting { IsSecret: true } && config.Has(setting)
                && SecretFile.IsReadableByAll(path))
            {
                warnings.Warn($"every user on this machine can read the secret '{setting.Key}'");
            }
        }

        bool hasSigners = config.Has(Settings.Signers) || config.Has(Settings.RunSigners);
        if (hasSigners && SecretFile.IsWritableByAll(path))
        {
            warnings.Warn("every user on this machine can change the file, and so become a signer");
        }

        // An empty run_signers is the way to allow nobody.
        if (!hasSigners && json.AsSpan().IndexOf("\"run_signers\""u8) < 0
            && Path.GetFileName(path).Contains(Settings.Signers.Key, StringComparison.OrdinalIgnoreCase))
        {
            warnings.Warn("the file sets no signers, so it protects no handler");
        }

        return config;
    }

    private static List<string> NamesIn(string path, ConfigWarnings warnings)
    {
        List<string> names = [];
        if (Libc.ListDirectory(path, names) is not 0 and int error)
        {
            throw new SerfException($"Error reading '{path}': open {path}: {Errno.Text(error)}");
        }

        List<string> found = names.FindAll(name => name.EndsWith(".json", StringComparison.Ordinal)
            && !IsDirectory(path + "/" + name) && !IsMetadataFile(path, name));
        if (found.Count == 0)
        {
            WarnOfUnread(path, names, warnings);
        }

        SearchUnread(path, names, warnings);
        found.Sort(static (left, right) => ByteString.FromText(left).CompareTo(ByteString.FromText(right)));
        return found;
    }

    // Emacs marks an open file with a broken link, ".#NAME". On foreign file systems macOS keeps the
    // attributes of a file in "._NAME".
    private static bool IsMetadataFile(string path, string name) =>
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

    private static void WarnOfUnread(string path, List<string> names, ConfigWarnings warnings)
    {
        warnings.Path = path;
        names.RemoveAll(static name => name.EndsWith(".json", StringComparison.Ordinal));
        names.Sort(StringComparer.Ordinal);
        string? settings = names.Find(static name =>
            name.EndsWith(".json", StringComparison.OrdinalIgnoreCase)
            || name.EndsWith(".json.txt", StringComparison.OrdinalIgnoreCase)
            || Path.GetExtension(name) is ".conf" or ".cfg" or ".hcl" or ".yaml" or ".yml");
        if (settings is not null)
        {
            warnings.Warn($"'{settings}' is skipped: its name does not end in \".json\"");
        }
        else
        {
            warnings.Advise("no file name ends in \".json\"");
        }
    }

    // A file that was renamed, as by a package upgrade, leaves its handlers or its gossip unprotected. A backup
    // next to the file itself does not.
    private static void SearchUnread(string path, List<string> names, ConfigWarnings warnings)
    {
        warnings.Path = path;
        HashSet<string> all = [.. names];
        List<string> skipped = names.FindAll(name => !name.EndsWith(".json", StringComparison.Ordinal)
            && !(name.LastIndexOf(".json", StringComparison.Ordinal) is > 0 and int end
                && all.Contains(name[..end].TrimStart('.', '#') + ".json")));
        skipped.Sort(StringComparer.Ordinal);
        foreach (string name in skipped[..Math.Min(skipped.Count, SkippedFileCountMax)])
        {
            ReadOnlySpan<byte> text = ReadSkipped(path + "/" + name);
            if (SkippedText.SetsKey(text))
            {
                warnings.SkippedKey ??=
                    $"in '{Clean(path + "/" + name)}' is skipped, because that name does not end in \".json\"";
            }

            if (text.IndexOf("\"signers\""u8) >= 0 || text.IndexOf("\"run_signers\""u8) >= 0)
            {
                warnings.Warn(
                    $"the signers in {GoText.Quote(name)} are not in effect: "
                    + "its name does not end in \".json\"");
            }
        }
    }

    private static byte[] ReadSkipped(string path)
    {
        try
        {
            return Libc.TryStat(path, out FileStat stat) && stat.IsRegular
                ? TextFile.Read(path, "", SkippedFileSizeMax)
                : [];
        }
        catch (SerfException)
        {
            // Such as a key file that only another user may read.
            return [];
        }
    }

    internal static bool IsDirectory(string path) =>
        path.Length != 0 && Libc.TryStat(path, out FileStat stat) && stat.IsDirectory;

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

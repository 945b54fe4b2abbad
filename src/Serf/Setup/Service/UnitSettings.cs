using System;
using System.Collections.Generic;
using System.IO;
using System.IO.Enumeration;
using System.Text;
using Serf.Linux.Interop;

namespace Serf.Setup.Service;

/// <summary>
/// What systemd gives the service's process, by the unit and its drop-ins. It reads their files, because
/// <c>systemctl show</c> drops the quotes of a command, and lacks what the next <c>daemon-reload</c> will find.
/// </summary>
internal sealed class UnitSettings
{
    private readonly Dictionary<string, string> _specifiers = new(StringComparer.Ordinal);

    // The values of each key of the section [Service], since its last empty one.
    private readonly Dictionary<string, List<string>> _values = new(StringComparer.Ordinal);

    public UnitSettings(ServiceUnit unit, ServiceManager manager)
    {
        DefineSpecifiers(unit, manager);
        ReadUnit(unit.Origin is UnitOrigin.None or UnitOrigin.Installer ? unit.Text : ServiceFiles.Read(unit.Path!));
        foreach (string path in DropInsOf(unit))
        {
            ReadUnit(ServiceFiles.Read(path));
        }

        ReadVariables(manager.Variables);
        DefineDirectory("RuntimeDirectory", "RUNTIME_DIRECTORY", "%t");
        DefineDirectory("StateDirectory", "STATE_DIRECTORY", "%S");
        DefineDirectory("ConfigurationDirectory", "CONFIGURATION_DIRECTORY", "%E");
        Variables["CREDENTIALS_DIRECTORY"] = Expand("%d");
        foreach (string entry in WordsOf("Environment"))
        {
            if (entry.Split('=', 2) is [string name, string value])
            {
                Variables[name] = value;
            }
        }

        ValuesOf("EnvironmentFile").ForEach(pattern => ReadVariableFiles(Expand(pattern).TrimStart('-')));
        WordsOf("UnsetEnvironment").ForEach(name => Variables.Remove(name));
    }

    public Dictionary<string, string> Variables { get; } = new(StringComparer.Ordinal);

    /// <summary>Empty if the unit names none.</summary>
    public string WorkingDirectory => ValuesOf("WorkingDirectory") is [.., string last]
        ? Expand(last).TrimStart('-')
        : "";

    /// <summary>The words of <c>ExecStart=</c> after <c>serf agent</c>; null if it starts something else.</summary>
    public List<string>? AgentWords
    {
        get
        {
            List<string> words = WordsOf("ExecStart");
            int index = words.IndexOf("agent");
            bool isAgent = index > 0 && Path.GetFileName(words[index - 1]).StartsWith("serf", StringComparison.Ordinal);
            return isAgent ? Substitute(words[(index + 1)..]) : null;
        }
    }

    /// <summary><c>$NAME</c> becomes the words of a variable, and <c>${NAME}</c> a part of one word.</summary>
    public List<string> Substitute(List<string> words)
    {
        List<string> all = [];
        foreach (string word in words)
        {
            all.AddRange(word is ['$', not ('$' or '{'), ..] ? Split(ValueOf(word[1..])) : [SubstituteIn(word)]);
        }

        return all;
    }

    /// <summary>Splits at whitespace, with quotes and backslashes, as systemd does.</summary>
    private static List<string> Split(string text)
    {
        List<string> words = [];
        StringBuilder? word = null;
        char quote = '\0';
        for (int index = 0; index < text.Length; index++)
        {
            char letter = text[index];
            if (quote == '\0' && char.IsWhiteSpace(letter))
            {
                words.AddRange(word is null ? [] : [word.ToString()]);
                word = null;
                continue;
            }

            word ??= new();
            if (quote == '\0' ? letter is '"' or '\'' : letter == quote)
            {
                quote = quote == '\0' ? letter : '\0';
            }
            else
            {
                word.Append(letter == '\\' && quote != '\'' && index + 1 < text.Length ? text[++index] : letter);
            }
        }

        words.AddRange(word is null ? [] : [word.ToString()]);
        return words;
    }

    // Of the files with one name, only that of the first directory counts.
    private static List<string> DropInsOf(ServiceUnit unit)
    {
        string[] roots = unit.IsUser
            ? [Path.GetDirectoryName(unit.OwnPath)!, "/etc/systemd/user", "/usr/lib/systemd/user"]
            : ["/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/lib/systemd/system"];
        SortedDictionary<string, string> paths = new(StringComparer.Ordinal);
        foreach (string kind in (string[])["serf.service.d", "service.d"])
        {
            foreach (string root in roots)
            {
                Matching($"{root}/{kind}/*.conf").ForEach(path => paths.TryAdd(Path.GetFileName(path), path));
            }
        }

        return [.. paths.Values];
    }

    private static List<string> Matching(string pattern)
    {
        (string directory, string wildcard) = (Path.GetDirectoryName(pattern) ?? "", Path.GetFileName(pattern));
        List<string> names = [];
        _ = Libc.ListDirectory(directory, names);
        names.RemoveAll(name => !FileSystemName.MatchesSimpleExpression(wildcard, name, ignoreCase: false));
        names.Sort(StringComparer.Ordinal);
        return names.ConvertAll(name => $"{directory}/{name}");
    }

    private void DefineSpecifiers(ServiceUnit unit, ServiceManager manager)
    {
        string home = unit.IsUser ? Path.GetDirectoryName(unit.Place.ConfigDirectory)! : "/root";
        string runtime = unit.IsUser ? manager.RuntimeDirectory : "/run";
        string host = ServiceFiles.Read("/proc/sys/kernel/hostname").Trim();
        _specifiers["%%"] = "%";
        _specifiers["%h"] = home;
        _specifiers["%t"] = runtime;
        _specifiers["%d"] = runtime + "/credentials/serf.service";
        _specifiers["%S"] = unit.IsUser ? home + "/.local/state" : "/var/lib";
        _specifiers["%E"] = unit.IsUser ? home + "/.config" : "/etc";
        _specifiers["%H"] = host;
        _specifiers["%l"] = host.Split('.')[0];
        _specifiers["%m"] = ServiceFiles.Read("/etc/machine-id").Trim();
        _specifiers["%n"] = "serf.service";
        _specifiers["%N"] = "serf";
        _specifiers["%p"] = "serf";
    }

    private void DefineDirectory(string key, string variable, string parent)
    {
        if (WordsOf(key) is [string name, ..])
        {
            Variables[variable] = $"{Expand(parent)}/{name}";
        }
    }

    private void ReadUnit(string text)
    {
        string section = "";
        string begun = "";
        foreach (string part in text.Split('\n', StringSplitOptions.TrimEntries))
        {
            // A comment may stand between the parts of a continued line.
            if (part is ['#' or ';', ..])
            {
                continue;
            }

            if (part.EndsWith('\\'))
            {
                begun += part[..^1] + " ";
                continue;
            }

            (string line, begun) = (begun + part, "");
            if (line.StartsWith('['))
            {
                section = line;
            }
            else if (section == "[Service]"
                && line.Split('=', 2, StringSplitOptions.TrimEntries) is [{ } key, { } value])
            {
                _values[key] = value.Length == 0 ? [] : [.. ValuesOf(key), value];
            }
        }
    }

    private void ReadVariableFiles(string pattern)
    {
        // The directory of a plain path need not be open for listing.
        foreach (string path in pattern.AsSpan().ContainsAny('*', '?') ? Matching(pattern) : [pattern])
        {
            ReadVariables(ServiceFiles.Read(path));
        }
    }

    // Only a quote at a value's start counts.
    private void ReadVariables(string text)
    {
        foreach (string line in text.Replace("\\\n", "", StringComparison.Ordinal).Split('\n'))
        {
            if (line.Trim().Split('=', 2) is [[not ('#' or ';'), ..] name, string rest])
            {
                string value = rest.Trim();
                Variables[name.Trim()] = value is ['"' or '\'', ..] ? string.Join(' ', Split(value)) : value;
            }
        }
    }

    private List<string> ValuesOf(string key) => _values.GetValueOrDefault(key) ?? [];

    private List<string> WordsOf(string key) => Split(string.Join(' ', ValuesOf(key))).ConvertAll(Expand);

    private string ValueOf(string variable) => Variables.GetValueOrDefault(variable, "");

    private string Expand(string text)
    {
        StringBuilder expanded = new();
        for (int index = 0; index < text.Length; index++)
        {
            if (text[index..] is ['%', char letter, ..] && _specifiers.TryGetValue($"%{letter}", out string? value))
            {
                expanded.Append(value);
                index++;
            }
            else
            {
                expanded.Append(text[index]);
            }
        }

        return expanded.ToString();
    }

    private string SubstituteIn(string word)
    {
        StringBuilder text = new();
        for (int index = 0; index < word.Length; index++)
        {
            if (word[index..] is ['$', '{', ..] && word.IndexOf('}', index) is > 0 and int end)
            {
                text.Append(ValueOf(word[(index + 2)..end]));
                index = end;
                continue;
            }

            text.Append(word[index]);
            if (word[index..] is ['$', '$', ..])
            {
                index++;
            }
        }

        return text.ToString();
    }
}

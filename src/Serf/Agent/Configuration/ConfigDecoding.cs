using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Formats.Json;
using Serf.Formats.Text;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Formats;

namespace Serf.Agent.Configuration;

/// <summary>The settings read from one file or variable so far, and its faults.</summary>
internal sealed class ConfigDecoding(ConfigWarnings warnings)
{
    private readonly List<string> _errors = [];
    private readonly List<string> _unknown = [];
    private int _unlistedCount;
    private string? _durationError;

    public AgentConfig Config { get; } = new();

    /// <summary>Reads an object of settings.</summary>
    /// <param name="key">The key of the object; empty for the file itself.</param>
    public void ReadObject(string key, JsonValue value)
    {
        Dictionary<string, JsonValue> members = MembersOf(key, value);
        foreach (Setting setting in Settings.All)
        {
            bool isMember = setting.Parent == key;
            string name = isMember ? setting.Name : key.Length == 0 ? setting.Parent : "";
            if (name.Length == 0 || Take(members, name) is not { Kind: not JsonKind.Null } given)
            {
                continue;
            }

            if (!isMember)
            {
                ReadObject(name, given);
                continue;
            }

            Read(setting, given);
        }

        AddUnknown(key, members);
    }

    public void Read(Setting setting, JsonValue value)
    {
        setting.Read(value, this);
        if (Config.Has(setting))
        {
            RecordPlace(setting, value);
        }
    }

    /// <inheritdoc cref="AgentConfig.AddPlace"/>
    public void RecordPlace(Setting setting, JsonValue value, string item = "") =>
        Config.AddPlace(
            setting, warnings.Variable ?? $"'{setting.Key}' on line {value.Line} of '{warnings.Path}'", item);

    /// <param name="meant">The suggested value, as it should be written in the file, or null.</param>
    public void AddError(string error, int line, string? meant = null)
    {
        if (_errors.Count < Limits.ConfigErrorCountMax)
        {
            _errors.Add(error + Remark($"line {line}", meant));
        }
        else
        {
            _unlistedCount++;
        }
    }

    /// <summary>Adds an error for a value of the wrong type.</summary>
    public void AddTypeError(string key, JsonKind wanted, JsonValue value, string? meant)
    {
        string type = wanted == JsonKind.Bool ? "bool" : wanted == JsonKind.Number ? "int" : "string";
        AddError(
            $"'{key}' expected type '{type}', got unconvertible type '{value.TypeName}'", value.Line, meant);
    }

    /// <summary>Checks a value in a list or an object of strings. Null is read as an empty string.</summary>
    /// <param name="place">Index or name of the value.</param>
    public bool ExpectText(Setting setting, string place, JsonValue value)
    {
        bool isText = value.Kind is JsonKind.Text or JsonKind.Null;
        if (!isText)
        {
            string? meant = value.IsScalar ? GoText.Quote(value.Text) : null;
            AddTypeError($"{setting.Key}[{place}]", JsonKind.Text, value, meant);
        }

        return isText;
    }

    /// <summary>Reports only the first bad duration, and only if the file has no other fault.</summary>
    public void AddDurationError(Setting setting, JsonValue value, string error)
    {
        string? meant = DurationHint.Of(value.Text) is { } text ? $"\"{text}\"" : null;
        _durationError ??= error + Remark($"line {value.Line}: '{setting.Key}'", meant);
    }

    /// <summary>Warns, in a check, of a value that is accepted but is probably a mistake.</summary>
    /// <param name="error">The text after key and line.</param>
    public void Advise(Setting setting, JsonValue value, string error) =>
        warnings.Advise($"'{setting.Key}'{InFile($" on line {value.Line}")} {error}");

    /// <summary>Warns, in a check, of a negative number, and of a zero that has no effect.</summary>
    public void AdviseOfSign(Setting setting, JsonValue value, long number)
    {
        if (number < 0)
        {
            Advise(setting, value, "is negative");
        }
        else if (number == 0 && setting.FixedDefault.Length > 0)
        {
            Advise(
                setting, value, $"is 0, which means not set: using {setting.FixedDefault}");
        }
    }

    /// <summary>The members of an object by their names. A repeated name keeps its last value.</summary>
    /// <param name="key">The key of the object; empty for the file itself.</param>
    public Dictionary<string, JsonValue> MembersOf(string key, JsonValue value)
    {
        Dictionary<string, JsonValue> members = new(StringComparer.Ordinal);
        if (value.Kind is not (JsonKind.Map or JsonKind.Null))
        {
            AddError($"'{key}' expected a map, got '{value.KindName}'", value.Line);
        }

        foreach (JsonValue item in value.Kind == JsonKind.Map ? value.Items : [])
        {
            if (members.TryGetValue(item.Name, out JsonValue? earlier))
            {
                string name = key.Length == 0 ? item.Name : $"{key}.{item.Name}";
                warnings.Warn($"'{name}' is set twice{InFile($", on lines {earlier.Line} and {item.Line}")}"
                    + ": the last value is used");
                if (earlier is { Kind: JsonKind.Text, Text.Length: > 0 } && key.Length == 0
                    && Array.Exists(AgentSecrets.Keys, setting => setting.Key == name))
                {
                    warnings.SkippedKey ??=
                        $"on line {earlier.Line} of '{warnings.Path}' is replaced on line {item.Line}";
                }
            }

            members[item.Name] = item;
        }

        return members;
    }

    /// <exception cref="SerfException">The file has faults.</exception>
    public void ThrowIfInvalid()
    {
        if (_unlistedCount > 0)
        {
            _errors.Add($"and {_unlistedCount} more");
        }

        if (_errors.Count > 0)
        {
            string lines = string.Join('\n', [.. _errors, .. _unknown]);
            throw new SerfException("decoding failed due to the following error(s):\n\n" + lines);
        }

        if (_durationError is not null)
        {
            throw new SerfException(_durationError);
        }
    }

    // A variable has no line numbers.
    private string InFile(string text) => warnings.Variable is null ? text : "";

    private string Remark(string place, string? meant) =>
        meant is null ? InFile($" ({place})") : $" ({InFile(place + "; ")}did you mean {meant}?)";

    // The exact spelling wins, then the first other spelling in byte order. The rest are unknown keys.
    private static JsonValue? Take(Dictionary<string, JsonValue> members, string name)
    {
        List<string> spellings = members.Keys.Where(
            key => key.Equals(name, StringComparison.OrdinalIgnoreCase)).ToList();
        spellings.Sort(StringComparer.Ordinal);
        string? found = spellings.Contains(name) ? name : spellings.Count > 0 ? spellings[0] : null;
        return found is not null && members.Remove(found, out JsonValue? value) ? value : null;
    }

    // Adds an error for members that are not settings.
    private void AddUnknown(string key, Dictionary<string, JsonValue> members)
    {
        if (members.Count == 0)
        {
            return;
        }

        List<string> names = [.. members.Keys];
        names.Sort(static (left, right) =>
            ByteString.FromText(left).CompareTo(ByteString.FromText(right)));
        int more = Math.Max(names.Count - Limits.ConfigErrorCountMax, 0);
        names.RemoveRange(names.Count - more, more);
        string rest = more > 0 ? $" and {more} more" : "";
        string parent = key.Length == 0 ? "agent.Config" : key;
        _errors.Add($"'{parent}' has invalid keys: {string.Join(", ", names)}{rest}");
        foreach (string name in names)
        {
            string? meant = (key.Length == 0 ? Settings.Find(name)?.Key : null)
                ?? NearestName.Of(name, Settings.KeysIn(key));
            string suggestion = meant is null ? "" : $"; did you mean \"{meant}\"?";
            _unknown.Add($"line {members[name].Line}: {GoText.Quote(name)} is unknown{suggestion}");
        }
    }
}

/// <summary>Warnings about the configuration files and variables that are read.</summary>
/// <param name="isCheck">Whether a file is refused if a start would ignore a part of it.</param>
internal sealed class ConfigWarnings(bool isCheck = false)
{
    private readonly List<AgentWarning> _warnings = [];
    private int _unlistedCount;

    /// <summary>The path of the file that is being read.</summary>
    public string Path { get; set; } = "";

    /// <summary>The variable that is being read; null until all files have been read.</summary>
    public string? Variable { get; set; }

    /// <inheritdoc cref="AgentOptions.SkippedKey"/>
    public string? SkippedKey { get; set; }

    /// <summary>In the order of their output.</summary>
    public List<AgentWarning> Warnings =>
        _unlistedCount == 0 ? _warnings : [.. _warnings, new($"and {_unlistedCount} more")];

    /// <summary>
    /// Reports a part of the file that has no effect. Startup continues, as in the original.
    /// </summary>
    /// <param name="error">The error that a check reports.</param>
    /// <param name="consequence">The warning printed at startup.</param>
    /// <exception cref="SerfException">This is a check.</exception>
    public void Lose(string error, string consequence)
    {
        if (isCheck)
        {
            throw new SerfException(error);
        }

        Warn(consequence);
    }

    /// <summary>Warns of a file in a check only, because the original starts without a word.</summary>
    public void Advise(string text)
    {
        if (isCheck || Variable is not null)
        {
            Warn(text);
        }
    }

    /// <summary>Adds a warning that is about no file or variable.</summary>
    public void Add(string text) => _warnings.Add(new(text));

    public void Warn(string text)
    {
        if (_warnings.Count < Limits.ConfigErrorCountMax)
        {
            _warnings.Add(new(MisplacedTokens.Hide($"{Variable ?? $"'{Path}'"}: {text}")));
        }
        else
        {
            _unlistedCount++;
        }
    }
}

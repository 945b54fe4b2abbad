using System;
using System.Collections.Generic;
using Serf.Agent.Json;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Configuration;

/// <summary>
/// Reads settings from the environment (docs/protocol/agent.md#environment-variables). Each value becomes what a
/// file would contain, and is decoded like that.
/// </summary>
internal static class ConfigVariables
{
    public const string Prefix = "SERF_AGENT_";

    // Different ways to give one secret. A file or a flag with one of them overrides the variables of all.
    private static readonly Setting[][] _alternatives =
    [
        [Settings.EncryptKey, Settings.EncryptKeyFile, Settings.KeyringFile],
        [Settings.RpcAuth, Settings.RpcAuthFile],
        [Settings.RpcReadAuth, Settings.RpcReadAuthFile],
    ];

    public static string NameOf(Setting setting) => Prefix + setting.Key.ToUpperInvariant().Replace('.', '_');

    /// <param name="later">The settings of files and flags.</param>
    /// <returns>The variables, without those that <paramref name="later"/> cancels.</returns>
    /// <exception cref="SerfException">A variable has an error.</exception>
    public static AgentConfig Load(AgentMachine machine, AgentConfig later, ConfigWarnings warnings)
    {
        AgentConfig config = new();
        List<string> known = Settings.All.ConvertAll(NameOf);
        foreach (Setting setting in Settings.All)
        {
            string name = NameOf(setting);
            if (machine.Variable(name) is { Length: > 0 } text && !IsCancelled(setting, later))
            {
                warnings.Variable = name;
                config.Merge(new StartStep($"Error decoding {name}: ").Run(() => Decode(setting, text, warnings)));
            }
        }

        foreach (string name in machine.VariableNames())
        {
            if (name.StartsWith(Prefix, StringComparison.Ordinal) && !known.Contains(name) && !IsServiceLink(name)
                && machine.Variable(name) is { Length: > 0 })
            {
                string word = name[Prefix.Length..];
                string? meant = Settings.Find(word) is { } setting ? NameOf(setting)
                    : NearestName.Of(word, known.ConvertAll(static one => one[Prefix.Length..])) is { } near
                        ? Prefix + near
                        : null;
                warnings.Variable = VisibleText.Of(name);
                warnings.Warn("there is no such setting" + (meant is null ? "" : $"; did you mean {meant}?"));
            }
        }

        return config;
    }

    // Kubernetes defines these for each service whose name begins with "serf-agent".
    private static bool IsServiceLink(string name) =>
        name.Contains("_SERVICE_", StringComparison.Ordinal) || name.Contains("_PORT", StringComparison.Ordinal);

    private static bool IsCancelled(Setting setting, AgentConfig later) => later.TurnsOff(setting)
        || Array.Exists(_alternatives, group => Array.IndexOf(group, setting) >= 0 && Array.Exists(group, later.Has));

    private static AgentConfig Decode(Setting setting, string text, ConfigWarnings warnings)
    {
        ConfigDecoding decoding = new(warnings);
        decoding.Read(setting, ValueOf(setting, text));
        decoding.ThrowIfInvalid();
        return decoding.Config;
    }

    private static JsonValue ValueOf(Setting setting, string text)
    {
        JsonError? error = JsonParser.ParseWhole(ByteText.ToBytes(text), out JsonValue parsed, out _);
        JsonKind kind = error is null ? parsed.Kind : JsonKind.Text;
        return setting switch
        {
            BoolSetting when text.Trim().ToLowerInvariant() is ("true" or "false" or "1" or "0") and string word =>
                new(JsonKind.Bool, "", word is "true" or "1" ? "true" : "false", 1),
            NumberSetting when kind == JsonKind.Number => parsed,

            ListSetting { HasSigners: true } => !text.TrimStart().StartsWith('[')
                ? ListOf("", [.. Array.ConvertAll(ItemsOf(text), static item => TextOf("", item))])
                : error is null ? parsed : throw new SerfException(error.Text),

            // A shell command can begin with a bracket too.
            ListSetting => kind == JsonKind.List ? parsed : ListOf("", [TextOf("", text)]),
            MapSetting or SignersSetting => !text.TrimStart().StartsWith('{')
                ? MapOf(text, hasLists: setting is SignersSetting)
                : error is null ? parsed : throw new SerfException(error.Text),
            _ => TextOf("", text),
        };
    }

    /// <param name="hasLists">The values of a repeated name form a list.</param>
    private static JsonValue MapOf(string text, bool hasLists)
    {
        List<JsonValue> pairs = [];
        foreach (string pair in ItemsOf(text))
        {
            int equals = pair.IndexOf('=', StringComparison.Ordinal);
            pairs.Add(equals > 0
                ? TextOf(pair[..equals], pair[(equals + 1)..])
                : throw new SerfException(
                    $"item {pairs.Count + 1} is not NAME=VALUE; if a value contains a comma, use a JSON object"));
        }

        List<JsonValue> items = !hasLists ? pairs : pairs
            .FindAll(pair => pair == pairs.Find(first => first.Name == pair.Name))
            .ConvertAll(first => ListOf(first.Name, pairs.FindAll(pair => pair.Name == first.Name)));
        return new(JsonKind.Map, "", "", 1) { Items = items };
    }

    private static string[] ItemsOf(string text) =>
        text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static JsonValue TextOf(string name, string text) => new(JsonKind.Text, name, text, 1);

    private static JsonValue ListOf(string name, List<JsonValue> items) =>
        new(JsonKind.List, name, "", 1) { Items = items };
}

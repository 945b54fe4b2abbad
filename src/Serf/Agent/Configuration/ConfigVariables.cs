using System;
using System.Buffers;
using System.Collections.Generic;
using Serf.Formats.Text;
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

    private static readonly SearchValues<char> _nameLetters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-.");

    // Different ways to give one secret. A file or a flag with one of them overrides the variables of all.
    private static readonly Setting[][] _alternatives =
    [
        AgentSecrets.Keys,
        [Settings.JoinToken, Settings.JoinTokenFile],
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
        foreach (Setting setting in Settings.All)
        {
            string name = NameOf(setting);
            if (machine.Variable(name) is { Length: > 0 } text && !IsCancelled(setting, later))
            {
                warnings.Variable = name;
                config.Merge(new StartStep($"Error decoding {name}: ").Run(() => Decode(setting, text, warnings)));
            }
        }

        RefuseUnknown(machine);
        return config;
    }

    /// <exception cref="SerfException">A variable has the prefix, but is no setting.</exception>
    public static void RefuseUnknown(AgentMachine machine)
    {
        List<string> known = Settings.All.ConvertAll(NameOf);
        foreach (string name in machine.VariableNames())
        {
            if (name.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase) && !known.Contains(name)
                && machine.Variable(name) is { Length: > 0 } text
                && !IsServiceLink(name, text) && !IsContainerLink(name, text))
            {
                throw new SerfException(ErrorOfUnknown(name, known));
            }
        }
    }

    /// <summary>Reads a variable that has a name of its own, such as <c>SERF_ENCRYPT_KEY</c>.</summary>
    /// <returns>Empty if it is not set.</returns>
    public static string TextOf(string name, TextSetting setting, AgentMachine machine, List<AgentWarning> warnings) =>
        new VariableValue(setting, text => warnings.Add(new($"{name}: {text}")))
            .Read(machine.Variable(name) ?? "")?.Text ?? "";

    private static string ErrorOfUnknown(string name, List<string> known)
    {
        // If a line of YAML such as "NAME: KEY==" gets into an env file, the key becomes part of the name.
        int end = name.AsSpan().IndexOfAnyExcept(_nameLetters);
        string shown = end < 0 ? name : name[..end] + "...";
        string word = name[Prefix.Length..(end < 0 ? name.Length : end)];
        string? meant = Settings.Find(word) is { } setting
            ? NameOf(setting)[Prefix.Length..]
            : NearestName.Of(word, known.ConvertAll(static one => one[Prefix.Length..]));
        return $"Error: {shown}: there is no such setting"
            + (meant is null ? ". Rename or unset the variable" : $"; did you mean {Prefix}{meant}?");
    }

    // Kubernetes defines these for each service whose name begins with "serf-agent": X_SERVICE_HOST,
    // X_SERVICE_PORT[_NAME], X_PORT=tcp://ADDRESS, and X_PORT_80_TCP[_ADDR].
    private static bool IsServiceLink(string name, string text) =>
        name.EndsWith("_SERVICE_HOST", StringComparison.Ordinal)
        || name.Contains("_SERVICE_PORT", StringComparison.Ordinal)
        || (name.EndsWith("_PORT", StringComparison.Ordinal) && text.Split("://") is ["tcp" or "udp" or "sctp", _])
        || name.Split('_') is [.., "PORT", _, "TCP" or "UDP" or "SCTP"] or [.., "PORT", _, "TCP" or "UDP" or "SCTP", _];

    // Docker's --link with the alias "serf-agent" adds X_NAME=/PATH, X_ENV_VARIABLE, and X_PORT_80_TCP_PORT_START.
    private static bool IsContainerLink(string name, string text) =>
        (name.EndsWith("_NAME", StringComparison.Ordinal) && text.StartsWith('/'))
        || name.Contains("_ENV_", StringComparison.Ordinal)
        || name.Split('_') is [.., "TCP" or "UDP" or "SCTP", "PORT", "START" or "END"];

    private static bool IsCancelled(Setting setting, AgentConfig later) => later.TurnsOff(setting)
        || Array.Exists(_alternatives, group => Array.IndexOf(group, setting) >= 0 && Array.Exists(group, later.Has));

    private static AgentConfig Decode(Setting setting, string text, ConfigWarnings warnings)
    {
        ConfigDecoding decoding = new(warnings);
        if (new VariableValue(setting, warnings.Warn).Read(text) is { } value)
        {
            decoding.Read(setting, value);
        }

        decoding.ThrowIfInvalid();
        return decoding.Config;
    }
}

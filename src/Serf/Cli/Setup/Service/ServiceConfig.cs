using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using Serf.Agent.Configuration;
using Serf.Agent.Lifecycle;
using Serf.Cli.Commands;
using Serf.Cli.Parsing;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Cli.Setup.Service;

/// <summary>Runs <c>agent -check</c> with the flags, variables and directory that the service's agent gets.</summary>
internal static class ServiceConfig
{
    private const string DefaultsPath = "/etc/default/serf";
    private const uint PrivateDirectory = 0b111_000_000;

    /// <exception cref="SerfException">The agent of this release would not start.</exception>
    public static AgentOptions Check(ServiceUnit unit, ServiceManager manager)
    {
        NodePlace place = unit.Place;
        Dictionary<string, string> variables = Variables(unit, manager);

        // systemd makes these directories only at the first start, and then gives them to the unit's user.
        if (!unit.IsUser)
        {
            _ = Libc.MakeDirectory(place.StateDirectory, PrivateDirectory);
            ServiceFiles.MakeDirectory(Path.GetDirectoryName(place.SocketPath)!);
        }

        return AgentSetup.Check(Arguments(unit, variables, isCheck: true), AgentMachine.Local with
        {
            Variable = name => variables.GetValueOrDefault(name),
            VariableNames = () => [.. variables.Keys],
        });
    }

    /// <summary>The settings of the machine's service from its files and flags, without checks.</summary>
    public static AgentOptions Load(CliContext context) => AgentOptions.Load(
        Arguments(ServiceUnit.OfMachine, Variables(ServiceUnit.OfMachine, new(isUser: false, context)), isCheck: false),
        SetupFiles.Machine);

    /// <summary>Splits at whitespace, with quotes and backslashes, as systemd does.</summary>
    public static List<string> Split(string text)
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

    /// <summary>Reads a file for <c>EnvironmentFile=</c>, in which only a quote at a value's start counts.</summary>
    public static void ReadFile(string text, Dictionary<string, string> variables)
    {
        foreach (string line in text.Replace("\\\n", "", StringComparison.Ordinal).Split('\n'))
        {
            if (line.Trim().Split('=', 2) is [[not ('#' or ';'), ..] name, string rest])
            {
                string value = rest.Trim();
                variables[name.Trim()] = value is ['"' or '\'', ..] ? string.Join(' ', Split(value)) : value;
            }
        }
    }

    private static AgentArguments Arguments(ServiceUnit unit, Dictionary<string, string> variables, bool isCheck)
    {
        NodePlace place = unit.Place;
        AgentFlags flags = new();
        string[] first = ConfigFile.IsDirectory(place.ConfigDirectory) ? ["-config-dir=" + place.ConfigDirectory] : [];
        string[] words = [.. first, .. Split(variables.GetValueOrDefault("SERF_ARGS", ""))];
        if ((flags.Set.Parse(words) ?? (isCheck ? new StrayWords(flags.Set, words).OfArguments() : null)) is { } error)
        {
            throw new SerfException($"SERF_ARGS in {DefaultsPath}: {error}");
        }

        // Relative paths start there. No later step of a command uses this process's directory.
        if (!unit.IsUser && ConfigFile.IsDirectory(place.StateDirectory))
        {
            Environment.CurrentDirectory = place.StateDirectory;
        }

        return flags.Read();
    }

    private static Dictionary<string, string> Variables(ServiceUnit unit, ServiceManager manager)
    {
        Dictionary<string, string> variables = new(StringComparer.Ordinal);
        if (!unit.IsUser && unit.Origin != UnitOrigin.Operator)
        {
            variables["SERF_EVENT_STORE"] = unit.Place.StateDirectory + "/events";
        }

        foreach (string entry in Split(manager.Property("Environment")))
        {
            if (entry.Split('=', 2) is [string name, string value])
            {
                variables[name] = value;
            }
        }

        ReadFile(unit.IsUser ? "" : ServiceFiles.Read(DefaultsPath), variables);
        return variables;
    }
}

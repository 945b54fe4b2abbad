using System;
using System.Collections.Generic;
using System.IO;
using Serf.Agent.Commands;
using Serf.Agent.Configuration;
using Serf.Agent.Keys;
using Serf.Agent.Lifecycle;
using Serf.Cli;
using Serf.Cli.Parsing;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Setup.Node;

namespace Serf.Setup.Service;

/// <summary>Runs <c>agent -check</c> with the flags, variables and directory that the service's agent gets.</summary>
internal static class ServiceConfig
{
    private const uint PrivateDirectory = 0b111_000_000;

    /// <exception cref="SerfException">The agent of this release would not start.</exception>
    public static AgentOptions Check(ServiceUnit unit, ServiceManager manager)
    {
        UnitSettings settings = new(unit, manager);

        // systemd makes these directories only at the first start, and then gives them to the unit's user.
        if (!unit.IsUser)
        {
            _ = Libc.MakeDirectory(unit.Place.StateDirectory, PrivateDirectory);
            ServiceFiles.MakeDirectory(Path.GetDirectoryName(unit.Place.SocketPath)!);
        }

        if (settings.AgentWords is null)
        {
            CheckRunningAgent(manager);
        }

        AgentMachine machine = MachineWith(settings.Variables);
        AgentOptions options = AgentSetup.Check(Arguments(unit, settings, isCheck: true), machine);

        // A service that does not run yet may still get its key from a setup.
        if (manager.Property("MainPID") is not ("" or "0"))
        {
            MissingKey.Refuse(options, machine);
        }

        return options;
    }

    /// <summary>The settings of the machine's service from its files and flags, without checks.</summary>
    public static AgentOptions Load(CliContext context) => AgentOptions.Load(
        Arguments(ServiceUnit.OfMachine, new(ServiceUnit.OfMachine, new(isUser: false, context)), isCheck: false),
        SetupFiles.Machine);

    private static AgentMachine MachineWith(Dictionary<string, string> variables) => AgentMachine.Local with
    {
        Variable = name => variables.GetValueOrDefault(name),
        VariableNames = () => [.. variables.Keys],
    };

    // The unit starts a script, so only the process shows what that passes on. It has overwritten its secret flags,
    // which therefore cannot be used for more.
    private static void CheckRunningAgent(ServiceManager manager)
    {
        string process = "/proc/" + manager.Property("MainPID");
        if (ServiceFiles.Read(process + "/cmdline").Split('\0') is not [_, "agent", .. string[] words, ""])
        {
            return;
        }

        Dictionary<string, string> variables = new(StringComparer.Ordinal);
        foreach (string entry in ServiceFiles.Read(process + "/environ").Split('\0'))
        {
            if (entry.Split('=', 2) is [string name, string value])
            {
                variables[name] = value;
            }
        }

        try
        {
            _ = Parse(words, isCheck: true);
            ConfigVariables.RefuseUnknown(MachineWith(variables));
        }
        catch (SerfException exception)
        {
            throw new SerfException(
                $"{exception.Message}. The running agent has that from the service's script: correct it, and restart");
        }
    }

    private static AgentArguments Arguments(ServiceUnit unit, UnitSettings settings, bool isCheck)
    {
        string usual = "-config-dir=" + unit.Place.ConfigDirectory;
        List<string> words = settings.AgentWords ?? [usual, .. settings.Substitute(["$SERF_ARGS"])];

        // The setup has yet to make it.
        if (!ConfigFile.IsDirectory(unit.Place.ConfigDirectory))
        {
            words.Remove(usual);
        }

        // Relative paths start there. No later step of a command uses this process's directory.
        if (ConfigFile.IsDirectory(settings.WorkingDirectory))
        {
            Environment.CurrentDirectory = settings.WorkingDirectory;
        }

        return Parse([.. words], isCheck).Read();
    }

    private static AgentFlags Parse(string[] words, bool isCheck)
    {
        AgentFlags flags = new();
        if ((flags.Set.Parse(words) ?? (isCheck ? new StrayWords(flags.Set, words).OfArguments() : null)) is { } error)
        {
            throw new SerfException($"the flags of the service, in ExecStart or SERF_ARGS: {error}");
        }

        return flags;
    }
}

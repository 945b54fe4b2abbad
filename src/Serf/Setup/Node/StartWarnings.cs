using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Formats.Text;

namespace Serf.Setup.Node;

/// <summary>
/// Finds the signs that an agent lacks the key that its operator meant it to have. These warnings go to stderr,
/// because the agent's stdout is often redirected.
/// </summary>
internal static class StartWarnings
{
    private static readonly Setting[] _keys = [Settings.EncryptKey, Settings.EncryptKeyFile, Settings.KeyringFile];

    public static List<AgentWarning> Of(AgentArguments arguments, AgentConfig config, CliContext context)
    {
        List<AgentWarning> warnings = [];
        bool hasKey = Array.Exists(_keys, config.Has);
        List<NodePlace> places = NodePlace.Defaults(context).FindAll(static place => place.IsSetUp);

        // Such a check starts no agent, and the files may be only a part of a node's configuration.
        bool checksFiles = arguments is { IsCheck: true, ConfigPaths.Count: > 0 }
            && !arguments.ConfigPaths.Any(ConfigFile.IsDirectory);

        // A host can have two nodes, the service and one of a user.
        if (!checksFiles && !places.Exists(place => arguments.ConfigPaths.Any(place.IsConfiguredBy)))
        {
            places.ForEach(place => warnings.Add(new(
                $"this agent does not use {ShellWord.Of(place.ConfigDirectory)}, which 'serf init' or 'serf join' "
                + $"has set up{(hasKey ? "" : ", and is not encrypted")}. To start that node: {place.StartCommand}")));
        }

        string[] variables = [AgentSecrets.KeyVariable, .. Array.ConvertAll(_keys, ConfigVariables.NameOf)];
        foreach (string name in variables)
        {
            if (!hasKey && context.Environment(name) is { } text && VariableText.Unwrap(text).Length == 0)
            {
                warnings.Add(new($"{name} is set but empty, so this agent is not encrypted"));
            }
        }

        return warnings;
    }
}

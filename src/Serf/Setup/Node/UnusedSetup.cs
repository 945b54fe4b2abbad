using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Formats.Text;
using Serf.Primitives;

namespace Serf.Setup.Node;

/// <summary>Notices an agent that starts beside the node which its operator has set up.</summary>
internal static class UnusedSetup
{
    /// <returns>Warnings for stderr, because the agent's stdout is often redirected.</returns>
    /// <exception cref="SerfException">Nothing shows that a second agent, without a key, is meant.</exception>
    public static List<AgentWarning> Review(AgentArguments arguments, AgentConfig config, CliContext context)
    {
        // Such a check starts no agent, and the files may be only a part of a node's configuration.
        if (arguments is { IsCheck: true, ConfigPaths.Count: > 0 }
            && !arguments.ConfigPaths.Any(ConfigFile.IsDirectory))
        {
            return [];
        }

        // A host can have two nodes, the service and one of a user.
        List<NodePlace> places = NodePlace.Defaults(context).FindAll(static place => place.IsSetUp);
        if (places.Count == 0 || places.Exists(place => arguments.ConfigPaths.Any(place.IsConfiguredBy)))
        {
            return [];
        }

        if (!config.HasKey && arguments.ConfigPaths.Count == 0 && !AgentNetwork.IsNamedIn(config))
        {
            throw new SerfException(
                $"Error: {Describe(places[^1], hasKey: false)}. To run another agent, name its address with -bind");
        }

        return places.ConvertAll(place => new AgentWarning(Describe(place, config.HasKey)));
    }

    private static string Describe(NodePlace place, bool hasKey) =>
        $"this agent does not use {ShellWord.Of(place.ConfigDirectory)}, which 'serf init' or 'serf join' "
        + $"has set up{(hasKey ? "" : ", and is not encrypted")}. To start that node: {place.StartCommand}";
}

using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Primitives;
using Serf.Setup.Node;

namespace Serf.Setup.Service;

/// <summary>A node whose agent is started by hand, and which <c>serf install</c> therefore cannot restart.</summary>
internal static class ManualNode
{
    /// <summary>For an installation whose service is not running.</summary>
    /// <returns>The state of such a node; null if the machine has none, or the service can start it.</returns>
    /// <exception cref="SerfException">Its agent runs another program, so the upgrade is not complete.</exception>
    public static string? Describe(ServiceInstaller installer, CliContext context)
    {
        NodePlace own = installer.Unit.Place;
        NodePlace?[] places = installer.Unit.IsUser || own.IsSetUp
            ? [own]
            : [NodePlace.OfCaller(context), NodePlace.Home(context)];
        foreach (NodePlace? place in places)
        {
            if (place is not { IsSetUp: true })
            {
                continue;
            }

            string start = HowToStart(place, installer);
            if (ProcessAt(place) is not { } process)
            {
                return place == own ? null : $"The service does not use the node in {place.ConfigDirectory}, whose "
                    + $"agent is not running. To start it, {start}.";
            }

            string agent = $"agent of {place.ConfigDirectory}, which this service has not started,";
            if (process > 0 && ServiceInstaller.IsThisProgram($"/proc/{process}/exe"))
            {
                return $"The {agent} runs this program already.";
            }

            string stop = process > 0 ? $"'kill {process}'" : "SIGTERM";
            throw new SerfException($"the {agent} still runs the program from before. Stop it with {stop}, remove "
                + $"whatever starts it, and then {start}");
        }

        return null;
    }

    private static string HowToStart(NodePlace place, ServiceInstaller installer)
    {
        if (place == installer.Unit.Place)
        {
            return $"run 'systemctl {(place.IsUserUnit ? "--user " : "")}enable --now serf'";
        }

        // The machine's service has directories of its own, and beside it nobody can set up a user's unit.
        string program = installer.OwnsFiles ? ShellWord.Of(installer.Unit.ProgramPath) : "serf";
        return $"run '{program} agent -config-dir={ShellWord.Of(place.ConfigDirectory)}' as its user";
    }

    /// <returns>Null if no agent runs, and 0 if its process is unknown.</returns>
    private static int? ProcessAt(NodePlace place)
    {
        try
        {
            using RpcClient? agent = LocalAgent.TryConnect(place.RpcAddress, "");
            return agent is null ? null : LocalAgent.ProcessOf(agent);
        }
        catch (RpcClientException)
        {
            return 0;
        }
    }
}

using System;
using Serf.Agent.Configuration;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster.Members;
using Serf.Setup.Service;

namespace Serf.Setup.Node;

/// <summary>Brings a node that an earlier release has set up to what this one would write, or says how to.</summary>
internal static class NodeUpgrade
{
    private const string InstallAdvice = "To upgrade the service, run this program's 'serf install', or install its "
        + "package. Then repeat this command";

    /// <summary>Release 1.18 wrote no lifetime, so its nodes are not awaited, and lose their changed tags.</summary>
    public static bool LacksLifetime(AgentConfig config) =>
        config.Lifetime == NodeLifetime.Unspecified && !config.TurnsOff(Settings.ReturnsAfterStop);

    /// <param name="settings">All that the node will have.</param>
    /// <param name="own">The setup's file, to which this adds.</param>
    /// <param name="agent">Null if none runs.</param>
    /// <returns>Whether a restart would replace an older agent by this program.</returns>
    public static bool Run(NodePlace place, AgentConfig settings, AgentConfig own, RpcClient? agent, CliContext context)
    {
        ProgramRelease running = agent is null ? default : ReleaseOf(agent);
        bool isOlder = running.IsKnown && VersionOf(running) < VersionOf(ProgramRelease.Current);
        bool lacksLifetime = LacksLifetime(settings);
        if (!isOlder && !lacksLifetime)
        {
            return false;
        }

        // An earlier program would refuse to start with a setting that it does not know.
        bool startsThisProgram = !place.HasUnit || ServiceInstaller.IsStartedBy(NodePlace.Manager(context));
        if (lacksLifetime && (startsThisProgram || running.IsSupported))
        {
            own.Add(Settings.ReturnsAfterStop, true);
        }
        else if (lacksLifetime && !isOlder)
        {
            context.Error.Write("Warning: the service starts another program, which may not know "
                + $"'returns_after_stop', so that setting was not added. {InstallAdvice}\n");
        }

        string warning = $"Warning: the running agent has release {running}, and this program {ProgramRelease.Current}";
        if (isOlder && !startsThisProgram)
        {
            context.Error.Write($"{warning}. {InstallAdvice}\n");
        }
        else if (isOlder && !place.HasUnit)
        {
            context.Error.Write($"{warning}. Restart it with {ShellWord.Of(Environment.ProcessPath ?? "serf")}\n");
        }

        return isOlder && startsThisProgram;
    }

    private static Version VersionOf(ProgramRelease release) => new(release.Major, release.Minor, release.Patch);

    private static ProgramRelease ReleaseOf(RpcClient agent)
    {
        string? name = agent.OwnName();
        return ProgramRelease.Parse(agent.MembersOfCluster().Find(one => one.Name.ToString() == name).Release ?? "");
    }
}

using System;
using Serf.Cli.Commands;
using Serf.Cli.Events;
using Serf.Cli.Parsing;
using Serf.Dashboard.Cli;
using Serf.Deploys.Cli;
using Serf.Jobs.Cli;
using Serf.Setup.Cli;

namespace Serf.Cli;

/// <summary>The commands that also run on a workstation without Linux.</summary>
internal static class ClientCommands
{
    /// <returns>These commands and the others, sorted by name.</returns>
    public static CommandEntry[] With(CommandEntry[] others)
    {
        CommandEntry[] all =
        [
            .. Entries(), QueueCommand.Entry, .. DeployCommands.Entries, InviteCommand.Entry, DashboardCommand.Entry,
            .. others,
        ];
        Array.Sort(all, static (one, other) => string.CompareOrdinal(one.Name, other.Name));
        return all;
    }

    private static EventExtension[] EventExtensions(FlagSet flags) => [new RolloutEvents(flags), new JobFlags(flags)];

    private static CommandEntry[] Entries() =>
    [
        new(
            "event", "Send an event that runs handlers on all nodes",
            static flags => new EventCommand(flags, EventExtensions)),
        new("force-leave", "Mark a failed member as left", static flags => new ForceLeaveCommand(flags)),
        new("handlers", "Show event handlers and their backlog", static flags => new HandlersCommand(flags)),
        new(
            "history", "Show past events, their results and membership changes",
            static flags => new HistoryCommand(flags)),
        new("info", "Show the agent's statistics", static flags => new InfoCommand(flags)),
        new(
            "keygen", "Generate an encryption key or a signing key",
            static flags => new KeygenCommand(flags)),
        new("keys", "Manage the cluster's encryption keys", static flags => new KeysCommand(flags)),
        new("leave", "Leave the cluster and stop the agent", static flags => new LeaveCommand(flags)),
        new("members", "List the members of the cluster", static flags => new MembersCommand(flags)),
        new(
            "monitor", "Stream the agent's log and cluster events",
            static flags => new MonitorCommand(flags)),
        new("query", "Send a query and collect the responses", static flags => new QueryCommand(flags)),
        new(
            "reachability", "Test that every live member is reachable",
            static flags => new ReachabilityCommand(flags)),
        new("reload", "Reload the agent's configuration", static flags => new ReloadCommand(flags)),
        new("rtt", "Estimate the round-trip time between two members", static flags => new RttCommand(flags)),
        new("tags", "Change the local node's tags", static flags => new TagsCommand(flags)),
        new("top", "Show a live overview of the cluster", static flags => new TopCommand(flags)),
        new("version", "Print the version", static flags => new VersionCommand(flags)),
        new("wait", "Wait until enough members are alive", static flags => new WaitCommand(flags)),
    ];
}

using System;
using Serf.Cli;
using Serf.Cli.Commands;
using Serf.Posix;

namespace Serf;

/// <summary>Runs one command of the program.</summary>
internal static class Program
{
    internal static readonly CommandEntry[] Commands =
    [
        new("agent", "Run a Serf agent", static _ => new AgentCommand()),
        new(
            "completion", "Print a script that completes commands and flags in a shell",
            static flags => new CompletionCommand(flags, Commands!)),
        new(
            "decode", "Show what captured gossip packets and streams say",
            static flags => new DecodeCommand(flags)),
        new("event", "Send a custom event through the cluster", static flags => new EventCommand(flags)),
        new("force-leave", "Mark a failed member as left", static flags => new ForceLeaveCommand(flags)),
        new(
            "handlers", "Show how far each event handler is, or pass over its backlog",
            static flags => new HandlersCommand(flags)),
        new(
            "history", "Print past events with their results, and changes of members",
            static flags => new HistoryCommand(flags)),
        new("info", "Print statistics of the agent, for debugging", static flags => new InfoCommand(flags)),
        new("join", "Tell the agent to join a cluster", static flags => new JoinCommand(flags)),
        new("keygen", "Make an encryption key or a signing key", static flags => new KeygenCommand(flags)),
        new(
            "keys", "Manage the encryption keys of the whole cluster",
            static flags => new KeysCommand(flags)),
        new("leave", "Leave the cluster and stop the agent", static flags => new LeaveCommand(flags)),
        new("members", "List the members of the cluster", static flags => new MembersCommand(flags)),
        new(
            "monitor", "Print the agent's log and the cluster's events as they come",
            static flags => new MonitorCommand(flags)),
        new("once", "Run a command on only one node of the cluster", static flags => new OnceCommand(flags)),
        new(
            "query", "Ask the cluster a question and collect the answers",
            static flags => new QueryCommand(flags)),
        new(
            "reachability", "Test whether every live member can be reached",
            static flags => new ReachabilityCommand(flags)),
        new(
            "rtt", "Estimate the network round trip time between two members",
            static flags => new RttCommand(flags)),
        new("settings", "Explain the settings of the agent", static flags => new SettingsCommand(flags)),
        new("tags", "Change the tags of the agent's node", static flags => new TagsCommand(flags)),
        new(
            "top", "Show the state of the cluster at a glance, always up to date",
            static flags => new TopCommand(flags)),
        new("version", "Print the version", static _ => new VersionCommand()),
        new("wait", "Wait until enough members are alive", static flags => new WaitCommand(flags)),
        new("watch", "Print the members again after each change", static flags => new WatchCommand(flags)),
    ];

    private static int Main(string[] arguments)
    {
        // The runtime reads this at the first use of a socket. Callbacks then run on the thread of the
        // sockets, which saves one wake-up for each packet.
        Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");

        // By default there is such a thread for each processor, but only streams need it.
        Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT", "1");
        Libc.ShareArena();
        Libc.FillStandardDescriptors();
        if (arguments is not ["agent", ..])
        {
            // A command ends when the reader of its output does. The agent goes on without its terminal.
            Libc.ResetSignal(Libc.SignalBrokenPipe);
        }
        else
        {
            ProgramImage.Prepare();
        }

        using DescriptorWriter output = new(DescriptorStream.StandardOutput);
        using DescriptorWriter error = new(DescriptorStream.StandardError);
        using DescriptorStream input = new(DescriptorStream.StandardInput);
        CliContext context = new()
        {
            Input = input,
            Output = output,
            Error = error,
            IsTerminal = Libc.IsTerminal(1),
            Environment = Environment.GetEnvironmentVariable,
        };
        return CommandTable.Run(ProgramArguments.Restore(arguments), context, Commands);
    }
}

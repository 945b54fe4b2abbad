using System;
using Serf.Agent.Json;
using Serf.Cli;
using Serf.Cli.Commands;
using Serf.Linux.Interop;
using Serf.Linux.Runtime;

namespace Serf;

/// <summary>Runs one command of the program.</summary>
internal static class Program
{
    internal static readonly CommandEntry[] Commands =
    [
        new("agent", "Run a Serf agent", static _ => new AgentCommand()),
        new(
            "completion", "Print a shell completion script",
            static flags => new CompletionCommand(flags, Commands!)),
        new("decode", "Decode captured gossip packets", static flags => new DecodeCommand(flags)),
        new("deploy", "Roll out a version, also to nodes that come later", static flags => new DeployCommand(flags)),
        new("dial-stdio", "Serve a client that connects through ssh", static flags => new DialStdioCommand(flags)),
        new(
            "event", "Send an event that runs handlers on all nodes",
            static flags => new EventCommand(flags)),
        new("force-leave", "Mark a failed member as left", static flags => new ForceLeaveCommand(flags)),
        new("handlers", "Show event handlers and their backlog", static flags => new HandlersCommand(flags)),
        new(
            "history", "Show past events, their results and membership changes",
            static flags => new HistoryCommand(flags)),
        new("info", "Show the agent's statistics", static flags => new InfoCommand(flags)),
        new("init", "Create an encrypted cluster", static flags => new InitCommand(flags)),
        new("install", "Install or upgrade the systemd service", static flags => new InstallCommand(flags)),
        new("invite", "Print a token with which a new node joins", static flags => new InviteCommand(flags)),
        new("join", "Join the agent to a cluster", static flags => new JoinCommand(flags)),
        new("kept", "Show or delete deploys and kept events", static flags => new KeptCommand(flags)),
        new(
            "keygen", "Generate an encryption key or a signing key",
            static flags => new KeygenCommand(flags)),
        new("keys", "Manage the cluster's encryption keys", static flags => new KeysCommand(flags)),
        new("leave", "Leave the cluster and stop the agent", static flags => new LeaveCommand(flags)),
        new("members", "List the members of the cluster", static flags => new MembersCommand(flags)),
        new(
            "monitor", "Stream the agent's log and cluster events",
            static flags => new MonitorCommand(flags)),
        new("once", "Run a command on only one node of the cluster", static flags => new OnceCommand(flags)),
        new("query", "Send a query and collect the responses", static flags => new QueryCommand(flags)),
        new("queue", "Show and manage work queues and their jobs", static flags => new QueueCommand(flags)),
        new(
            "reachability", "Test that every live member is reachable",
            static flags => new ReachabilityCommand(flags)),
        new("reload", "Reload the agent's configuration", static flags => new ReloadCommand(flags)),
        new("reset", "Retire this node and remove its files", static flags => new ResetCommand(flags)),
        new("rollback", "Go back to an earlier version", static flags => new RollbackCommand(flags)),
        new("rtt", "Estimate the round-trip time between two members", static flags => new RttCommand(flags)),
        new("run", "Run a signed shell command on the nodes", static flags => new RunCommand(flags)),
        new("settings", "Describe the agent's settings", static flags => new SettingsCommand(flags)),
        new("tags", "Change the local node's tags", static flags => new TagsCommand(flags)),
        new("top", "Show a live overview of the cluster", static flags => new TopCommand(flags)),
        new("version", "Print the version", static _ => new VersionCommand()),
        new("wait", "Wait until enough members are alive", static flags => new WaitCommand(flags)),
        new(
            "watch", "Print the members or run a command when they change",
            static flags => new WatchCommand(flags)),
    ];

    private static int Main(string[] arguments)
    {
        // The runtime reads this at the first use of a socket. Callbacks then run on its socket thread instead of
        // the thread pool. That saves a switch of threads for each datagram.
        Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");

        // By default there is such a thread for each processor, and one is enough.
        Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT", "1");
        ThreadLimit.ReportWhenReached();
        Libc.ShareArena();
        Libc.FillStandardDescriptors();
        if (arguments is not ["agent", ..])
        {
            // A command exits when its output pipe is closed. The agent keeps running without its terminal.
            Libc.ResetSignal(Libc.SignalBrokenPipe);
        }

        // JSON in a pipe has the bytes of HashiCorp Serf, which include characters that a terminal obeys.
        bool isTerminal = Libc.IsTerminal(1);
        using DescriptorWriter output = new(DescriptorStream.StandardOutput)
        {
            Filter = isTerminal ? JsonWriter.EscapeControls : null,
        };
        using DescriptorWriter error = new(DescriptorStream.StandardError);
        using DescriptorStream input = new(DescriptorStream.StandardInput);
        CliContext context = new()
        {
            Input = input,
            InputDescriptor = DescriptorStream.StandardInput,
            Output = output,
            Error = error,
            IsTerminal = isTerminal,
            IsErrorApart = IsErrorApart(isTerminal),
            Environment = Environment.GetEnvironmentVariable,
        };
        return CommandTable.Run(ProgramArguments.Restore(arguments), context, Commands);
    }

    // One terminal can be open under two names, such as /dev/tty and /dev/pts/0.
    private static bool IsErrorApart(bool isTerminal) =>
        !(isTerminal && Libc.IsTerminal(DescriptorStream.StandardError))
        && !(Libc.TryStat(DescriptorStream.StandardOutput, out FileStat output)
            && Libc.TryStat(DescriptorStream.StandardError, out FileStat error)
            && (output.Device, output.Inode) == (error.Device, error.Inode));
}

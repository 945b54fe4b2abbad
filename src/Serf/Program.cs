using System;
using Serf.Agent.Commands;
using Serf.Cli;
using Serf.Cli.Completion;
using Serf.Cli.Decode;
using Serf.Cli.Watch;
using Serf.Formats.Json;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Linux.Runtime;
using Serf.Once.Cli;
using Serf.Setup.Commands;

namespace Serf;

/// <summary>Runs one command of the program.</summary>
internal static class Program
{
    internal static readonly CommandEntry[] Commands = ClientCommands.With(
    [
        new("agent", "Run a Serf agent", static _ => new AgentCommand()),
        new(
            "completion", "Print a shell completion script",
            static flags => new CompletionCommand(flags, Commands!)),
        new("decode", "Decode captured gossip packets", static flags => new DecodeCommand(flags)),
        new("dial-stdio", "Serve a client that connects through ssh", static flags => new DialStdioCommand(flags)),
        new("settings", "Describe the agent's settings", static flags => new SettingsCommand(flags)),
        new(
            "watch", "Print the members or run a command when they change",
            static flags => new WatchCommand(flags)),
        OnceCommand.Entry,
        .. SetupCommands.Entries,
    ]);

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
            IsErrorTerminal = Libc.IsTerminal(DescriptorStream.StandardError),
            IsErrorApart = IsErrorApart(isTerminal),
            Environment = Environment.GetEnvironmentVariable,
            HideArgument = ProgramArguments.Hide,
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

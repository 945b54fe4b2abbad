using System;
using Serf.Cli.Parsing;

namespace Serf.Cli;

/// <summary>Stands for a command that only the program for Linux has.</summary>
internal sealed class LinuxCommand(string name) : Command(new FlagSet())
{
    private static readonly string[] _names =
    [
        "agent", "completion", "decode", "dial-stdio", "init", "install", "join", "once", "reset", "settings", "watch",
    ];

    public override string Help =>
        $"This is the client for workstations, and \"serf {name}\" needs the program for Linux. Run it on a server;\n"
        + "see \"Set up your servers\" in README.md, and \"Which file to take\" in docs/install.md.";

    public static CommandEntry[] Entries() =>
        Array.ConvertAll(_names, static name => new CommandEntry(name, "(only on Linux)", _ => new LinuxCommand(name)));

    public override int Run(ReadOnlySpan<string> arguments, CliContext context)
    {
        context.Fail($"Error: {Help}\n");
        return 1;
    }
}

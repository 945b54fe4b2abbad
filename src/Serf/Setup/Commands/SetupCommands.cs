using Serf.Cli;

namespace Serf.Setup.Commands;

/// <summary>The commands that set up a node on Linux, or remove it.</summary>
internal static class SetupCommands
{
    public static CommandEntry[] Entries =>
    [
        new("init", "Create an encrypted cluster", static flags => new InitCommand(flags)),
        new("install", "Install or upgrade the systemd service", static flags => new InstallCommand(flags)),
        new("join", "Join the agent to a cluster", static flags => new JoinCommand(flags)),
        new("reset", "Retire this node and remove its files", static flags => new ResetCommand(flags)),
    ];
}

using Serf.Cli;

namespace Serf.Deploys.Cli;

/// <summary>The commands of deploys.</summary>
internal static class DeployCommands
{
    public static CommandEntry[] Entries =>
    [
        new("deploy", "Roll out a version, also to nodes that come later", static flags => new DeployCommand(flags)),
        new("kept", "Show or delete deploys and kept events", static flags => new KeptCommand(flags)),
        new("rollback", "Go back to an earlier version", static flags => new RollbackCommand(flags)),
        new("run", "Run a signed shell command on the nodes", static flags => new RunCommand(flags)),
    ];
}

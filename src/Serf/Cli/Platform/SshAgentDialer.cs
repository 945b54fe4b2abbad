using Serf.Cli.Signing;
using Serf.Net.Connections;

namespace Serf.Cli.Platform;

/// <summary>Reaches the ssh agent of this system.</summary>
internal static class SshAgentDialer
{
    /// <inheritdoc cref="SshAgentSocket.Connect"/>
    public static IConnection Connect(CliContext context) => SshAgentSocket.Connect(context);
}

using Serf.Net.Sockets;

namespace Serf.Cli.Signing;

/// <summary>Reaches the ssh agent of this system.</summary>
internal static class SshAgentDialer
{
    /// <inheritdoc cref="SshAgentSocket.Connect"/>
    public static IConnection Connect(CliContext context) => SshAgentSocket.Connect(context);
}

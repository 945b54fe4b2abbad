using Serf.Cli.Client;
using Serf.Net.Connections;
using Serf.Primitives;

namespace Serf.Cli.Signing;

/// <summary>The socket at which the ssh agent listens.</summary>
internal static class SshAgentSocket
{
    /// <exception cref="SerfException">None is named.</exception>
    /// <exception cref="RpcClientException">It does not accept the connection.</exception>
    public static SocketConnection Connect(CliContext context) =>
        context.Environment("SSH_AUTH_SOCK") is { Length: > 0 } path
            ? new(AgentDialer.Connect("unix://" + path))
            : throw new SerfException("no ssh agent: SSH_AUTH_SOCK is not set");
}

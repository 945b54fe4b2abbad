using System;
using System.IO;
using Serf.Cli.Client;

namespace Serf.Cli.Platform;

/// <summary>Finds the agent for a command that was given no address. A workstation usually has none.</summary>
/// <param name="port">The default address of the agent.</param>
internal sealed class AgentSearch(string port)
{
    public static AgentSearch Of(CliContext _, string port) => new(port);

    public T Connect<T>(Func<string, T> connect, TextWriter _)
    {
        try
        {
            return connect(port);
        }
        catch (RpcClientException exception) when (exception.IsAway)
        {
            throw new RpcClientException(
                exception.Message.TrimEnd('.') + "; to reach a server, set SERF_RPC_ADDR to ssh://HOST", isAway: true);
        }
    }
}

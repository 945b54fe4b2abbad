using System;
using System.Collections.Generic;
using System.IO;
using Serf.Cli.Setup;
using Serf.Primitives.Text;

namespace Serf.Cli.Client;

/// <summary>Finds the agent for a command that was given no address (docs/protocol/agent.md#default-agent).</summary>
/// <param name="places">The places of <c>serf init</c>, in their order.</param>
/// <param name="port">The default address of the agent.</param>
internal sealed class AgentSearch(IReadOnlyList<NodePlace> places, string port)
{
    // A command that reconnects must not go on with another agent while its own restarts.
    private string? _found;

    /// <param name="connect">Connects to an address, or throws <see cref="RpcClientException"/>.</param>
    /// <param name="warnings">Is told if an agent was passed over because the user may not reach it.</param>
    public T Connect<T>(Func<string, T> connect, TextWriter warnings)
    {
        if (_found is not null)
        {
            return connect(_found);
        }

        RpcClientException? failure = null;
        string? denied = null;
        bool isSetupDenied = false;
        foreach ((string address, SocketOrigin origin) in Candidates())
        {
            // Somebody who has forgotten sudo does not mean whatever listens on the port.
            if (isSetupDenied && origin != SocketOrigin.Setup)
            {
                continue;
            }

            try
            {
                T client = connect(address);
                _found = address;
                if (denied is not null)
                {
                    warnings.Write(VisibleText.Of(
                        $"Warning: using the agent at {address}, because you may not open {denied}. "
                        + "To choose one, use -rpc-addr or SERF_RPC_ADDR") + "\n");
                }

                return client;
            }
            catch (RpcClientException exception) when (exception.IsAway)
            {
                if (exception.IsDenied && denied is null)
                {
                    (failure, denied) = (exception, address);
                }
                else if (failure is null)
                {
                    failure = exception;
                }

                isSetupDenied |= exception.IsDenied && origin == SocketOrigin.Setup;
            }
        }

        if (denied is null)
        {
            throw failure!;
        }

        string advice = "; run this command with sudo, or name another agent with -rpc-addr";
        throw new RpcClientException(failure!.Message + advice, isAway: true) { IsDenied = true };
    }

    // The sockets of a setup come first, because any local user can listen on the port. Other sockets come last,
    // because scripts for two agents on a host rely on the port being the default.
    private List<(string Address, SocketOrigin Origin)> Candidates()
    {
        List<(string, SocketOrigin)> first = [];
        List<(string, SocketOrigin)> last = [];
        foreach (NodePlace place in places)
        {
            switch (place.FindSocket())
            {
                case (SocketOrigin.Setup or SocketOrigin.Unknown) and SocketOrigin origin:
                    first.Add((place.RpcAddress, origin));
                    break;
                case SocketOrigin.Operator:
                    last.Add((place.RpcAddress, SocketOrigin.Operator));
                    break;
            }
        }

        return [.. first, (port, SocketOrigin.None), .. last];
    }
}

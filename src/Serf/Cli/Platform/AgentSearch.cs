using System;
using System.Collections.Generic;
using System.IO;
using Serf.Cli.Client;
using Serf.Primitives.Text;
using Serf.Setup.Node;

namespace Serf.Cli.Platform;

/// <summary>Finds the agent for a command that was given no address (docs/protocol/agent.md#default-agent).</summary>
/// <param name="places">The places of <c>serf init</c>, in their order.</param>
/// <param name="port">The default address of the agent.</param>
internal sealed class AgentSearch(IReadOnlyList<NodePlace> places, string port)
{
    private const string NoAgent = "no agent was found on this machine. To reach a server, set SERF_RPC_ADDR to "
        + "ssh://HOST. To start an agent here, run 'serf agent', or 'serf init' for a new cluster";

    // A command that reconnects must not go on with another agent while its own restarts.
    private string? _found;

    public static AgentSearch Of(CliContext context, string port) => new(NodePlace.Defaults(context), port);

    /// <param name="connect">Connects to an address, or throws <see cref="RpcClientException"/>.</param>
    /// <param name="warnings">Is told if an agent was passed over that is closed to the user, or stopped.</param>
    /// <param name="advice">Ends the error if there is no such agent to name either.</param>
    public T Connect<T>(Func<string, T> connect, TextWriter warnings, string advice = "")
    {
        if (_found is not null)
        {
            return connect(_found);
        }

        RpcClientException? failure = null;
        string? reason = null;
        bool hasSetup = false;
        foreach ((string address, SocketOrigin origin, NodePlace? place) in Candidates())
        {
            // Somebody who has forgotten sudo, or to start the agent, does not mean whatever listens on the port.
            if (hasSetup && origin != SocketOrigin.Setup)
            {
                continue;
            }

            try
            {
                T client = connect(address);
                _found = address;
                if (reason is not null)
                {
                    warnings.Write(VisibleText.Of(
                        $"Warning: using the agent at {address}, because {reason}. "
                        + "To choose one, use -rpc-addr or SERF_RPC_ADDR") + "\n");
                }

                return client;
            }
            catch (RpcClientException exception) when (exception.IsAway)
            {
                hasSetup |= origin == SocketOrigin.Setup;
                if (reason is null && exception.IsDenied)
                {
                    (failure, reason) = (exception, $"you may not open {address}");
                    advice = "; run this command with sudo, or name another agent with -rpc-addr";
                }
                else if (reason is null && origin == SocketOrigin.Setup)
                {
                    (failure, reason) = (exception, $"no agent answers at {address}");
                    advice = VisibleText.Of(
                        $"; name another agent with -rpc-addr, or start this one: {place!.StartCommand}");
                }

                failure ??= exception;
            }
        }

        throw new RpcClientException(failure!.Message + advice, isAway: true)
        {
            IsDenied = failure.IsDenied,
            NextStep = advice.Length == 0 ? NoAgent : null,
        };
    }

    // The sockets of a setup come first, because any local user can listen on the port. Other sockets come last,
    // because scripts for two agents on a host rely on the port being the default.
    private List<(string Address, SocketOrigin Origin, NodePlace? Place)> Candidates()
    {
        List<(string, SocketOrigin, NodePlace?)> first = [];
        List<(string, SocketOrigin, NodePlace?)> last = [];
        foreach (NodePlace place in places)
        {
            switch (place.FindSocket())
            {
                case (SocketOrigin.Setup or SocketOrigin.Unknown) and SocketOrigin origin:
                    first.Add((place.RpcAddress, origin, place));
                    break;
                case SocketOrigin.Operator:
                    last.Add((place.RpcAddress, SocketOrigin.Operator, place));
                    break;
            }
        }

        return [.. first, (port, SocketOrigin.None, null), .. last];
    }
}

using Serf.Rpc;

namespace Serf.Cli.Commands;

/// <summary><c>serf leave</c>: makes the agent leave its cluster and stop.</summary>
internal sealed class LeaveCommand(FlagSet flags) : ClientCommand(flags)
{
    public override string Help => $$"""
        Usage: serf leave [options]

          Makes the agent leave the cluster gracefully and shut down. Returns after a
          few seconds, when the agent has left. Other members mark the node as "left"
          rather than "failed" and do not try to reconnect to it.

        Options:

        {{ConnectionHelp}}

        Examples:

          Stop the local agent:

          $ serf leave

          Stop an agent that requires an RPC token:

          $ serf leave -rpc-auth-file=/etc/serf/rpc.token
        """;

    protected override int Run(CliContext context)
    {
        Hint.IgnoredArguments(context, Flags.Arguments);
        using RpcClient client = Connect(context, "Error leaving: ");
        client.Call(RpcCommands.Leave);
        context.Output.Write("Graceful leave complete\n");
        return 0;
    }
}

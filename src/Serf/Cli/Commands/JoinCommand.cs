using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Commands;

/// <summary><c>serf join</c>: makes the agent join a cluster.</summary>
internal sealed class JoinCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<bool> _replay = flags.AddBool("replay");

    public override string Help => $$"""
        Usage: serf join [options] ADDRESS ...

          Joins the agent to a cluster by contacting one or more existing members. The
          agent tries every address, but only one needs to respond. An address is HOST
          or HOST:PORT; the port defaults to the agent's own gossip port. You can also
          pass a comma-separated list of addresses.

        Options:

          -replay                   Also deliver recent user events from before the
                                    join. Default: false.
        {{ConnectionHelp}}

        Examples:

          Join through one member:

          $ serf join 10.0.1.5

          Join through either of two members and catch up on events:

          $ serf join -replay 10.0.1.5:7946 10.0.1.6:7946
        """;

    protected override int Run(CliContext context)
    {
        if (Flags.Arguments.IsEmpty)
        {
            throw Misuse("At least one address to join must be specified.");
        }

        List<string> addresses = [.. JoinList.Split(Flags.Arguments.ToArray())];
        using RpcClient client = Connect(context, "Error joining the cluster: ");
        int count = client.Join(new JoinRequest(addresses.ConvertAll(ByteString.FromText), _replay.Value));
        if (count == 0)
        {
            throw new CommandException(Failure + "the agent has reached only itself. "
                + "To join another agent on that host, specify its port: HOST:PORT");
        }

        context.Output.Write($"Successfully joined cluster by contacting {count} nodes.\n");
        return 0;
    }
}

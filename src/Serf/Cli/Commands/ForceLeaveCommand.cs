using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Commands;

/// <summary><c>serf force-leave</c>: marks a failed member as left.</summary>
internal sealed class ForceLeaveCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<bool> _prune = flags.AddBool("prune");

    public override string Help => $$"""
        Usage: serf force-leave [options] NODE

          Marks a failed or stopped member as "left" for good, so that the cluster stops
          counting it and trying to reconnect to it. Otherwise that goes on until the
          reconnect timeout (24 hours by default), and without end for a server from
          serf init or serf join. If the node is actually alive, it rejoins
          automatically.

        Options:

          -prune                    Also remove the member from the member list.
                                    Default: false.
        {{ConnectionHelp}}

        Examples:

          Stop reconnecting to a machine that is gone for good:

          $ serf force-leave web-3

          Also remove it from the member list:

          $ serf force-leave -prune web-3.old.example.net
        """;

    protected override string FirstArgument => "the name";

    protected override int Run(CliContext context)
    {
        if (Flags.Arguments.Length > 1)
        {
            throw Misuse("Only one node name can be specified. Run the command once for each node.");
        }

        if (Flags.Arguments.Length == 0)
        {
            throw Misuse("A node name must be specified to force leave.");
        }

        ByteString node = ByteString.FromText(Flags.Arguments[0]);
        using RpcClient client = Connect(context, "Error force leaving: ");

        // Look the member up first: after pruning, it is no longer listed.
        string? hint = HintFor(client.MembersOfCluster(), node);
        client.Call(RpcCommands.ForceLeave, new ForceLeaveRequest(node, _prune.Value));
        if (hint is not null)
        {
            Hint.Write(context, hint);
        }

        return 0;
    }

    private static string? HintFor(List<RpcMember> members, ByteString node) =>
        MemberHints.StatusOf(members, node) switch
        {
            null => $"there is no member named {GoText.Quote(node.Span)}",
            "alive" => $"{GoText.Quote(node.Span)} is alive, so it will rejoin",
            _ => null,
        };
}

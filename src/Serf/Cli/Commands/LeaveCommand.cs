using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Serf.Jobs.Cli;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Commands;

/// <summary><c>serf leave</c>: makes the agent leave its cluster and stop.</summary>
internal sealed class LeaveCommand(FlagSet flags) : ClientCommand(flags)
{
    private bool _hasHinted;

    public override string Help => $$"""
        Usage: serf leave [options]

          Makes the agent leave the cluster gracefully and shut down. Returns when the
          agent has left: after a few seconds, or when its running jobs have ended.
          Other members mark the node as "left" rather than "failed" and do not try to
          reconnect to it. A new agent can start on the same ports at once.

          This retires a node that "serf init" or "serf join" has set up: its service
          refuses to start until you delete the file that it names. To only stop such a
          node, send its agent SIGTERM, or run "systemctl stop serf". To remove another
          member that is down, use "serf force-leave".

        Options:

        {{ConnectionHelp}}

        Examples:

          Take this node out of the cluster:

          $ serf leave

          Stop an agent that requires an RPC token:

          $ serf leave -rpc-auth-file=/etc/serf/rpc.token
        """;

    protected override bool MayNameOwnNode => HasNodeArgument;

    protected override int Run(CliContext context)
    {
        List<RpcMember>? members;
        using (RpcClient client = Connect(context, "Error leaving: "))
        {
            NameRemoteNode(context, client);
            RequireOwnNode(client, "stop", ", or if that is down for good: serf force-leave NAME");
            members = MemberHints.MembersOrNull(client);
            if (members is not null)
            {
                WarnOfWaitingEvents(context, client, members);
                client.Leave(() => Responds(context));
            }
        }

        // An agent may close the connection after a refusal, and the leave must get its own answer.
        if (members is null)
        {
            using RpcClient client = Connect(context, "Error leaving: ");
            client.Leave(() => Responds(context));
        }

        context.Output.Write("Graceful leave complete\n");
        if (MissingHints.OfUnheardLeave(members ?? []) is { } unheard)
        {
            Hint.Write(context, unheard);
        }

        return 0;
    }

    private static void WarnOfWaitingEvents(CliContext context, RpcClient client, List<RpcMember> members)
    {
        // Only an agent that knows lifetimes is sure to answer this question. Any other of ours has it in its log.
        if (!members.Exists(static member => member.Lifetime != NodeLifetime.Unspecified))
        {
            return;
        }

        if (client.Queues() is { HasSuccessor: false, Unhandled: [{ } first, ..] })
        {
            Hint.Write(context, VisibleText.Of(UnhandledEvents.LossOf(first.Name)));
        }
    }

    private bool Responds(CliContext context)
    {
        string failure = Failure;
        try
        {
            // The connection of the leave answers nothing else.
            int count = SharedClient(context, failure).Queues().HeldCount;
            if (count > 0 && !_hasHinted)
            {
                _hasHinted = true;
                Hint.Write(context, $"the agent waits for {QueueText.Count(count)} to end");
            }

            return true;
        }
        catch (Exception exception) when (exception is RpcClientException or SerfException)
        {
            // Also an agent without the command, which does not wait long for jobs.
            CloseSharedClient();
            Failure = failure;
            return false;
        }
    }
}

using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Commands;

/// <summary><c>serf wait</c>: waits until the node is ready, or enough members are alive.</summary>
internal sealed class WaitCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<long> _alive = flags.AddInt("alive", 1);
    private readonly Flag<TimeSpan> _timeout = flags.AddDuration("timeout", TimeSpan.FromMinutes(1));
    private readonly Flag<bool> _ready = flags.AddBool("ready");
    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly MemberFilterFlags _filter = new(flags);

    public override string Help => $$"""
        Usage: serf wait [options]

          Waits until enough members are alive, then lists them. Exits with 0 when
          enough members are alive, or with 1 after the timeout. You can run this
          command before the agent has started.

        Options:

          -alive=NUMBER             Number of live members to wait for, including this
                                    node. 0 waits only for the agent and does not need a
                                    token. Default: 1, or all that -node names.
          -format=text|json         Output format. Default: text.
        {{MemberFilterFlags.Help}}
          -ready                    Wait until the node has joined its cluster. Without
                                    -alive or a filter, lists no members and does not
                                    need a token. Default: false.
          -timeout=TIME             How long to wait, such as 90s. Default: 1m.
        {{ConnectionHelp}}

        Examples:

          Start an application once three databases are up:

          $ serf wait -tag=role=db -alive=3 && ./start.sh

          Wait until two new servers have installed the deploy "app":

          $ serf wait -node=web5,web6 -tag='kept.app=.+' -timeout=10m

          Run a health check, which works without the RPC token:

          $ serf wait -ready -timeout=1s
        """;

    protected override int Run(CliContext context)
    {
        if (_alive.Value < 0)
        {
            throw Misuse("-alive must be 0 or more.");
        }

        bool isJson = IsJson(_format);

        // However short the wait is, the agent has at least a second to answer.
        TimeSpan timeout = TimeSpan.FromTicks(Math.Clamp(
            _timeout.Value.Ticks, TimeSpan.TicksPerSecond, PollTimeout.Ticks));
        long end = Environment.TickCount64 + (long)_timeout.Value.TotalMilliseconds;

        // A handshake is enough to check the agent: the thread that answers it also keeps the node in the
        // cluster.
        bool isForAgent = _alive.Value == 0 || (_ready.Value && !_alive.IsSet && !_filter.IsSet);
        List<string> nodes = [];
        long Wanted() => isForAgent ? 0 : _alive.IsSet ? _alive.Value : Math.Max(nodes.Count, 1);
        string? notReadyReason = null;
        MembersFilteredRequest request = isForAgent ? default : _filter.Request("alive");
        using AgentPoll<List<RpcMember>> poll = new(
            () => Connect(context, "Error waiting for members: ", timeout),
            client =>
            {
                notReadyReason = _ready.Value ? NotReadyReasonOf(client) : null;
                nodes = isForAgent ? [] : _filter.Nodes.Names(client);
                return isForAgent ? [] : NodeFlag.Select(client.FilterMembers(request, out _), nodes);
            });
        List<RpcMember>? members = poll.Poll();
        while ((members is null || members.Count < Wanted() || notReadyReason is not null)
            && Environment.TickCount64 < end)
        {
            Thread.Sleep(PollInterval);
            members = poll.Poll();
        }

        if (members is null)
        {
            throw poll.Error!;
        }

        context.Output.Write(isForAgent ? "" : MemberList.Format(members, isJson));
        long wanted = Wanted();
        if (members.Count >= wanted && notReadyReason is null)
        {
            return 0;
        }

        string time = GoDuration.ToText(_timeout.Value);
        string state = _filter.IsSet ? "are alive and match" : "are alive";
        context.Error.Write(notReadyReason is null
            ? $"Error: {members.Count} of {wanted} members {state} after {time}\n"
            : $"Error: after {time}, {notReadyReason}\n");
        if (members.Count < wanted)
        {
            ExplainMissing(context, poll.Client!, request, nodes, wanted);
        }

        return 1;
    }

    private void ExplainMissing(
        CliContext context, RpcClient client, MembersFilteredRequest request, List<string> nodes, long wanted)
    {
        try
        {
            FilterHints.Of(request, nodes, client.MembersOfCluster(), wanted)
                .ForEach(hint => Hint.Write(context, hint));
            List<RpcMember> matching =
                client.FilterMembers(request with { Status = default, Release = true, Unseen = true }, out _);
            List<string> names = NodeFlag.Select(matching, nodes)
                .FindAll(static member => member.IsExpected)
                .ConvertAll(static member => member.Name.ToString());
            string remedy = nodes.Count > 0 && !_alive.IsSet ? "change -node" : "lower -alive";
            MissingHints.Write(context, client, names, remedy);
        }
        catch (RpcClientException)
        {
            // The timeout is the error, whatever has become of the agent since.
        }
    }

    /// <returns>Null if the node is ready.</returns>
    private static string? NotReadyReasonOf(RpcClient client)
    {
        try
        {
            client.Call(RpcCommands.Ready);
            return null;
        }
        catch (RpcClientException exception) when (exception.Kind == RpcErrorKind.NotReady)
        {
            return exception.Message;
        }
        catch (RpcClientException exception)
            when (exception.Message is RpcNames.UnsupportedCommand or RpcNames.AuthenticationRequired)
        {
            throw new CommandException(
                "Error: the agent does not support -ready, because it is HashiCorp Serf or an older "
                + "Serf.Native. Use -alive=2 instead");
        }
    }
}

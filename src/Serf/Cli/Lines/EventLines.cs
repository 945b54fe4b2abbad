using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Events;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Jobs.Cli;
using Serf.Primitives;

namespace Serf.Cli.Lines;

/// <summary><c>serf event -stdin</c>.</summary>
internal static class EventLines
{
    /// <returns>The exit code.</returns>
    public static int Send(EventCall call)
    {
        (CliContext context, EventFlags options, RpcClient client) = (call.Context, call.Options, call.Client());
        NameCheck check = new(context, client, ByteString.FromText(options.Name));
        JobWaiter? waiter = null;
        if (options.Wait.IsSet)
        {
            TimeSpan? timeout = options.Wait.Value.Length > 0 ? options.Timeout : null;
            waiter = new(client, call.Connect, new(context, options.IsJson), timeout);
            call.AwaitJoin();
            check.RequireQueue();
        }

        List<RpcMember> members = client.MembersOfCluster();
        if (waiter is null)
        {
            check.WarnIfUnhandled(members);
        }

        EventRequest template = call.Request() with { Coalesce = false, IsChecked = true, IsPaced = true };
        options.Sign.WarnOfRefusals(context, client, template);
        LineReader reader = new(context, options.EndsWithNul.Value);
        LineSender sender = new(context, client, reader, template, options.Sign)
        {
            Pacer = new(context, client, members),
            Waiter = waiter,
            Delay = options.StartsAfter > TimeSpan.Zero ? new() : null,
        };
        using Interrupt interrupt = new(sender.Interrupt, onAnySignal: true);
        return sender.Run().Print(context, options.Name, options.IsJson);
    }
}

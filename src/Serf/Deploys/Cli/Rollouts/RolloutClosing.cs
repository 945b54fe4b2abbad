using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Deploys.Rollouts;
using Serf.Primitives;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>Tells the history how a rollout has ended. The exit code does not depend on that.</summary>
internal sealed class RolloutClosing(RolloutOptions options, RolloutPlanner planner, SignFlag sign)
{
    // After a signal, the user does not wait longer for a new connection.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(3);

    /// <param name="state">See <see cref="RolloutVerdict.State"/>.</param>
    /// <param name="reason">Empty if the results of the nodes show it.</param>
    /// <param name="connect">Used if a signal has ended the client's connection.</param>
    public void Send(string state, string reason, RpcClient client, Func<RpcClient>? connect)
    {
        EventRequest request = new(ClosingEvent.EventName, Describe(state, reason).ToBytes(), Coalesce: false)
        {
            Target = ClosingEvent.Target,
        };
        if (!client.IsInterrupted)
        {
            Try(() => client.Publish(sign.Sign(request)));
        }
        else if (connect is not null)
        {
            Thread thread = new(() => Try(() =>
            {
                using RpcClient fresh = connect();
                _ = fresh.Publish(sign.Sign(request));
            }));
            thread.IsBackground = true;
            thread.Start();
            _ = thread.Join(_patience);
        }
    }

    private static void Try(Action send)
    {
        try
        {
            send();
        }
        catch (Exception exception)
            when (exception is RpcClientException or CommandException or ObjectDisposedException)
        {
            // The history then says that the rollout has no verdict, which is true.
        }
    }

    private ClosingEvent Describe(string state, string reason)
    {
        EventOutcome outcome = planner.Outcome;

        // A node that has failed tells more than one that is down.
        List<string> failed =
        [
            .. outcome.Nodes(static one => one == NodeOutcome.Failed),
            .. outcome.Nodes(static one => one is NodeOutcome.Unfinished or NodeOutcome.Down or NodeOutcome.Unknown),
        ];
        byte[] output = planner.BeforeOutput;
        if (failed is [{ } node, ..])
        {
            EventReport report = outcome.Reports[node];
            HandlerResult? run = report.LastResults.Find(static result => !result.IsSuccess);
            output = run?.Output ?? [];
            string? first = run is null ? ResultPrinter.Lines(node, report).LastOrDefault() : $"{node}: {run.Failure}";
            reason = string.Join("; ", new[] { reason, first }.Where(static text => !string.IsNullOrEmpty(text)));
        }
        else if (reason.Length == 0 && outcome.Verdict == OutcomeVerdict.NoHandler)
        {
            reason = "no node has a handler";
        }

        RolloutVerdict verdict = new(
            state, outcome.SucceededCount, outcome.CountedCount, planner.UnbegunCount,
            failed.ConvertAll(ByteString.FromText), output)
        {
            FailureCount = outcome.Count(NodeOutcome.Failed),
        };
        return new(planner.Id, options.Name, options.IsCommand, options.Payload ?? [], reason, verdict)
        {
            Label = options.Target.Details?.Label ?? "",
        };
    }
}

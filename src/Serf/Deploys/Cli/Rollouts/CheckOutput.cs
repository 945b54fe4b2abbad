using System;
using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Results;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Deploys.Records;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>Prints the output of failed checks. A node's record has only its end, and the stored result more.</summary>
internal sealed class CheckOutput(CliContext context, RpcClient client)
{
    // One request brings the results of a whole batch.
    private readonly Dictionary<(EventId Batch, string Node), byte[]> _stored = [];

    /// <param name="batch">The event of the check; null for none.</param>
    /// <param name="output">As the rollout knows it.</param>
    /// <param name="canAsk">The client has a connection.</param>
    public void Print(string node, EventId? batch, byte[] output, bool canAsk)
    {
        if (output.Length >= RunRecord.OutputSizeMax && batch is { } id)
        {
            if (canAsk && !_stored.ContainsKey((id, node)))
            {
                Read(id);
            }

            if (_stored.TryGetValue((id, node), out byte[]? stored))
            {
                output = stored;
            }
            else
            {
                PrintLine(node, $"[only the end; for what is stored: serf history -id={id}]");
            }
        }

        if (output.Length >= Limits.RunOutputSizeMax)
        {
            PrintLine(node, $"[only the last {Limits.RunOutputSizeMax} bytes are stored]");
        }

        foreach (string line in OutputText.Plain(output).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            PrintLine(node, line);
        }
    }

    private void PrintLine(string node, string line) =>
        context.Error.Write($"{VisibleText.Of(node)} | {VisibleText.Of(line, hasLines: true)}\n");

    private void Read(EventId batch)
    {
        try
        {
            client.ReadReports(new() { Id = batch.ToString(), OutputSize = Limits.RunOutputSizeMax }, (node, report) =>
            {
                if (report.Results is [.., HandlerResult { IsVerdict: true, IsOver: true, IsShortened: false } check])
                {
                    _stored[(batch, node)] = check.Output;
                }
            });
        }
        catch (RpcClientException)
        {
            // The next step of the rollout finds the connection ended, and decides what that means.
        }
    }
}

using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Cli.Results;

/// <summary>Names the wrong clock of a node that has not succeeded, or of the sender. No result shows it.</summary>
internal static class ClockHints
{
    public static void Write(CliContext context, RpcClient client, EventOutcome outcome)
    {
        try
        {
            Tags errors = client.Stats().Find(static one => one.Key == RpcNames.ClockErrors).Value ?? Tags.Empty;

            // The sender's clock tells the nodes whether the event is older than their agents.
            string? sender = errors.Count > 0 && outcome.Reports.Values.Any(IsOpen) ? client.OwnName() : null;
            foreach ((ByteString node, ByteString error) in errors.Entries)
            {
                if (node.ToString() == sender
                    || (outcome.Reports.TryGetValue(node.ToString(), out EventReport? report) && IsOpen(report)))
                {
                    Hint.Write(context, VisibleText.Of($"{node}: {error}, which can delay or refuse a run"));
                }
            }
        }
        catch (RpcClientException)
        {
            // The command's own error matters more than the loss of the agent after it.
        }
    }

    private static bool IsOpen(EventReport report) =>
        report.State == RunState.Queued || (report.IsCounted && !report.IsSuccess);
}

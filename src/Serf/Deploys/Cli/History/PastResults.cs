using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Results;

namespace Serf.Deploys.Cli.History;

/// <summary>
/// Takes the results of nodes that can no longer tell them from the verdict of their rollout
/// (<c>docs/protocol/alarms.md#past-results</c>). The dashboard follows the same rules.
/// </summary>
internal static class PastResults
{
    private const string UnknownFailure = "the reason is no longer known";

    /// <summary>The node may have had a result, and cannot tell it.</summary>
    /// <param name="report">Null for a node that has been removed.</param>
    public static bool IsLost(EventReport? report) => report is null or { IsFromNewAgent: true }
        or { State: RunState.Down or RunState.Silent or RunState.Unknown or RunState.JoinedLater };

    /// <param name="nodes">Those that the batches name.</param>
    /// <param name="reports">What the nodes say now.</param>
    /// <returns>The results that are lost, and that the verdict knows.</returns>
    public static Dictionary<string, HandlerResult> Recall(
        HistoryEntry? closing, IEnumerable<string> nodes, IReadOnlyDictionary<string, EventReport> reports)
    {
        Dictionary<string, HandlerResult> results = [];
        if (closing?.Verdict is not { } verdict)
        {
            return results;
        }

        List<string> failed = [.. verdict.FailedNodes.Select(static node => node.ToString())];
        foreach (string node in failed.Take(verdict.FailureCount).Where(IsLostOn))
        {
            results[node] = node == failed[0]
                ? ResultOf(verdict.FirstFailureIn(closing.Detail) ?? UnknownFailure, verdict.Output)
                : ResultOf(UnknownFailure, []);
        }

        // The verdict does not name those that have succeeded. Only their number shows that none was excused.
        List<string> others = [.. nodes.Except(failed).Where(node => IsLostOn(node) || reports[node].IsSuccess)];
        if (others.Count == verdict.SucceededCount)
        {
            others.FindAll(IsLostOn).ForEach(node => results[node] = ResultOf("", []));
        }

        return results;

        bool IsLostOn(string node) => IsLost(reports.GetValueOrDefault(node));
    }

    private static HandlerResult ResultOf(string failure, byte[] output) =>
        new("", 1, failure, default, 0, output, IsOver: true);
}

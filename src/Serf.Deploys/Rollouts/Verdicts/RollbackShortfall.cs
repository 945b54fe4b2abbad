using System.Collections.Generic;
using Serf.Cluster.Results;
using Serf.Deploys.Kept;

namespace Serf.Deploys.Rollouts.Verdicts;

/// <summary>A rollback keeps its version even if it fails. A retry sends nothing then, but must fail too.</summary>
internal static class RollbackShortfall
{
    /// <param name="status">Of a name that is rolled back already.</param>
    /// <returns>Null, or why the rollback is not complete.</returns>
    public static string? Of(KeptStatus status, Expectation goal)
    {
        // A percentage counts only live nodes. If one of those had failed, the retry would have sent it a batch.
        if (goal.IsShare)
        {
            return null;
        }

        List<KeptNode> selected =
            status.Nodes.FindAll(static node => node.State is not (KeptNode.Stranded or KeptNode.NoHandler));
        int count = selected.FindAll(node => HasVersion(node, status.Versions[0].Label)).Count;
        if (count >= goal.Number)
        {
            return null;
        }

        return $"{count} of {selected.Count} nodes have that version, expected {goal.Number}";
    }

    // A server that has gone down after the rollback does not make it fail afterwards.
    private static bool HasVersion(KeptNode node, string label) =>
        node.State == KeptNode.Current || (node.State == KeptNode.Down && ShortLabel.Means(node.Version, label));
}

using System.Collections.Generic;
using Serf.Cluster.Kept;
using Serf.Cluster.Results;

namespace Serf.Rollouts.Verdicts;

/// <summary>A rollback keeps its version even if it fails. A retry sends nothing then, but must fail too.</summary>
internal static class RollbackShortfall
{
    /// <param name="status">Of a name that is rolled back already.</param>
    /// <returns>Null, or why the rollback is not complete.</returns>
    public static string? Of(KeptStatus status, Expectation goal)
    {
        List<KeptNode> counted = status.Nodes.FindAll(node => Counts(node, goal));
        int count = counted.FindAll(node => HasVersion(node, status.Versions[0].Label)).Count;
        int needed = goal.NeededOf(counted.Count);
        if (count >= needed)
        {
            return null;
        }

        return $"{count} of {counted.Count} nodes have that version, expected {needed}";
    }

    private static bool Counts(KeptNode node, Expectation goal)
    {
        if (node.State == KeptNode.Down)
        {
            return !goal.IsOfLiving;
        }

        return node.State is not (KeptNode.Stranded or KeptNode.NoHandler);
    }

    // A server that has gone down after the rollback does not make it fail afterwards.
    private static bool HasVersion(KeptNode node, string label) =>
        node.State == KeptNode.Current || (node.State == KeptNode.Down && ShortLabel.Means(node.Version, label));
}

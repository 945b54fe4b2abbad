using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Pipeline;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Records at a start the signatures that a crash may have lost after their jobs were stored
/// (<c>docs/protocol/signatures.md#guarantees</c>).
/// </summary>
internal static class SignatureRecovery
{
    /// <param name="store">Null for none.</param>
    public static void Run(NodeContext node, JobTable table, StoreWriter? store, ulong storeEnd)
    {
        if (store is null)
        {
            return;
        }

        node.Effects.Gate?.Used.FollowStore(() => store.FirstPosition, storeEnd, node.WallTime);
        Queue<UserEvent> unrecorded = store.Unrecorded;
        while (unrecorded.TryDequeue(out UserEvent? stored))
        {
            if (MayRunElsewhere(table, stored))
            {
                node.Effects.Gate?.Recover(stored, node.WallTime);
            }
        }

        unrecorded.TrimExcess();
    }

    // Any other signature is still unused, so its sender may send it again once the key is listed.
    private static bool MayRunElsewhere(JobTable table, UserEvent stored)
    {
        if (table.Find(stored.Id) is { State: { Phase: JobPhase.Failed } state })
        {
            return state.Reason.ToString() != FailureText.Refusal(Signers.NotListed);
        }

        // An event that is no job runs once on each node, and has not run here without a record.
        return stored.Origin.Class is EventClass.Job or EventClass.Waiting
            || table.Find(stored.Name) is { IsDeclared: true };
    }
}

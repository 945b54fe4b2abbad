using System.Collections.Generic;
using Serf.Cluster;

namespace Serf.Deploys.Turns;

/// <summary>
/// Decides who waits for whom (<c>docs/protocol/turns.md#rules</c>). Whoever wants a turn first makes its claim active,
/// and then reads the others. So of two that do this at once, at least one sees the other. If anybody is ahead, it goes
/// back to waiting. That is the one-bit algorithm of Burns and of Lamport, and needs no agreement.
/// </summary>
/// <remarks>All lists have only the claims of others, and only those that cover one of the owner's servers.</remarks>
internal static class TurnRules
{
    /// <returns>The rollouts for which a deploy waits before its start.</returns>
    public static List<TurnClaim> AheadOfDeploy(TurnClaim own, List<TurnClaim> others)
    {
        bool takesOver = others.Exists(other => IsDisplacedBy(own, other) && other.Stage == TurnStage.Active);
        return others.FindAll(other =>
        {
            if (!IsRival(own, other))
            {
                return false;
            }

            if (other.Stage == TurnStage.Active)
            {
                return true;
            }

            // It inherits the turn of the deploy that it displaces.
            return !takesOver && EventId.Compare(other.Order, own.Order) < 0;
        });
    }

    /// <returns>The rollouts for which a deploy waits between batches: rollbacks, and those that a cut hid.</returns>
    public static List<TurnClaim> AheadOfBatch(TurnClaim own, List<TurnClaim> others) => others.FindAll(other =>
        IsRival(own, other) && other.Stage == TurnStage.Active && EventId.Compare(other.Order, own.Order) < 0);

    /// <summary>A newer rollout of a kept name takes over from an older one.</summary>
    public static bool IsDisplacedBy(TurnClaim newer, TurnClaim older) =>
        !newer.IsOfServer && !older.IsOfServer && newer.HasNameOf(older) && newer.Serial > older.Serial;

    /// <summary>Whether a client must mind a server that is busy with something else.</summary>
    /// <param name="waits">The client waits for other names.</param>
    public static bool TakesPlace(TurnClaim own, TurnClaim other, bool waits)
    {
        if (!other.IsOfServer || other.Stage == TurnStage.Waiting)
        {
            return false;
        }

        // A rollback waits only before it takes the last server that serves.
        if (own.IsRollback)
        {
            return other.Stage == TurnStage.Installing && !other.HasNameOf(own);
        }

        // The client counts its own batches by their results.
        if (other.HasNameOf(own))
        {
            return other.Serial != own.Serial;
        }

        return waits && other.Kind == TurnKind.Deploy;
    }

    /// <param name="batchSize">That of the version.</param>
    /// <param name="isOverdue">It has waited so long that rollouts no longer hold it back.</param>
    /// <returns>The claims for which a server waits before it gives up its tag to catch up.</returns>
    public static List<TurnClaim> AheadOfCatchUp(string node, List<TurnClaim> others, int batchSize, bool isOverdue)
    {
        // A client may send its next batch at any moment.
        List<TurnClaim> clients = others.FindAll(static one => one is { IsOfServer: false, Stage: TurnStage.Active });
        if (clients.Count > 0 && !isOverdue)
        {
            return clients;
        }

        // The check of one name may need the next, and those that wait do so for this very server.
        bool isOutOfService = others.Exists(one => one.Node == node && one.Stage == TurnStage.Installing);
        HashSet<string> counted = [node];
        List<TurnClaim> ahead = others.FindAll(one => one.IsOfServer && IsAhead(one) && counted.Add(one.Node));
        return ahead.Count < batchSize ? [] : ahead;

        bool IsAhead(TurnClaim other) =>
            other.Stage != TurnStage.Waiting || (!isOutOfService && string.CompareOrdinal(other.Node, node) < 0);
    }

    /// <summary>
    /// A server cannot go while a whole batch is ahead of it, whatever the rest does. So it watches only the batch that
    /// will end last, and the cost of its wait does not grow with the cluster.
    /// </summary>
    /// <param name="ahead">The result of <see cref="AheadOfCatchUp"/>, with those that wait at its end.</param>
    /// <returns>The claims whose nodes it asks while it waits; null if it must ask all.</returns>
    public static List<TurnClaim>? WatchedByCatchUp(List<TurnClaim> ahead, List<TurnClaim> others, int batchSize)
    {
        // A server cannot answer during its restart, so its claim must be seen before.
        if (others.Exists(static one => one.ReturnTime != default))
        {
            return null;
        }

        // A client may restart any server, and end meanwhile.
        if (ahead.Exists(static one => !one.IsOfServer))
        {
            return null;
        }

        return ahead[^batchSize..];
    }

    private static bool IsRival(TurnClaim own, TurnClaim other)
    {
        // Servers only take places in the batches.
        if (other.IsOfServer)
        {
            return false;
        }

        // The handler of a kept event may be what has started the deploy.
        if (other.Kind == TurnKind.KeptEvent)
        {
            return false;
        }

        return !other.HasNameOf(own);
    }
}

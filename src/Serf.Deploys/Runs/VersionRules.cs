using System;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;

namespace Serf.Deploys.Runs;

/// <summary>What a node does with a version, and why.</summary>
internal enum VersionDecision : byte
{
    Run,

    /// <summary>It runs again after a failure.</summary>
    Retry,

    /// <summary>The command has succeeded, and only the wait after it has failed. It tries the check first.</summary>
    Recheck,

    /// <summary>The node has this content. That counts as a success.</summary>
    SkipUnchanged,

    /// <summary>A later rollout has reached the node, or is kept.</summary>
    SkipReplaced,

    /// <summary>The node has had its run for this rollout, whatever the result.</summary>
    SkipRunBefore,

    SkipNotSelected,

    RefuseSigner,

    /// <summary>An earlier release of Serf has erased what the handler had, which may have been later.</summary>
    RefuseErased,
}

/// <summary>A version that has reached a node, with what the node knows about it.</summary>
/// <param name="Event">A batch, the kept record, the catch-up for that record, or a plain event of the name.</param>
internal readonly record struct VersionOffer(UserEvent Event)
{
    /// <summary>For a record: the node matches its filters, and has a handler if it needs one.</summary>
    public bool IsSelected { get; init; } = true;

    /// <summary>For a record: verifies its signature. Other events are verified when they arrive.</summary>
    public Predicate<UserEvent> HasListedSigner { get; init; } = static _ => true;

    /// <summary>The handler has failed for this very event, and has retries.</summary>
    public bool IsFurtherAttempt { get; init; }

    /// <summary>A person has asked for this event again, with <c>-retry</c>.</summary>
    public bool IsRepeat { get; init; }

    /// <summary>For a deploy: this agent has already run a later event of the name.</summary>
    public bool IsOvertaken { get; init; }

    /// <summary>The batch expects a restart that the handler's last run has not brought.</summary>
    public bool LacksReturn { get; init; }

    /// <inheritdoc cref="VersionDecision.RefuseErased"/>
    public bool IsErased { get; init; }

    /// <summary>The Lamport time of the rollout whose batch the node has run last; 0 for none.</summary>
    public ulong LastBatchTime { get; init; }
}

/// <summary>
/// Decides whether a node runs a version of a deploy or a kept event (<c>docs/protocol/kept.md#runs</c>).
/// <para>
/// Each rollout of a name has a higher <i>serial</i> than those before. Its client sends <i>batches</i> to the live
/// nodes. If they succeed, it sends the <i>record</i>, which makes that version the kept one in every node's table.
/// </para>
/// <para>
/// A node that joins late gets no batch. It fetches the table, and asks here about each kept record. If that is to run,
/// the node fetches its files, and sends it to itself as a <i>catch-up</i>. It asks again about that event just before
/// the start, because a later rollout may have come meanwhile. Versions before the kept one are never offered.
/// A node is <i>behind</i> until it has had its run for the kept serial. A failed run leaves it behind, so it asks
/// again after a growing delay. A node that is in service also waits for its turn; see <see cref="Turns.TurnRules"/>.
/// </para>
/// </summary>
internal static class VersionRules
{
    /// <param name="have">Its state is none, and its serial 0, on a new node and after a deletion of the name.</param>
    /// <param name="name">What the node's table has. <see cref="KeptName.Latest"/> is the kept serial.</param>
    public static VersionDecision Decide(NodeVersion have, KeptName name, in VersionOffer offer)
    {
        Invariant.Holds(offer.Event.Name == name.Name);
        if (offer.Event.Keep is not { Serial: ulong serial })
        {
            return OfPlainEvent(name, offer);
        }

        // A repair or a rollback has failed with the very version that is kept. To try that again undoes nothing.
        bool retriesKept = offer.Event.Role is EventRole.TableStep or EventRole.DeployCatchUp
            && have.FailedContent == ContentHash.OfVersion(offer.Event);
        if (retriesKept)
        {
            have = have with { Serial = serial };
        }

        // A node never goes back by itself. A rollback is a new rollout, with a higher serial.
        if (serial < have.Serial || serial < name.Latest)
        {
            return VersionDecision.SkipReplaced;
        }

        // The retries of a bad version must not hold up a rollout that has begun since, such as its rollback.
        if (offer.IsFurtherAttempt && serial < name.Newest)
        {
            return VersionDecision.SkipReplaced;
        }

        VersionDecision? obstacle = offer.Event.Role switch
        {
            // Of the table's steps, only the kept record is offered.
            EventRole.TableStep => AgainstRecord(have, serial, offer),
            EventRole.DeployCatchUp => AgainstDeployCatchUp(have, serial, name, offer),
            EventRole.KeptCatchUp => AgainstHandlerCatchUp(have, serial, offer),
            _ => AgainstBatch(have, serial, name, offer),
        };
        if (obstacle is { } decision)
        {
            return decision;
        }

        if (retriesKept && NeedsOnlyCheck(have, offer.Event.Details!.Health))
        {
            return VersionDecision.Recheck;
        }

        return have.AwaitsRetry && have.Serial == serial ? VersionDecision.Retry : VersionDecision.Run;
    }

    private static bool NeedsOnlyCheck(NodeVersion have, HealthWait? health)
    {
        // The check may have failed during an outage elsewhere.
        if (have.HasFailedCheck && health is { Check.Length: > 0 })
        {
            return true;
        }

        // The command would restart the node again, and a slow node would be late again.
        return health is { AwaitsReturn: true } && have.LateReturn == health.Return;
    }

    private static VersionDecision? AgainstRecord(NodeVersion have, ulong serial, in VersionOffer offer)
    {
        if (!offer.IsSelected)
        {
            return VersionDecision.SkipNotSelected;
        }

        // A node whose run has failed is still behind, unless its handler must not be repeated.
        if (!have.IsBehind(serial))
        {
            return VersionDecision.SkipRunBefore;
        }

        // The node was away during a deploy and its rollback. For a kept event, each handler finds that out below.
        if (offer.Event.IsDeploy && have.Has(offer.Event))
        {
            return VersionDecision.SkipUnchanged;
        }

        // The signature of a record never expires, but its key may have been removed.
        if (!offer.HasListedSigner(offer.Event))
        {
            return VersionDecision.RefuseSigner;
        }

        return null;
    }

    private static VersionDecision? AgainstDeployCatchUp(
        NodeVersion have, ulong serial, KeptName name, in VersionOffer offer)
    {
        // Only the record that is kept now may start a command. Any other request is left over from before.
        if (serial != name.Latest || name.IsDeleted)
        {
            return VersionDecision.SkipRunBefore;
        }

        // A later batch has run first. If that has failed, the node asks again after its pause.
        if (offer.IsOvertaken)
        {
            return VersionDecision.SkipRunBefore;
        }

        // A batch, or another catch-up, has come during the fetch.
        if (!have.IsBehind(serial))
        {
            return VersionDecision.SkipRunBefore;
        }

        // An earlier rollout of the same version has passed its check since the node asked.
        if (have.Has(offer.Event))
        {
            return VersionDecision.SkipUnchanged;
        }

        return null;
    }

    private static VersionDecision? AgainstHandlerCatchUp(NodeVersion have, ulong serial, in VersionOffer offer)
    {
        if (offer.IsErased)
        {
            return VersionDecision.RefuseErased;
        }

        // All handlers of the name get the catch-up, also if only one of them is behind.
        if (IsUnchanged(have, offer))
        {
            return VersionDecision.SkipUnchanged;
        }

        // The handler's options, or a person, ask for another run.
        if (offer.IsFurtherAttempt || offer.IsRepeat)
        {
            return null;
        }

        // The handler has succeeded, but its batch has failed for want of a restart.
        if (offer.LacksReturn)
        {
            return null;
        }

        // Any member can send a copy of the catch-up, which must not repeat a run whose result stands.
        if (have.IsAt(serial) && have.HasResult)
        {
            return VersionDecision.SkipRunBefore;
        }

        return null;
    }

    private static VersionDecision? AgainstBatch(NodeVersion have, ulong serial, KeptName name, in VersionOffer offer)
    {
        // The transfer before the batches starts no program.
        if (offer.Event.Files is { IsFetchOnly: true })
        {
            return null;
        }

        // Two clients that begin together may choose the same serial. The first to finish wins.
        if (serial == name.Latest && name.KeptContent is { } kept && kept != ContentHash.OfVersion(offer.Event))
        {
            return VersionDecision.SkipReplaced;
        }

        if (offer.Event.Details is { IsForced: true })
        {
            return null;
        }

        // This is how the same command resumes a rollout.
        return IsUnchanged(have, offer) ? VersionDecision.SkipUnchanged : null;
    }

    // It has no serial, so Lamport times order it among the rollouts.
    private static VersionDecision OfPlainEvent(KeptName name, in VersionOffer offer)
    {
        // It was sent before the kept version.
        if (offer.Event.LamportTime < name.Cutoff)
        {
            return VersionDecision.SkipReplaced;
        }

        // It was sent before a rollout that has run here, and has no record yet.
        if (offer.Event.LamportTime < offer.LastBatchTime)
        {
            return VersionDecision.SkipReplaced;
        }

        return VersionDecision.Run;
    }

    // To skip a handler that owes a restart would report one that has never happened.
    private static bool IsUnchanged(NodeVersion have, in VersionOffer offer) =>
        have.Has(offer.Event) && !offer.LacksReturn;
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Deploys.Kept;

namespace Serf.Deploys.Rollouts.Verdicts;

/// <summary>How the rollout of a version has ended.</summary>
internal enum RolloutEnd : byte
{
    Kept,

    /// <summary>A rollback is kept, although too few nodes have passed it.</summary>
    KeptWithoutSick,

    /// <summary>The record may have left the client, and is not confirmed.</summary>
    MayBeKept,

    TrialPassed,

    Repaired,

    Failed,

    /// <summary>A signal, the loss of the agent or a refusal has cut it short.</summary>
    Stopped,
}

/// <summary>All that the client knows at the end of a kept rollout. <see cref="KeptVerdict"/> words it.</summary>
/// <param name="Earlier">The status before the rollout; null for a new name.</param>
/// <param name="After">The status at its end; null if the agent has not told it.</param>
internal sealed record RolloutFacts(RolloutEnd End, UserEvent Version, KeptStatus? Earlier, KeptStatus? After)
{
    public List<string> Succeeded { get; init; } = [];

    public List<ServerFailure> Failures { get; init; } = [];

    public int UnbegunCount { get; init; }

    /// <inheritdoc cref="RolloutPlanner.SoundCount"/>
    public int SoundCount { get; init; }

    /// <inheritdoc cref="KeptPlanner.Down"/>
    public List<string> Down { get; init; } = [];

    /// <summary>Null unless the planner has stopped early.</summary>
    public StopReason? Stop { get; init; }

    /// <inheritdoc cref="RolloutStop.HasWayPast"/>
    public bool HasWayPast { get; init; }

    /// <inheritdoc cref="OutageCheck.Answer"/>
    public CheckAnswer? Answer { get; init; }

    /// <summary>
    /// The servers that are in service although their last check has failed. They cannot be asked, so that is their
    /// answer. Empty unless the question was put, and no other server could tell.
    /// </summary>
    public List<string> FailedInService { get; init; } = [];

    /// <summary>Such servers, whether the question was put or not.</summary>
    public List<string> WithFailedCheck { get; init; } = [];

    /// <inheritdoc cref="RolloutPlanner.FailedBefore"/>
    public List<string> FailedBefore { get; init; } = [];

    /// <summary>Why it has failed; null if the results of the nodes say enough.</summary>
    public string? Explanation { get; init; }

    /// <inheritdoc cref="RolloutPlanner.Before"/>
    public BeforeStep? Migration { get; init; }

    /// <summary>Why the planner or the agent has refused it; empty if neither has.</summary>
    public string Refusal { get; init; } = "";

    /// <summary>The duration, in words.</summary>
    public string Elapsed { get; init; } = "";

    /// <summary>The latest one; null for a new name.</summary>
    public KeptStatus? Status => After ?? Earlier;

    public string Label => KeptEntry.LabelOf(Version);

    public ulong Content => ContentHash.OfVersion(Version);

    public bool IsRollback => Version.Details is { IsRollback: true };

    /// <summary>It deploys the version that was kept already, so a rollback would lead to the same one.</summary>
    public bool IsRepeat => !IsRollback && Earlier?.Versions is [{ } kept, ..] && kept.Content == Content;

    public bool IsSuperseded => Stop == StopReason.Conflict || After?.Serial > Version.Keep!.Serial
        || (After?.Versions is [{ } kept, ..] && kept.Serial == Version.Keep!.Serial && kept.Content != Content);

    public bool IsKeyUnlisted => Failures.Select(static one => HeldNode.FailureOf(one.Report)).Append(Refusal)
        .Any(static error => error.Contains(FailureText.UnlistedKey, StringComparison.Ordinal));

    public bool MayHaveChanged => Succeeded.Count > 0 || Failures.Exists(static one => !one.IsUntouched);

    /// <inheritdoc cref="VersionChoice.InheritsChanges"/>
    public bool InheritsChanges => Status is { } status && VersionChoice.InheritsChanges(Earlier, status);

    /// <summary>Some node has passed with this version, now or in an earlier try.</summary>
    public bool WorksSomewhere
    {
        get
        {
            RememberedVersion? known = After?.History.Find(one => one.Content == Content);
            return Succeeded.Count > 0
                || (known is not null && After!.NodesOf(known).Exists(node => FailureOn(node.Name) is null));
        }
    }

    /// <summary>A repeat of the kept version has failed on a server that has only run its check.</summary>
    public bool NeedsForce => IsRepeat && GoneDown.Count == 0 && Failures.Exists(static one => one.WasSkipped);

    public List<ServerFailure> GoneDown =>
        End == RolloutEnd.Failed ? Failures.FindAll(static one => one.HasGoneDown) : [];

    /// <summary>A server in service has failed its check too.</summary>
    public bool IsOutage => Answer is { HasPassed: false };

    public bool HasSignOfOutage => IsOutage || FailedInService.Count > 0;

    /// <summary>A rollback fails where another version has failed, and also on a serving server, or on all.</summary>
    public bool LooksLikeOutage => IsRollback && End == RolloutEnd.Failed && Succeeded.Count == 0
        && Failures.Exists(static one => one is { WasSick: true, IsUntouched: false })
        && (Failures.Exists(static one => one.HasServed) || (SoundCount == 0 && Failures.Count > 1));

    /// <summary>Some server has a version and has not failed since, or could still pass this one.</summary>
    public bool HasSoundServer => SoundCount > WithFailedCheck.Count || Status?.Nodes.Exists(IsSound) == true;

    /// <param name="end">Holds unless a record was sent.</param>
    /// <param name="batches">Null if it has not come to them.</param>
    public static RolloutFacts Of(RolloutEnd end, KeptPlanner kept, RolloutPlanner? batches)
    {
        List<ServerFailure> failures = batches is null ? [] : ServerFailure.AllOf(batches);
        if (kept.HasKept)
        {
            end = kept.HasSucceeded ? RolloutEnd.Kept : RolloutEnd.KeptWithoutSick;
        }
        else if (kept.HasKeptEarly && end == RolloutEnd.Stopped && failures.Count > 0)
        {
            end = RolloutEnd.KeptWithoutSick;
        }
        else if (kept.MayHaveKept)
        {
            end = RolloutEnd.MayBeKept;
        }

        RolloutFacts facts = new(end, kept.Version, kept.Status, kept.After);
        return batches is null ? facts : facts with
        {
            Succeeded = batches.Succeeded,
            Failures = failures,
            UnbegunCount = batches.UnbegunCount,
            SoundCount = batches.SoundCount,
            Down = kept.Down,
            Stop = batches.Stop?.Reason,
            HasWayPast = batches.Stop is { HasWayPast: true },
            Answer = batches.OutageCheck.Answer,
            FailedInService = batches.OutageCheck is { IsAsked: true, Answer: null } ? batches.FailedInService : [],
            WithFailedCheck = batches.FailedInService,
            FailedBefore = batches.FailedBefore,
            Explanation = batches.Stop?.Explanation,
            Migration = batches.Before,
        };
    }

    public bool HasReached(string node) => Succeeded.Contains(node) || FailureOn(node) is not null;

    /// <returns>Null for none.</returns>
    public ServerFailure? FailureOn(string node) => Failures.Find(one => one.Node == node);

    private bool IsSound(KeptNode node) => node.State is KeptNode.Current or KeptNode.Differs
        && !WithFailedCheck.Contains(node.Name) && FailureOn(node.Name) is not { IsUntouched: false };
}

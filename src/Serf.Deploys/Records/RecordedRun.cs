using System;
using Serf.Cluster;

namespace Serf.Deploys.Records;

/// <summary>
/// A <see cref="RunRecord"/> as its own node holds it. Every run of a handler changes one, so it is a value, and its
/// mark is made only on demand.
/// </summary>
internal struct RecordedRun
{
    /// <summary>Null if an earlier agent has recorded the run, and no check needs the event.</summary>
    public UserEvent? Event { get; init; }

    /// <summary>The batch that an earlier agent has recorded; null for none. It only describes the run.</summary>
    public UserEvent? EarlierBatch { get; init; }

    public bool IsOfEarlierAgent { get; init; }

    /// <inheritdoc cref="RunRecord.RestartCount"/>
    public int RestartCount { get; init; }

    /// <summary>For a plain event: the <see cref="LastKeptBatchTime"/> of the run before. It is not stored.</summary>
    public ulong KeptBatchTimeBefore { get; init; }

    /// <summary>Null until <see cref="Mark"/> is read.</summary>
    public RunMark? KnownMark { get; set; }

    public RecordState State { get; set; }

    /// <summary>Null for none.</summary>
    public string? Failure { get; set; }

    /// <summary>Null for none.</summary>
    public byte[]? Output { get; set; }

    public bool HasReturned { get; set; }

    /// <inheritdoc cref="RunRecord.HasMissedReturn"/>
    public bool HasMissedReturn { get; set; }

    /// <inheritdoc cref="RunRecord.HasReturnedLate"/>
    public bool HasReturnedLate { get; set; }

    public bool IsCutOff { get; set; }

    public RunKind Kind { get; set; }

    /// <summary>A program was started, so the node has this version only if the run succeeds.</summary>
    public readonly bool HasStarted => Kind is RunKind.Program or RunKind.CheckAfterFailure;

    /// <inheritdoc cref="RunRecord.HasFailedCheck"/>
    public bool HasFailedCheck { get; set; }

    /// <summary>One of the handlers has ended.</summary>
    public bool HasEnded { get; set; }

    /// <summary>The end of the wait for the return and the check, by the machine's monotonic clock.</summary>
    public long Deadline { get; set; }

    /// <summary>When the run of a kept version began, by that clock; 0 if an earlier agent has seen that.</summary>
    public long BegunAt { get; init; }

    /// <summary>When the run and its check ended, by that clock; null if an earlier agent has seen that.</summary>
    public long? EndedAt { get; set; }

    /// <summary>Null unless <see cref="IsOfBatch"/>.</summary>
    public readonly UserEvent? Batch => IsOfBatch ? Event ?? EarlierBatch : null;

    /// <summary>The Lamport time of the kept rollout whose batch has run last; 0 for none.</summary>
    public readonly ulong LastKeptBatchTime =>
        Batch is { Keep: not null } batch ? batch.Rollout.Time : KeptBatchTimeBefore;

    public readonly bool Exists => Event is not null || KnownMark is not null;

    /// <summary>A catch-up counts as a batch if it is of a deploy, or follows a missed restart.</summary>
    public readonly bool IsOfBatch => (Event ?? EarlierBatch) is { IsDeploy: true } or { OwesReturn: true }
        || (Event?.Rollout ?? KnownMark?.Rollout ?? default) != default;

    public readonly bool IsOfDeploy => (Event ?? EarlierBatch)?.IsDeploy == true;

    /// <summary>Its program runs, or has yet to bring the restart or the reboot that is expected.</summary>
    public readonly bool HoldsNode => this is { State: RecordState.Running, HasStarted: true }
        or { State: RecordState.Unchecked, HasStarted: true, HasReturned: false, Event.Health.AwaitsReturn: true };

    public RunMark Mark => KnownMark ??= RunMark.Of(Event!);

    public readonly bool IsOf(UserEvent userEvent)
    {
        if (Event is null)
        {
            return KnownMark?.Event == userEvent.Id;
        }

        return Event == userEvent || (Event.LamportTime == userEvent.LamportTime && Event.Id == userEvent.Id);
    }

    /// <summary>The mark has no label. Only a deploy has one, and its record includes its event.</summary>
    public bool IsOfVersion(UserEvent version) => Batch is { } batch
        ? ContentHash.OfVersion(batch) == ContentHash.OfVersion(version)
        : Mark.Content == ContentHash.Of(version.Files, version.Payload);

    /// <summary>The <see cref="RestartCount"/> of a catch-up with this version, if that is the next run.</summary>
    public int RestartCountBefore(UserEvent version)
    {
        if (!Exists || State == RecordState.Ok || Mark.Origin != RunOrigin.CatchUp)
        {
            return 0;
        }

        if (!IsOfVersion(version))
        {
            return 0;
        }

        if (IsOfEarlierAgent)
        {
            return Math.Min(RestartCount + 1, RunRecord.RestartCountMax);
        }

        // The check and the command that follows it are one try.
        return Kind == RunKind.CheckAfterFailure ? RestartCount : 0;
    }

    public RunRecord ToRecord() => new(Mark, State, Failure ?? "")
    {
        Output = Output ?? [],
        HasReturned = HasReturned,
        IsCutOff = IsCutOff,
        IsUnchanged = !HasStarted,
        HasFailedCheck = HasFailedCheck,
        HasMissedReturn = HasMissedReturn,
        HasReturnedLate = HasReturnedLate,
        RestartCount = RestartCount,
    };
}

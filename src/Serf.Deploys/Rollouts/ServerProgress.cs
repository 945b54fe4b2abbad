using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Primitives;

namespace Serf.Deploys.Rollouts;

/// <summary>How far a rollout has come with a server.</summary>
internal enum ServerStage : byte
{
    /// <summary>It takes no part, for now.</summary>
    Outside,

    /// <summary>The user has left it out, or it has no handler.</summary>
    LeftOut,

    /// <summary>An earlier part of the rollout has finished it.</summary>
    FinishedEarlier,

    Waiting,

    /// <summary>It has refused its batch because an older command still runs, and will get another.</summary>
    Blocked,

    /// <summary>Its batch is being sent or followed.</summary>
    InBatch,

    /// <summary>It has the version of a rollback, and counts as a success without a batch.</summary>
    Unchanged,

    /// <summary>It no longer matches. It counts as failed, and does not stop the rollout.</summary>
    Unmatched,

    /// <summary>It has retired or vanished since its batch, and does not count.</summary>
    Gone,

    /// <summary>It gets no further batch. Its result may still be open.</summary>
    Done,
}

/// <summary>The order in which servers get their batches.</summary>
internal enum ServerRank : byte
{
    Installing,
    Unhealthy,
    UnhealthyEntry,
    FailedInService,
    FailedInServiceEntry,
    OnTrial,
    Healthy,
    HealthyEntry,
    FailsOtherName,
    Postponed,
    Down,
}

/// <summary>A batch that a server has been sent.</summary>
/// <param name="Member">The server as it was listed then.</param>
/// <param name="Before">Its service then.</param>
internal sealed record SentBatch(EventId Id, Instant At, RpcMember Member, Service Before)
{
    /// <summary>The event whose run or check had not ended there by the last survey; null for none.</summary>
    public EventId? Behind { get; init; }
}

/// <summary>All that a rollout knows of one server. <see cref="BatchRule"/> decides from these records.</summary>
internal sealed class ServerProgress(string name, EventOutcome outcome)
{
    public string Name => name;

    public ServerStage Stage { get; set; }

    public ServerRank Rank { get; set; }

    /// <summary>As it was last listed, except that a member which goes down keeps its status and its place.</summary>
    public RpcMember Member { get; set; }

    /// <summary>It was down at the start, and has had no batch while alive.</summary>
    public bool WasDown { get; set; }

    /// <summary>It was alive and ephemeral at the start, and the user has not named it.</summary>
    public bool MayVanish { get; set; }

    /// <summary>By the last survey.</summary>
    public bool IsAlive { get; set; }

    /// <summary>Its last run had not succeeded when it last told.</summary>
    public bool IsUnhealthy { get; set; }

    /// <summary>By the last survey; see <see cref="ServiceReview"/>.</summary>
    public Service Service { get; set; }

    /// <summary>The Lamport time of the run through which it was found <see cref="Service.Taken"/>.</summary>
    public ulong TakenAt { get; set; }

    /// <summary>The Lamport time of a run of this version that has succeeded there; 0 for none.</summary>
    public ulong PassedAt { get; set; }

    /// <summary>Since when it is seen to install something else, or to be about to; null if it does not.</summary>
    public Instant? BusySince { get; set; }

    /// <summary>It has given up a tag for that.</summary>
    public bool InstallsOther { get; set; }

    /// <summary>The rollout has waited long enough for an older command there, so it goes last.</summary>
    public bool IsPostponed { get; set; }

    /// <summary>It has not begun a batch that was counted as free, so its next one is not counted like that.</summary>
    public bool GetsSecondBatch { get; set; }

    /// <summary>It has yet to be sent that second batch.</summary>
    public bool IsPutBack => GetsSecondBatch && Batch is null;

    /// <summary>Null if it has had none, or is to get another in its place.</summary>
    public SentBatch? Batch { get; set; }

    /// <summary>Its batch is followed a few seconds at a time, and has neither ended nor timed out there.</summary>
    public bool IsRunning { get; set; }

    /// <summary>The wait for its return and its check; null for none.</summary>
    public HeldNode? Check { get; set; }

    /// <summary>The event of the last such wait that has ended; null for none.</summary>
    public EventId? CheckedIn { get; set; }

    /// <summary>Null for none.</summary>
    public EventReport? Report => outcome.Reports.GetValueOrDefault(name);

    public bool HasSucceeded => Report is not null && outcome.Of(name) == NodeOutcome.Succeeded;

    /// <summary>It counts, and its report is no success, or none so far.</summary>
    public bool IsUnsuccessful => Report is not null && !HasSucceeded && outcome.Of(name) != NodeOutcome.Excused;

    /// <summary>Its verdict is still to come.</summary>
    public bool IsPending => IsRunning || Check is not null;

    public bool IsLeftOut => Stage is ServerStage.LeftOut or ServerStage.FinishedEarlier;

    public bool TakesPart => Stage != ServerStage.Outside && !IsLeftOut;

    /// <summary>It has a place in the order of the batches.</summary>
    public bool HasPlace => Stage is ServerStage.Waiting or ServerStage.Blocked or ServerStage.InBatch;
}

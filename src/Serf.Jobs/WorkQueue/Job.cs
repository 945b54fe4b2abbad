using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// An event in the <see cref="JobTable"/>, and this node's efforts to get it. Each node has every job, so one that
/// merely waits is kept small.
/// </summary>
internal sealed class Job
{
    /// <summary>The bytes that a job counts for, besides its name and payload.</summary>
    public const int JobOverhead = 128;

    /// <summary>What a large job counts for in addition: the memory for its own template, and for its file.</summary>
    public const int LargeJobOverhead = 2048;

    /// <summary>What a sender adds for a job in a long pause: the memory for its state and its time.</summary>
    public const int PauseOverhead = 384;

    public static readonly Comparer<Job> ById =
        Comparer<Job>.Create(static (left, right) => EventId.Compare(left.Id, right.Id));

    public static readonly Comparer<Job> ByExpiry = Comparer<Job>.Create(static (left, right) =>
    {
        int order = left.ExpiresAt.CompareTo(right.ExpiresAt);
        return order != 0 ? order : ById.Compare(left, right);
    });

    // Null, its Details, or only the JobState of a job in a long pause. A full queue may consist of those.
    private object? _extra;

    public Job(UserEvent userEvent, JobQueue queue, JobArrival arrival)
    {
        Packed = queue.Pages.Pack(userEvent, arrival with { DueAt = userEvent.DueAt }, userEvent.ExpiresAt);
        KeepAdmissionOf(userEvent);
    }

    /// <summary>It has left the table. Any thread may read this of a job that was held.</summary>
    public bool HasEnded
    {
        get => Extra is { HasEnded: true };
        set => Extra?.HasEnded = value;
    }

    /// <summary>As other nodes know it.</summary>
    public EventId Id => Packed.Id;

    /// <summary><see cref="EventPages"/> may move it to another page.</summary>
    public PackedEvent Packed { get; set; }

    /// <summary>Each call makes a new object, so a search uses the other properties.</summary>
    /// <remarks>The job must not be in the table while this is set. See <see cref="JobTable.SetEvent"/>.</remarks>
    public UserEvent Event
    {
        get
        {
            UserEvent userEvent = Packed.Unpack();
            userEvent.Admission = Extra?.Admission ?? userEvent.Admission;
            return userEvent;
        }

        set
        {
            Packed = Queue.Pages.Pack(value, Packed.Arrival, ExpiresAt);
            KeepAdmissionOf(value);
        }
    }

    /// <inheritdoc cref="UserEvent.Target"/>
    public EventTarget? Target => Template.Target;

    /// <inheritdoc cref="UserEvent.Files"/>
    public EventFiles? Files => Template.Files;

    /// <summary>Its payload is a file.</summary>
    public bool HasLargePayload => Template.HasLargePayload;

    public bool IsSigned => Template.Signature is not null;

    /// <summary>It was sent with a delay. Until that is over, it is in <see cref="JobQueue.Delayed"/>.</summary>
    public bool HasDelay => Template.IsDelayed;

    /// <inheritdoc cref="UserEvent.DueAt"/>
    public long DueAt => Packed.Arrival.DueAt;

    /// <summary>The same, or the end of its pause if it <see cref="JobState.HasBackoff"/>.</summary>
    public long NextRunAt => State.HasBackoff ? State.RetryAt : DueAt;

    /// <summary>See <see cref="EventOrigin.Lifetime"/>.</summary>
    public TimeSpan Lifetime => TimeSpan.FromSeconds(Packed.Lifetime);

    public JobQueue Queue => Packed.Page.Template.Queue;

    public JobState State
    {
        get => Extra?.State ?? _extra as JobState ?? JobState.New;
        set
        {
            DetailsFor(value.Turn > 0 || _extra is not null)?.State =
                value.AwaitsRetry || value.Phase == JobPhase.Failed ? Queue.Failures.Share(value) : value;
            ShrinkIfPaused();
        }
    }

    /// <inheritdoc cref="UserEvent.ExpiresAt"/>
    public long ExpiresAt => Packed.ExpiresAt;

    /// <summary>See <see cref="JobArrival.AcceptedAt"/>.</summary>
    public long AcceptedAt => Packed.Arrival.AcceptedAt;

    /// <summary>The time from which its age counts, in milliseconds since 1970.</summary>
    public long AgesFrom => HasDelay || State.HasBackoff ? NextRunAt : AcceptedAt;

    /// <summary>See <see cref="JobArrival.CameAt"/>.</summary>
    public Instant CameAt => Packed.Arrival.CameAt;

    /// <summary>See <see cref="JobArrival.AddedAt"/>.</summary>
    public Instant AddedAt => Packed.Arrival.AddedAt;

    /// <summary>Since when its expiry is in doubt. See <see cref="JobDoubt"/>.</summary>
    public Instant LateSince
    {
        get => Extra?.LateSince ?? Instant.Never;
        set => DetailsFor(value != Instant.Never)?.LateSince = value;
    }

    /// <summary>See <see cref="EventOrigin.Sender"/>.</summary>
    public uint Sender => Template.Origin.Sender;

    /// <summary>The bytes that it counts for.</summary>
    public int Size => JobOverhead + Packed.Size + (HasLargePayload ? LargeJobOverhead : 0);

    /// <summary>The handler of this node that has the job.</summary>
    public JobConsumer? Holder
    {
        get => Extra?.Holder;
        set => DetailsFor(value is not null)?.Holder = value;
    }

    /// <summary>
    /// The round in which this node tries to get it. Only an answer in that round can grant it.
    /// </summary>
    public LeaseRound? Round
    {
        get => Extra?.Round;
        set => DetailsFor(value is not null)?.Round = value;
    }

    /// <summary>Its sender does not give it out: it must be claimed from all members.</summary>
    public bool NeedsClaim
    {
        get => Extra?.NeedsClaim ?? _extra is JobState;
        set => DetailsFor(value != NeedsClaim)?.NeedsClaim = value;
    }

    /// <summary>A member that has the job, or knows who has. It is asked first.</summary>
    public QueuePeer? Witness
    {
        get => Extra?.Witness;
        set => DetailsFor(value is not null)?.Witness = value;
    }

    /// <summary>No request is sent for it before this time.</summary>
    public Instant AskAt
    {
        get => Extra?.AskAt ?? AddedAt;
        set => DetailsFor(isNeeded: true)!.AskAt = value;
    }

    /// <summary>It is postponed only because this node waits for a notification from its sender.</summary>
    public bool AwaitsNotification
    {
        get => Extra is { AwaitsNotification: true };
        set => DetailsFor(value)?.AwaitsNotification = value;
    }

    private Details? Extra => _extra as Details;

    private UserEvent Template => Packed.Page.Template.Event;

    /// <summary>Whether the member would run the job, if it is a worker.</summary>
    public bool Selects(ClusterMember member) => Target?.Selects(member.Name, member.Tags) != false;

    /// <inheritdoc cref="SignatureGate.AdmitJob"/>
    public UserEvent Admit(NodeContext node, RetryRequest retry)
    {
        UserEvent own = Event;
        UserEvent admitted = node.Effects.Gate?.AdmitJob(own, retry, node.WallTime) ?? own;
        SetAdmission(own.Admission);
        return admitted;
    }

    public void SetAdmission(Admission? admission) => DetailsFor(admission is not null)?.Admission = admission;

    /// <summary>Forgets this node's efforts to get a job in a long pause. Afterwards it is claimed anew.</summary>
    public void ShrinkIfPaused()
    {
        if (Extra is { State.HasBackoff: true, Holder: null, Round: null, Admission: null, HasEnded: false } details
            && details.LateSince == Instant.Never)
        {
            _extra = details.State;
        }
    }

    private void KeepAdmissionOf(UserEvent userEvent) =>
        SetAdmission(PackedEvent.KeepsAdmissionOf(userEvent) ? null : userEvent.Admission);

    private Details? DetailsFor(bool isNeeded)
    {
        if (isNeeded && _extra is not Details)
        {
            _extra = new Details { AskAt = AddedAt, State = _extra as JobState, NeedsClaim = NeedsClaim };
        }

        return Extra;
    }

    /// <summary>What most waiting jobs lack.</summary>
    private sealed class Details
    {
        private volatile bool _hasEnded;

        public bool HasEnded
        {
            get => _hasEnded;
            set => _hasEnded = value;
        }

        public bool NeedsClaim { get; set; }

        public bool AwaitsNotification { get; set; }

        public Instant AskAt { get; set; }

        public JobState? State { get; set; }

        /// <summary>Replaces that of the packed event.</summary>
        public Admission? Admission { get; set; }

        public Instant LateSince { get; set; } = Instant.Never;

        public JobConsumer? Holder { get; set; }

        public LeaseRound? Round { get; set; }

        public QueuePeer? Witness { get; set; }
    }
}

using System;
using System.Collections.Generic;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// An event in the <see cref="JobTable"/>, and this node's efforts to get it. Each node has every job, so one that
/// merely waits is kept small.
/// </summary>
internal sealed class Job
{
    /// <summary>The bytes that a job counts for, besides its name and payload.</summary>
    public const int JobOverhead = 128;

    public static readonly Comparer<Job> ById =
        Comparer<Job>.Create(static (left, right) => EventId.Compare(left.Id, right.Id));

    public static readonly Comparer<Job> ByExpiry = Comparer<Job>.Create(static (left, right) =>
        left.ExpiresAt != right.ExpiresAt
            ? left.ExpiresAt.CompareTo(right.ExpiresAt)
            : ById.Compare(left, right));

    private PackedEvent _packed;
    private Details? _details;

    public Job(UserEvent userEvent, JobQueue queue, JobArrival arrival)
    {
        _packed = queue.Pages.Add(userEvent, arrival);
        if (userEvent.ExpiresAt < long.MaxValue)
        {
            _details = new Details { ExpiresAt = userEvent.ExpiresAt };
        }

        KeepAdmissionOf(userEvent);
    }

    /// <summary>It has left the table. Any thread may read this of a job that was held.</summary>
    public bool HasEnded
    {
        get => _details is { HasEnded: true };
        set => _details?.HasEnded = value;
    }

    /// <summary>As other nodes know it.</summary>
    public EventId Id => _packed.Id;

    public PackedEvent Packed => _packed;

    /// <summary>Each call makes a new object, so a search uses the other properties.</summary>
    public UserEvent Event
    {
        get
        {
            UserEvent userEvent = _packed.Unpack();
            userEvent.Admission = _details?.Admission ?? userEvent.Admission;
            return userEvent;
        }

        set
        {
            _packed = Queue.Pages.Add(value, _packed.Arrival);
            KeepAdmissionOf(value);
        }
    }

    /// <inheritdoc cref="UserEvent.Target"/>
    public EventTarget? Target => _packed.Page.Template.Target;

    /// <inheritdoc cref="UserEvent.Files"/>
    public EventFiles? Files => _packed.Page.Template.Files;

    public bool IsSigned => _packed.Page.Template.Signature is not null;

    /// <summary>See <see cref="EventOrigin.Lifetime"/>.</summary>
    public TimeSpan Lifetime => TimeSpan.FromSeconds(_packed.Page.Template.Origin.Lifetime);

    public JobQueue Queue => _packed.Page.Queue;

    public JobState State
    {
        get => _details?.State ?? JobState.New;
        set => DetailsFor(value.Turn > 0)?.State = value;
    }

    /// <inheritdoc cref="UserEvent.ExpiresAt"/>
    public long ExpiresAt => _details?.ExpiresAt ?? long.MaxValue;

    /// <summary>See <see cref="JobArrival.AcceptedAt"/>.</summary>
    public long AcceptedAt => _packed.Arrival.AcceptedAt;

    /// <summary>See <see cref="JobArrival.CameAt"/>.</summary>
    public Instant CameAt => _packed.Arrival.CameAt;

    /// <summary>See <see cref="JobArrival.AddedAt"/>.</summary>
    public Instant AddedAt => _packed.Arrival.AddedAt;

    /// <summary>Since when its expiry is in doubt. See <see cref="JobDoubt"/>.</summary>
    public Instant LateSince
    {
        get => _details?.LateSince ?? Instant.Never;
        set => DetailsFor(value != Instant.Never)?.LateSince = value;
    }

    /// <summary>See <see cref="EventOrigin.Sender"/>.</summary>
    public uint Sender => _packed.Page.Template.Origin.Sender;

    /// <summary>The bytes that it counts for.</summary>
    public int Size => JobOverhead + _packed.Size;

    /// <summary>The handler of this node that has the job.</summary>
    public JobConsumer? Holder
    {
        get => _details?.Holder;
        set => DetailsFor(value is not null)?.Holder = value;
    }

    /// <summary>
    /// The round in which this node tries to get it. Only an answer in that round can grant it.
    /// </summary>
    public LeaseRound? Round
    {
        get => _details?.Round;
        set => DetailsFor(value is not null)?.Round = value;
    }

    /// <summary>Its sender does not give it out: it must be claimed from all members.</summary>
    public bool NeedsClaim
    {
        get => _details is { NeedsClaim: true };
        set => DetailsFor(value)?.NeedsClaim = value;
    }

    /// <summary>A member that has the job, or knows who has. It is asked first.</summary>
    public QueuePeer? Witness
    {
        get => _details?.Witness;
        set => DetailsFor(value is not null)?.Witness = value;
    }

    /// <summary>No request is sent for it before this time.</summary>
    public Instant AskAt
    {
        get => _details?.AskAt ?? AddedAt;
        set => DetailsFor(isNeeded: true)!.AskAt = value;
    }

    /// <summary>It is postponed only because this node waits for a notification from its sender.</summary>
    public bool AwaitsNotification
    {
        get => _details is { AwaitsNotification: true };
        set => DetailsFor(value)?.AwaitsNotification = value;
    }

    /// <inheritdoc cref="SignatureGate.AdmitJob"/>
    public UserEvent Admit(NodeContext node, RetryRequest retry)
    {
        UserEvent own = Event;
        UserEvent admitted = node.Effects.Gate?.AdmitJob(own, retry, node.WallTime) ?? own;
        SetAdmission(own.Admission);
        return admitted;
    }

    /// <inheritdoc cref="EventPages.AddAlone"/>
    public void LeavePage() => _packed = Queue.Pages.AddAlone(Event, _packed.Arrival);

    public void SetAdmission(Admission? admission) => DetailsFor(admission is not null)?.Admission = admission;

    private void KeepAdmissionOf(UserEvent userEvent) =>
        SetAdmission(PackedEvent.KeepsAdmissionOf(userEvent) ? null : userEvent.Admission);

    private Details? DetailsFor(bool isNeeded) => isNeeded ? _details ??= new() : _details;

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

        public Instant? AskAt { get; set; }

        public long ExpiresAt { get; init; } = long.MaxValue;

        public JobState? State { get; set; }

        /// <summary>Replaces that of the packed event.</summary>
        public Admission? Admission { get; set; }

        public Instant LateSince { get; set; } = Instant.Never;

        public JobConsumer? Holder { get; set; }

        public LeaseRound? Round { get; set; }

        public QueuePeer? Witness { get; set; }
    }
}

using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>An event in the <see cref="JobTable"/>, and this node's efforts to get it.</summary>
internal sealed class Job(EventId id, UserEvent userEvent, JobQueue queue)
{
    /// <summary>The bytes that a job counts for, besides its name and payload.</summary>
    public const int JobOverhead = 128;

    public static readonly Comparer<Job> ById =
        Comparer<Job>.Create(static (left, right) => EventId.Compare(left.Id, right.Id));

    public static readonly Comparer<Job> ByExpiry = Comparer<Job>.Create(static (left, right) =>
        left.ExpiresAt != right.ExpiresAt
            ? left.ExpiresAt.CompareTo(right.ExpiresAt)
            : ById.Compare(left, right));

    private volatile bool _hasEnded;

    /// <summary>It has left the table. Any thread may read this.</summary>
    public bool HasEnded
    {
        get => _hasEnded;
        set => _hasEnded = value;
    }

    /// <summary>As other nodes know it.</summary>
    public EventId Id { get; set; } = id;

    public UserEvent Event { get; set; } = userEvent;

    public JobQueue Queue { get; } = queue;

    public JobState State { get; set; } = JobState.New;

    /// <inheritdoc cref="UserEvent.ExpiresAt"/>
    public long ExpiresAt { get; } = userEvent.ExpiresAt;

    /// <summary>When a node first accepted the event, in milliseconds since 1970.</summary>
    public long AcceptedAt { get; init; }

    /// <summary>The same moment on this node's monotonic clock.</summary>
    public Instant CameAt { get; init; }

    /// <summary>When it reached this node's table, which after a partition is much later.</summary>
    public Instant AddedAt { get; init; } = Instant.LongAgo;

    /// <summary>Since when its expiry is in doubt. See <see cref="JobDoubt"/>.</summary>
    public Instant LateSince { get; set; } = Instant.Never;

    /// <summary>See <see cref="EventOrigin.Sender"/>.</summary>
    public uint Sender => Event.Origin.Sender;

    /// <summary>The bytes that it counts for.</summary>
    public int Size => JobOverhead + Event.WireName.Length + (Event.Payload?.Length ?? 0);

    /// <summary>The handler of this node that has the job.</summary>
    public JobConsumer? Holder { get; set; }

    /// <summary>
    /// The round in which this node tries to get it. Only an answer in that round can grant it.
    /// </summary>
    public LeaseRound? Round { get; set; }

    /// <summary>Its sender does not give it out: it must be claimed from all members.</summary>
    public bool NeedsClaim { get; set; }

    /// <summary>A member that has the job, or knows who has. It is asked first.</summary>
    public QueuePeer? Witness { get; set; }

    /// <summary>No request is sent for it before this time.</summary>
    public Instant AskAt { get; set; }

    /// <summary>It is postponed only because this node waits for a notification from its sender.</summary>
    public bool AwaitsNotification { get; set; }
}

using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// One request about jobs, to one member or to all. It is repeated until they have answered.
/// </summary>
/// <param name="jobs">As in the request.</param>
/// <param name="target">Null for all members.</param>
internal sealed class LeaseRound(
    JobConsumer consumer, LeaseRequest request, List<Job> jobs, QueuePeer? target, Instant now)
    : PendingRequest(_backoff, request.Token, now)
{
    /// <summary>Later answers are ignored, because they may be stale.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(1);

    private static readonly Backoff _backoff = new(TimeSpan.FromMilliseconds(20), Lifetime);

    public JobConsumer Consumer { get; } = consumer;

    public LeaseRequest Request { get; } = request;

    public List<Job> Jobs { get; } = jobs;

    public QueuePeer? Target { get; } = target;

    /// <summary>The members whose answers are missing.</summary>
    public HashSet<QueuePeer> Awaited { get; } = [];

    public Instant BegunAt { get; } = now;

    public Instant EndAt => BegunAt + Lifetime;

    /// <summary>The jobs that the round still covers.</summary>
    public List<Job> Left => Jobs.FindAll(job => job.Round == this);

    public void Postpone(Instant now) => ScheduleRepeat(now, now, EndAt);
}

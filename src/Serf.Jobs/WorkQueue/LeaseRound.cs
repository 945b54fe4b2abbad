using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// One request about jobs, to one member or to all. It is repeated until they have answered.
/// </summary>
/// <param name="jobs">As in the request.</param>
/// <param name="target">Null for all members.</param>
internal sealed class LeaseRound(
    JobConsumer consumer, LeaseRequest request, List<Job> jobs, QueuePeer? target, Instant now)
{
    /// <summary>The <see cref="Lifetime"/> on a fast network. For distant members it is up to twice as long.</summary>
    public static readonly TimeSpan LifetimeMin = TimeSpan.FromSeconds(1);

    private const double RoundTripCount = 2.5;

    /// <summary>Later answers are ignored, because they may be stale.</summary>
    public TimeSpan Lifetime { get; private set; } = LifetimeMin;

    public ulong Token => Request.Token;

    /// <summary>How often the request was sent.</summary>
    public int SendCount { get; private set; }

    /// <summary>When it is sent next.</summary>
    public Instant SendAt { get; private set; } = now;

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

    public void Await(QueuePeer peer)
    {
        Awaited.Add(peer);
        TimeSpan needed = LifetimeMin * Math.Min(peer.RoundTrip * RoundTripCount / LifetimeMin, 2);
        if (needed > Lifetime)
        {
            Lifetime = needed;
        }
    }

    /// <summary>Counts a transmission, and schedules the next one.</summary>
    public void RecordSent(Instant repeatAt)
    {
        SendCount++;
        SendAt = Instant.Min(repeatAt, EndAt);
    }
}

using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Equal jobs that several senders sent with the same Lamport time share one ID, and all senders but one
/// resend their job (<see cref="Cluster.Events.EventCollisionResolver"/>). By then each sender may have given out the
/// first ID. A resending node therefore holds back its new job while any node has the first ID. If the first ID has
/// succeeded once for each sender, the new job is considered done too.
/// </summary>
/// <param name="finish">Ends a job for all nodes.</param>
internal sealed class JobCollisionResolver(
    NodeContext node, QueuePeers peers, CompletionIndex completions, LeaseGrantor grantor,
    Action<JobCompletion, Instant> finish)
    : NodePart(node)
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(200);

    private readonly List<Collision> _collisions = [];

    /// <summary>No job is held back.</summary>
    public bool IsIdle => _collisions.Count == 0;

    /// <summary>This node sends an event again.</summary>
    /// <param name="collisionCount">Senders whose events come before it.</param>
    public void OnResent(EventId first, EventId again, int collisionCount, Instant now)
    {
        bool mayHaveRun =
            grantor.IsGiven(first) || completions.Contains(first) || completions.CompletionsOf(first).Length > 0;
        if (mayHaveRun && _collisions.Count < Limits.StoredQueueCountMax)
        {
            _collisions.Add(new Collision(first, again, collisionCount) { EndAt = now + LeaseGrantor.LeaseTime });
            grantor.Lease(again, peers.Self, Instant.Never);
            DueAt = Instant.Min(DueAt, now);
        }
        else
        {
            grantor.Withdraw(first, now);
        }
    }

    /// <summary>
    /// A node still has a job. Its run may also count as the run of a job that is held back.
    /// </summary>
    public void OnLeaseRenewed(EventId id, Instant now) =>
        _collisions.Find(collision => collision.First == id)?.EndAt = now + LeaseGrantor.LeaseTime;

    /// <summary>The job is held back: not even this node may take it.</summary>
    public bool Holds(EventId id) => _collisions.Count > 0 && IsSentAgainAs(id);

    // A method of its own, so that other jobs allocate no closure.
    private bool IsSentAgainAs(EventId id) => _collisions.Exists(collision => collision.Again == id);

    public override void Advance(Instant now)
    {
        DueAt = _collisions.Count == 0 ? Instant.Never : now + _interval;
        foreach (Collision collision in _collisions.ToArray())
        {
            Resolve(collision, now);
        }
    }

    public override void Verify() =>
        Invariant.Holds(IsIdle || DueAt != Instant.Never, "a job is held back only for a time");

    private void Resolve(Collision collision, Instant now)
    {
        JobCompletion[] runs =
            Array.FindAll(
                completions.CompletionsOf(collision.First), static completion => completion.Outcome == JobOutcome.Ok);
        bool hasRun = runs.Length > collision.CollisionCount;
        if (!hasRun && now < collision.EndAt)
        {
            return;
        }

        if (!_collisions.Remove(collision))
        {
            return;
        }

        grantor.Withdraw(collision.Again, now);
        if (hasRun)
        {
            finish(runs[collision.CollisionCount] with { Id = collision.Again }, now);
        }
    }

    private sealed record Collision(EventId First, EventId Again, int CollisionCount)
    {
        public Instant EndAt { get; set; }
    }
}

using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Equal items that several senders sent with the same Lamport time share one ID, and all senders but one
/// resend their item (<see cref="Events.EventCollisionResolver"/>). By then each sender may have given out the first
/// ID. A resending node therefore holds back its new item while any node has the first ID. If the first ID has
/// succeeded once for each sender, the new item is considered done too.
/// </summary>
/// <param name="finish">Ends an item for all nodes.</param>
internal sealed class JobCollisionResolver(
    NodeContext node, QueuePeers peers, CompletionIndex completions, LeaseGrantor grantor,
    Action<JobCompletion, Instant> finish)
    : NodePart(node)
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(200);

    private readonly List<Collision> _collisions = [];

    /// <summary>No item is held back.</summary>
    public bool IsIdle => _collisions.Count == 0;

    /// <summary>This node sends an event again.</summary>
    /// <param name="rivalCount">Senders whose events come before it.</param>
    public void OnResent(EventId first, EventId again, int rivalCount, Instant now)
    {
        if ((grantor.IsGiven(first) || completions.Contains(first) || completions.CompletionsOf(first).Length > 0)
            && _collisions.Count < Limits.StoredQueueCountMax)
        {
            _collisions.Add(new Collision(first, again, rivalCount) { EndAt = now + LeaseGrantor.LeaseTime });
            grantor.Lease(again, peers.Self, Instant.Never);
            DueAt = Instant.Min(DueAt, now);
        }
        else
        {
            grantor.Withdraw(first, now);
        }
    }

    /// <summary>
    /// A node still has an item. Its run may also count as the run of an item that is held back.
    /// </summary>
    public void OnLeaseRenewed(EventId id, Instant now) =>
        _collisions.Find(collision => collision.First == id)?.EndAt = now + LeaseGrantor.LeaseTime;

    /// <summary>The item is held back: not even this node may take it.</summary>
    public bool Holds(EventId id) => _collisions.Count > 0 && _collisions.Exists(collision => collision.Again == id);

    public override void Advance(Instant now)
    {
        DueAt = _collisions.Count == 0 ? Instant.Never : now + _interval;
        foreach (Collision collision in _collisions.ToArray())
        {
            Resolve(collision, now);
        }
    }

    private void Resolve(Collision collision, Instant now)
    {
        JobCompletion[] runs =
            Array.FindAll(
                completions.CompletionsOf(collision.First), static completion => completion.Outcome == JobOutcome.Ok);
        bool hasRun = runs.Length > collision.RivalCount;
        if ((hasRun || collision.EndAt <= now) && _collisions.Remove(collision))
        {
            grantor.Withdraw(collision.Again, now);
            if (hasRun)
            {
                finish(runs[collision.RivalCount] with { Id = collision.Again }, now);
            }
        }
    }

    private sealed record Collision(EventId First, EventId Again, int RivalCount)
    {
        public Instant EndAt { get; set; }
    }
}

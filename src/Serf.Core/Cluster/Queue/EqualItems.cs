using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Equal items that several senders sent with the same Lamport time share one ID, and all senders but one
/// resend their item (<see cref="EqualEvents"/>). By then each sender may have given out the first ID. A
/// resending node therefore holds back its new item while any node has the first ID. If the first ID has
/// succeeded once for each sender, the new item is considered done too.
/// </summary>
/// <param name="finish">Ends an item for all nodes.</param>
internal sealed class EqualItems(
    NodeContext node, QueuePeers peers, Completions completions, ItemGiver giver,
    Action<ItemMark, Instant> finish)
    : NodePart(node)
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(200);

    private readonly List<Twin> _twins = [];

    /// <summary>No item is held back.</summary>
    public bool IsIdle => _twins.Count == 0;

    /// <summary>This node sends an event again.</summary>
    /// <param name="rivalCount">Senders whose events come before it.</param>
    public void NoteSentAgain(EventId first, EventId again, int rivalCount, Instant now)
    {
        if ((giver.IsGiven(first) || completions.Contains(first) || completions.MarksOf(first).Length > 0)
            && _twins.Count < Limits.StoredQueueCountMax)
        {
            _twins.Add(new Twin(first, again, rivalCount) { EndAt = now + ItemGiver.LeaseTime });
            giver.Lease(again, peers.Self, Instant.Never);
            DueAt = Instant.Min(DueAt, now);
        }
        else
        {
            giver.Withdraw(first, now);
        }
    }

    /// <summary>
    /// A node still has an item. Its run may also count as the run of an item that is held back.
    /// </summary>
    public void NoteKept(EventId id, Instant now) =>
        _twins.Find(twin => twin.First == id)?.EndAt = now + ItemGiver.LeaseTime;

    /// <summary>The item is held back: not even this node may take it.</summary>
    public bool Holds(EventId id) => _twins.Count > 0 && _twins.Exists(twin => twin.Again == id);

    public override void Advance(Instant now)
    {
        DueAt = _twins.Count == 0 ? Instant.Never : now + _interval;
        foreach (Twin twin in _twins.ToArray())
        {
            Look(twin, now);
        }
    }

    private void Look(Twin twin, Instant now)
    {
        ItemMark[] runs =
            Array.FindAll(completions.MarksOf(twin.First), static mark => mark.Outcome == ItemOutcome.Ok);
        bool hasRun = runs.Length > twin.RivalCount;
        if ((hasRun || twin.EndAt <= now) && _twins.Remove(twin))
        {
            giver.Withdraw(twin.Again, now);
            if (hasRun)
            {
                finish(runs[twin.RivalCount] with { Id = twin.Again }, now);
            }
        }
    }

    private sealed record Twin(EventId First, EventId Again, int RivalCount)
    {
        public Instant EndAt { get; set; }
    }
}

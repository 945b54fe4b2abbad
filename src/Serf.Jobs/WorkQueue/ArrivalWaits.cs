using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Lets a client's change wait for jobs that another node has confirmed, and that this node's table still lacks.
/// </summary>
/// <param name="writer">Null without an event store.</param>
/// <param name="lacksJobs">The table may lack jobs that the cluster or this node's store has.</param>
internal sealed class ArrivalWaits(
    NodeContext node, JobTable table, QueuePeers peers, JobAntiEntropy antiEntropy, StoreWriter? writer,
    Predicate<Instant> lacksJobs)
    : NodePart(node)
{
    // Further clients get their answers at once.
    private const int CountMax = 1024;

    // A job reaches all members much sooner. A wrong ID gets its error after this time.
    private static readonly TimeSpan _jobTimeout = TimeSpan.FromSeconds(1);

    // Most nodes have caught up by then. Otherwise the client repeats its request.
    private static readonly TimeSpan _catchUpTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _comparisonTime = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(10);

    private readonly List<Wait> _waits = [];

    /// <inheritdoc cref="IJobQueues.AwaitAllJobs"/>
    public void AwaitAllJobs(Action<string?> onCompleted, Instant now)
    {
        string? missing = null;
        TimeSpan timeout = _catchUpTimeout + (peers.Others.Count * _comparisonTime);
        Await(HasAll, timeout, () => AwaitWritten(error => onCompleted(missing ?? error)), now);

        bool HasAll(Instant at)
        {
            missing = LackOf(since: now, at);
            return missing is null;
        }
    }

    /// <inheritdoc cref="IJobQueues.AwaitJob"/>
    public void AwaitJob(EventId id, Action onCompleted, Instant now)
    {
        // A cluster without queues has no job to wait for.
        if (IsKnown(id) || !table.HasQueues)
        {
            onCompleted();
            return;
        }

        Await(_ => IsKnown(id), _jobTimeout, () => AwaitWritten(_ => onCompleted()), now);
    }

    /// <summary>Waits until the condition holds, or for as long as most nodes take to catch up.</summary>
    public void AwaitCatchUp(Predicate<Instant> condition, Action onCompleted, Instant now) =>
        Await(condition, _catchUpTimeout, onCompleted, now);

    public override void Advance(Instant now)
    {
        foreach (Wait wait in _waits.ToArray())
        {
            if (wait.IsMet(now) || wait.Until <= now)
            {
                _waits.Remove(wait);
                Node.Later(_ => wait.OnCompleted());
            }
        }

        DueAt = _waits.Count == 0 ? Instant.Never : now + _interval;
    }

    public override void Verify() =>
        Invariant.Holds(_waits.Count == 0 || DueAt != Instant.Never, "a client will get its answer");

    private string? LackOf(Instant since, Instant now)
    {
        if (lacksJobs(now))
        {
            return "this node has not heard from its cluster yet, and may lack jobs. Repeat this later";
        }

        // A member that has just returned, or was cut off for a moment, may have jobs that nobody else has.
        return antiEntropy.CompareNext(since, now) is { } peer
            ? $"{peer.Member.Name} did not confirm that it has no further jobs. Repeat this later"
            : null;
    }

    private void Await(Predicate<Instant> condition, TimeSpan timeout, Action onCompleted, Instant now)
    {
        if (condition(now) || _waits.Count >= CountMax)
        {
            onCompleted();
            return;
        }

        _waits.Add(new Wait(condition, now + timeout, onCompleted));
        DueAt = Instant.Min(DueAt, now + _interval);
    }

    // The table gets a received job when the disk has it.
    private void AwaitWritten(Action<string?> onCompleted)
    {
        if (writer is not { HasUnwritten: true })
        {
            onCompleted(null);
            return;
        }

        writer.Follow((error, _) => Node.Later(_ => onCompleted(error)));
    }

    private bool IsKnown(EventId id) => table.Find(id) is not null || table.Completions.Contains(id);

    private sealed class Wait(Predicate<Instant> isMet, Instant until, Action onCompleted)
    {
        public Predicate<Instant> IsMet => isMet;

        public Instant Until => until;

        public Action OnCompleted => onCompleted;
    }
}

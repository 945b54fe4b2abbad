using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Lets a client's change wait for jobs that another node has confirmed, and that this node's table still lacks.
/// </summary>
/// <param name="writer">Null without an event store.</param>
internal sealed class ArrivalWaits(NodeContext node, JobTable table, StoreWriter? writer) : NodePart(node)
{
    // Further clients get their answers at once.
    private const int CountMax = 1024;

    // A job reaches all members much sooner. A wrong ID gets its error after this time.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(10);

    private readonly List<Wait> _waits = [];

    /// <inheritdoc cref="IJobQueues.AwaitReceived"/>
    public void AwaitReceived(Action<string?> onCompleted)
    {
        if (writer is not { HasUnwritten: true })
        {
            onCompleted(null);
            return;
        }

        writer.Follow((error, _) => Node.Later(_ => onCompleted(error)));
    }

    /// <inheritdoc cref="IJobQueues.AwaitJob"/>
    public void AwaitJob(EventId id, Action onCompleted, Instant now)
    {
        // A cluster without queues has no job to wait for.
        if (IsKnown(id) || !table.HasQueues || _waits.Count >= CountMax)
        {
            onCompleted();
            return;
        }

        _waits.Add(new Wait(id, now + _timeout, onCompleted));
        DueAt = Instant.Min(DueAt, now + _interval);
    }

    public override void Advance(Instant now)
    {
        foreach (Wait wait in _waits.ToArray())
        {
            if (IsKnown(wait.Id) || wait.Until <= now)
            {
                _waits.Remove(wait);
                Node.Later(_ => AwaitReceived(_ => wait.OnCompleted()));
            }
        }

        DueAt = _waits.Count == 0 ? Instant.Never : now + _interval;
    }

    public override void Verify() =>
        Invariant.Holds(_waits.Count == 0 || DueAt != Instant.Never, "a client will get its answer");

    private bool IsKnown(EventId id) => table.Find(id) is not null || table.Completions.Contains(id);

    private sealed class Wait(EventId id, Instant until, Action onCompleted)
    {
        public EventId Id => id;

        public Instant Until => until;

        public Action OnCompleted => onCompleted;
    }
}

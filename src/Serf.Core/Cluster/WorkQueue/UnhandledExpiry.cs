using System;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Drops the events that have waited too long for their first worker (<c>docs/protocol/queue.md#expiry</c>). They
/// count as handled from then on, so the journal and the members remember that they are not jobs.
/// </summary>
/// <param name="ageMax">That of the event store.</param>
internal sealed class UnhandledExpiry(NodeContext node, JobTable table, TimeSpan ageMax) : NodePart(node)
{
    // An event may be listed this much too long. It does not become a job in that time.
    private readonly TimeSpan _interval = TimeSpan.FromSeconds(Math.Clamp(ageMax.TotalSeconds / 10, 1, 60));

    private Instant _nextAt = Instant.LongAgo;

    public override Instant Deadline => table.UnhandledSize == 0 ? Instant.Never : _nextAt;

    /// <returns>Until when the event waits, in milliseconds since 1970.</returns>
    public long EndOf(long acceptedAt) => Math.Min(acceptedAt, Node.WallTime) + (long)ageMax.TotalMilliseconds;

    /// <summary>Whether an event from a store is too old to become a job.</summary>
    public bool HasExpired(UserEvent stored) => stored.AcceptedAt != 0 && EndOf(stored.AcceptedAt) <= Node.WallTime;

    public override void Advance(Instant now)
    {
        _nextAt = now + _interval;
        table.Queues.ForEach(queue => Expire(queue, now));
    }

    /// <summary>Drops the newest expired event of a name that is no queue, and all earlier ones.</summary>
    public void Expire(JobQueue queue, Instant now)
    {
        if (queue.IsDeclared)
        {
            return;
        }

        ulong until = 0;
        long expiredUntil = Node.WallTime - (long)ageMax.TotalMilliseconds;
        foreach (Job job in queue.Open)
        {
            Include(job);
        }

        for (int index = queue.Packed.Count - 1; index >= 0; index--)
        {
            PackedJobs packed = queue.Packed[index];
            if (packed.Last.Time > until && packed.EarliestAt <= expiredUntil)
            {
                packed.Unpack(queue).ForEach(Include);
            }
        }

        table.RecordHandled(queue, until);

        // The monotonic clock must agree: this node's wall clock may have been set ahead.
        void Include(Job job)
        {
            if (!job.IsCertain && job.CameAt + ageMax <= now && job.AcceptedAt <= expiredUntil)
            {
                until = Math.Max(until, job.Id.Time);
            }
        }
    }
}

using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Jobs.Results;

/// <summary>
/// Gives a completion the name and the payload of its job, for a reader of the history who does not get the jobs.
/// </summary>
internal sealed class RecentJobs
{
    // More than a line of text shows.
    private const int PayloadSizeMax = 512;

    private readonly Dictionary<EventId, HistoryEntry> _jobs = [];
    private readonly Queue<EventId> _order = new();

    /// <summary>Remembers an event, and forgets the oldest at the limit.</summary>
    public void Record(HistoryEntry job)
    {
        if (job.Payload is { Length: > PayloadSizeMax } payload)
        {
            job = job with { Payload = payload[..PayloadSizeMax], Unchecked = null };
        }

        if (!_jobs.TryAdd(job.Id, job))
        {
            return;
        }

        _order.Enqueue(job.Id);
        if (_order.Count > Limits.HistoryKeyCountMax)
        {
            _jobs.Remove(_order.Dequeue());
        }
    }

    public HistoryEntry WithJob(HistoryEntry done) =>
        _jobs.TryGetValue(done.Id, out HistoryEntry? job) ? done with { Name = job.Name, Payload = job.Payload } : done;
}

using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Decides which runs count for a <see cref="WorkerBackoff"/>, and which jobs need not wait for its pause
/// (<c>docs/protocol/queue.md#backing-off</c>). A broken worker, an outage and a batch of bad jobs all look alike, and
/// only a run shows whether a job is good.
/// </summary>
internal sealed class BackoffPolicy(NodeContext node, WorkerRegistry registry, JobAttempts attempts)
{
    // Bounds the time of a search, and the jobs that lose an attempt in an outage.
    private const int SearchCountMax = 10_000;

    // The runs that the pauses allow in five minutes. A worker with more jobs has a backlog.
    private const int FewCountMax = 10;

    /// <summary>The jobs for the run after a pause. Those with the most attempts left come first.</summary>
    /// <param name="point">See <see cref="WorkerBackoff.Probe"/>.</param>
    public static IEnumerable<Job> ProbeJobs(JobQueue queue, double point)
    {
        // A new job would otherwise wait until the search has used up the bad jobs before it.
        if (queue.Backoff.PrefersArrival && HasArrival(queue))
        {
            point = 1;
        }

        return queue.OpenBackwardsFrom(point).Union(queue.Open).Take(SearchCountMax)
            .OrderBy(static job => IsUntried(job) ? -1 : job.State.FailureCount);
    }

    /// <summary>A run has ended. The job still has the state of that run.</summary>
    /// <param name="lease">With a backoff of its own, the job pauses, and the worker does not.</param>
    public void RecordOutcome(Job job, RunOutcome outcome, JobLease lease, Instant now)
    {
        WorkerBackoff backoff = job.Queue.Backoff;
        bool wasActive = backoff.IsActive(now);
        if (outcome.IsSuccess)
        {
            backoff.RecordSuccess(now);
        }
        else if (outcome is { IsAttempt: true, IsFinal: false, IsDisconnected: false } && lease.Backoff is null)
        {
            backoff.RecordFailedJob(job, lease.Retries, now);

            // A few bad jobs are soon given up, while a backlog keeps its retries.
            if (IsUntried(job) || HasBacklog(job.Queue, registry.WorkersOf(job.Queue.Name)))
            {
                backoff.Count(outcome.Duration, now);
            }
        }

        if (backoff.IsActive(now) != wasActive)
        {
            registry.OnChanged(now);
            node.Log.Write(
                wasActive ? LogLevel.Info : LogLevel.Warn,
                wasActive
                    ? $"serf: Work queue: a job of '{job.Queue.Name}' has succeeded, no longer backing off"
                    : $"serf: Work queue: {backoff.FailureCount} jobs of '{job.Queue.Name}' in a row have "
                        + "failed on this node, backing off");
        }
    }

    /// <summary>
    /// The jobs that a handler may take during the pause. Such a run never uses a job's last attempt. It also leaves
    /// other attempts for the runs after the pauses, or a long outage would fail one job with each of those.
    /// </summary>
    /// <param name="queue">It has open jobs.</param>
    public IEnumerable<Job> ExemptJobs(JobConsumer consumer, JobQueue queue, Instant now)
    {
        int retries = queue.Backoff.RetriesOf(consumer);
        if (retries == 0)
        {
            return [];
        }

        List<QueuePeer> others = registry.WorkersOf(queue.Name);
        IEnumerable<Job> untried = queue.Open.Take(SearchCountMax).Where(IsUntried);
        List<Job> arrived = HasArrival(queue) ? [queue.Open.Max!] : [];

        // The runs after the pauses can be second attempts, if all workers pause after those.
        if (retries >= 2 && HasBacklog(queue, others))
        {
            return arrived.Union(untried.Where(IsOverdue)).Where(Suits);
        }

        // They must be first attempts.
        return arrived.Count > 0 && untried.Skip(FewCountMax).Any() ? arrived.Where(Suits) : [];

        bool IsOverdue(Job job) => JobDelays.OpenSince(job, node, now) < queue.Backoff.OverdueAt;

        // No healthy worker could take it.
        bool Suits(Job job) => attempts.IsBestWorker(job, others, now);
    }

    private static bool IsUntried(Job job) => job.State.FailedOn.Length == 0;

    // The newest job has never failed, and is newer than all that have failed here.
    private static bool HasArrival(JobQueue queue) =>
        IsUntried(queue.Open.Max!) && queue.Open.Max!.Id.Time > queue.Backoff.NewestFailedTime;

    private static bool HasBacklog(JobQueue queue, List<QueuePeer> others) =>
        queue.Open.Count / (others.Count + 1) > FewCountMax;
}

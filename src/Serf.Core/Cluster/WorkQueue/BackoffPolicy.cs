using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Decides which runs count for a <see cref="WorkerBackoff"/>, and which jobs need not wait for its pause
/// (<c>docs/protocol/queue.md#backing-off</c>). A broken worker, an outage and a batch of bad jobs all look alike, and
/// only a run shows whether a job is good.
/// </summary>
internal sealed class BackoffPolicy(NodeContext node, WorkerRegistry registry, JobAttempts attempts)
{
    // Bounds the time of a search, and the jobs that lose an attempt in an outage.
    private const int SearchCountMax = 10_000;

    // The newest job may be on its last attempt, so an outage must not fail each one that arrives.
    private static readonly TimeSpan _newestInterval = TimeSpan.FromSeconds(5);

    /// <summary>The jobs for the run after a pause. Retries are kept for the time after an outage.</summary>
    /// <param name="point">See <see cref="WorkerBackoff.Probe"/>.</param>
    public static IEnumerable<Job> ProbeJobs(JobQueue queue, double point) =>
        queue.OpenBackwardsFrom(point).Union(queue.Open).Take(SearchCountMax).Where(IsUntried);

    /// <summary>A run has ended. The job still has the state of that run.</summary>
    /// <param name="isOver">The job gets no further attempt.</param>
    public void RecordOutcome(Job job, RunOutcome outcome, bool isOver, Instant now)
    {
        WorkerBackoff backoff = job.Queue.Backoff;
        bool wasActive = backoff.IsActive(now);
        if (outcome.IsSuccess)
        {
            backoff.RecordSuccess(now);
        }
        else if (outcome is { IsAttempt: true, IsFinal: false, IsDisconnected: false })
        {
            backoff.RecordFailedJob(job, isOver, now);
            if (job.State.FailedOn.Length == 0)
            {
                backoff.RecordFailure(outcome.Duration, now);
            }
            else
            {
                backoff.RecordFailedRetry(outcome.Duration, ShareOf(job.Queue), now);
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

    /// <summary>The jobs that this node may take during its pause. No healthy worker could take them.</summary>
    /// <param name="queue">It has open jobs.</param>
    public IEnumerable<Job> ExemptJobs(JobQueue queue, Instant now)
    {
        List<QueuePeer> others = registry.WorkersOf(queue.Name);
        Job newest = queue.Open.Max!;
        bool triesNewest = IsUntried(newest)
            && newest.Id.Time > queue.Backoff.NewestFailedTime
            && queue.Backoff.NewestFailedAt + _newestInterval <= now;
        if (triesNewest && attempts.IsBestWorker(newest, others, now))
        {
            yield return newest;
        }

        // A long outage would fail the whole backlog.
        if (queue.Backoff.LacksRetries)
        {
            yield break;
        }

        // Such a worker would use up the remaining attempts of all jobs that have failed once.
        if (others.Exists(static peer => !peer.Member.Release.PausesBetweenRetries))
        {
            yield break;
        }

        int lookCount = 0;
        foreach (Job job in queue.Open)
        {
            lookCount++;
            if (lookCount > SearchCountMax || (triesNewest && job == newest))
            {
                yield break;
            }

            // During a short outage, the untried jobs are needed as probes.
            bool isOverdue = job.AddedAt < queue.Backoff.OverdueAt;
            if (isOverdue && IsUntried(job) && attempts.IsBestWorker(job, others, now))
            {
                yield return job;
            }
        }
    }

    private static bool IsUntried(Job job) => job.State.FailedOn.Length == 0;

    private int ShareOf(JobQueue queue) => queue.Open.Count / (registry.WorkersOf(queue.Name).Count + 1);
}

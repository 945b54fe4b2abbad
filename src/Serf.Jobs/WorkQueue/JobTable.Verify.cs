using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

// The invariants of the table (docs/protocol/queue.md#invariants).
internal sealed partial class JobTable
{
    /// <summary>Oldest first.</summary>
    public IEnumerable<Job> Jobs => _jobs;

    /// <summary>Recomputes the indexes, sizes and sums from the jobs. Changes nothing.</summary>
    public void Verify()
    {
        Completions.Verify();
        Invariant.Holds(Queues.Count == _byName.Count && Queues.Count <= JobHello.JobNameCountMax);
        Totals totals = new();
        int jobCount = 0;
        foreach (JobQueue queue in Queues)
        {
            Invariant.Holds(Find(queue.Name) == queue);
            Invariant.Holds(BusyQueues.Contains(queue) == queue.Open.Count > 0, "a queue with open jobs is busy");
            VerifyQueue(queue, totals);
            jobCount += queue.Count;
        }

        Invariant.Holds(jobCount == _jobs.Count, "each job is in its queue");
        Invariant.Holds(totals.ExpiringCount == Expiring.Count, "only open jobs expire");
        Invariant.Holds(DelayedCount + BackoffCount == Queues.Sum(static queue => queue.Delayed.Count));
        Invariant.Holds(BackoffCount == Queues.Sum(static queue => queue.Delayed.Retries.Count));
        totals.Verify(JobSize, JobSums);
    }

    private void VerifyQueue(JobQueue queue, Totals totals)
    {
        long sizeBefore = totals.Size;
        int runningCount = 0;
        foreach (Job job in queue.Open)
        {
            VerifyJob(job, queue, totals);
            Invariant.Holds(job.State.Phase != JobPhase.Failed, "a job is open or failed, not both");
            if (job.State.Phase == JobPhase.Running)
            {
                Invariant.Holds(queue.Running.Contains(job), "a running job is listed as running");
                runningCount++;
            }

            if (job.ExpiresAt < long.MaxValue)
            {
                Invariant.Holds(Expiring.Contains(job), "an open job with a time limit will expire");
                totals.ExpiringCount++;
            }
        }

        Invariant.Holds(queue.Delayed.ByTime.Order(Job.ById).SequenceEqual(queue.Delayed.ById), "each delay will end");
        queue.Delayed.Retries.Verify();
        foreach (Job job in queue.Delayed.ById)
        {
            VerifyJob(job, queue, totals);
            Invariant.Holds(DelayedJobs.MayHave(job, job.State), "a job that has run is not delayed");
            Invariant.Holds(job.Round is null, "nobody asks for a delayed job");

            // Another node may have taken a job over, and failed it.
            Invariant.Holds(job.Holder is null || job.State.HasBackoff, "no job is held before its time");
        }

        foreach (Job job in queue.Failed)
        {
            VerifyJob(job, queue, totals);
            Invariant.Holds(job.State.Phase == JobPhase.Failed, "a job is open or failed, not both");
        }

        Invariant.Holds(runningCount == queue.Running.Count, "only running jobs are listed as running");
        Invariant.Holds(queue.RetryingCount == queue.All.Count(static job => job.State.AwaitsRetry));
        Invariant.Holds(queue.Delayed.Size == queue.Delayed.ById.Sum(static job => (long)job.Size));
        Invariant.Holds(queue.SignedCount == queue.All.Count(static job => job.IsSigned));
        Invariant.Holds(JobFiles.All.Where(job => job.Queue == queue).SequenceEqual(
            queue.All.Where(static job => job.Files is not null).Order(Job.ById)));
        Invariant.Holds(queue.Size == totals.Size - sizeBefore, "the size of a queue is that of its jobs");
        queue.Pages.Verify();
    }

    private void VerifyJob(Job job, JobQueue queue, Totals totals)
    {
        Invariant.Holds(_jobs.Contains(job) && job.Queue == queue, "each job is in its queue");
        UserEvent userEvent = job.Event;
        Invariant.Holds(job.Id == EventId.Of(job.Id.Time, userEvent.WireName.Span, userEvent.Payload));

        // A tombstone has only a part of the hash, so it may be that of another ID. A completion alone may be that
        // of an early event that had this ID, or may have outlasted its tombstone.
        if (Array.Exists(Completions.CompletionsOf(job.Id), static completion => completion.IsFinal))
        {
            Invariant.Holds(!Completions.Contains(job.Id), "a job that has ended is not in the table");
        }

        totals.Add(job);
    }

    /// <summary>What the jobs add up to.</summary>
    private sealed class Totals
    {
        private readonly BlockChecksums _sums = new();

        public long Size { get; private set; }

        public int ExpiringCount { get; set; }

        public void Add(Job job)
        {
            Size += job.Size;
            if (job.Queue.IsDeclared)
            {
                _sums.Add(BlockChecksums.BlockOf(job.Id.Time), job.Id.Mixed ^ job.State.Mixed);
            }
        }

        public void Verify(long size, BlockChecksums sums)
        {
            Invariant.Holds(size == Size, "the size of the table is that of its jobs");
            sums.Verify();
            Invariant.Holds(sums.Total == _sums.Total, "the sum of the table is that of its jobs and states");
            for (int index = 0; index < sums.Count; index++)
            {
                (ulong block, ulong sum) = sums.At(index);
                Invariant.Holds(sum == _sums.SumOf(block), "the sum of a block is that of its jobs and states");
            }
        }
    }
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>Tells the <see cref="QueueCondition"/> of each queue, and notes when workers go.</summary>
internal sealed class QueueConditions(
    NodeContext node, QueuePeers peers, JobTable table, WorkerRegistry registry, IJobQueues queues)
{
    // For a worker to end a run that has reached its timeout.
    private static readonly TimeSpan _killTime = TimeSpan.FromMinutes(1);

    /// <summary>Ordered by name. Events without a handler are no jobs yet, so their names are left out.</summary>
    public List<QueueCondition> List(Instant now) =>
        queues.Summarize(now).FindAll(static summary => summary.IsQueue).ConvertAll(summary => Describe(summary, now));

    /// <summary>The table has been read from the journal.</summary>
    public void OnStarted(Instant now)
    {
        foreach (JobQueue queue in table.Queues)
        {
            queue.Grace.RecordStart(now);
            if (table.Completions.Count > 0)
            {
                queue.Rate.RecordRestart(now);
            }

            foreach (Job job in queue.Open)
            {
                queue.Streak.Record(job, JobState.New, now);
            }
        }
    }

    public void OnMemberGone(ByteString member, Instant now)
    {
        JobHello? last = peers.Find(EventOrigin.HashOf(member.Span))?.Hello;
        RecordLosses(member, NamesIn(last), now);
    }

    /// <param name="last">The hello that the member's present one has replaced.</param>
    public void OnHello(QueuePeer peer, JobHello? last, Instant now) =>
        RecordLosses(peer.Member.Name, NamesIn(last).Except(NamesIn(peer.Hello), ByteString.Comparer), now);

    /// <summary>This node is about to have <c>one:</c> handlers for only these names.</summary>
    public void OnOwnQueues(List<ByteString> names, Instant now)
    {
        foreach (JobQueue queue in table.Queues.FindAll(one => one.HasOwnHandler && !names.Contains(one.Name)))
        {
            queue.Grace.RecordLoss(node.Name, now);
        }
    }

    private static IEnumerable<ByteString> NamesIn(JobHello? hello) =>
        hello?.Queues.Select(static worker => worker.Queue.Name) ?? [];

    private void RecordLosses(ByteString worker, IEnumerable<ByteString> names, Instant now)
    {
        foreach (ByteString name in names)
        {
            table.Find(name)?.Grace.RecordLoss(worker, now);
        }
    }

    private QueueCondition Describe(QueueSummary summary, Instant now)
    {
        JobQueue queue = table.Find(summary.Name)!;
        return new QueueCondition(summary)
        {
            StalledFor = StallOf(queue, now),
            IsFull = !table.HasRoomFor(queue, registry.SendingRoom, isDelayed: false),
            IsFullOfDelayed =
                queue.Delayed.Count > 0 && !table.HasRoomFor(queue, registry.SendingRoom, isDelayed: true),
            LastFailed = FailureOf(queue.LatestFailed.Find(queue.Failed)),
            LastFailing = queue.Streak.IsLasting ? FailureOf(queue.Streak.Last) : null,
            IsWorkerOverdue = JobQueue.LongestOpen(queue.Open) is { } oldest
                && queue.Grace.IsOver(JobDelays.OpenSince(oldest, node, now), now),
            LastWorker = queue.Grace.LastWorker.ToString(),
            SharingNodes = registry.NodesSharing(queue),
        };
    }

    private TimeSpan? StallOf(JobQueue queue, Instant now)
    {
        if (JobQueue.LongestOpen(queue.Open.Where(job => peers.PhaseOf(job) == JobPhase.Waiting)) is not { } oldest)
        {
            return null;
        }

        // The job's own time tells when a pause has ended, but may be from a wrong clock. So both ages must be high.
        TimeSpan idleTime = now - Instant.Max(queue.Grace.WorkedAt, JobDelays.OpenSince(oldest, node, now));
        long ageMilliseconds = node.WallTime - oldest.AgesFrom;
        if (idleTime < QueueCondition.StallTime || ageMilliseconds < QueueCondition.StallTime.TotalMilliseconds)
        {
            return null;
        }

        bool IsWithinTimeout(Job job) => peers.Find(job.State.Node) is { IsAlive: true } worker
            && idleTime < registry.TimeoutOf(worker, queue) + _killTime;
        return queue.Running.Any(IsWithinTimeout) ? null : idleTime;
    }

    private JobFailure? FailureOf(Job? job)
    {
        if (job is null)
        {
            return null;
        }

        // The node of a retry that still runs has not failed it.
        uint worker = job.State is { Phase: JobPhase.Running, FailedOn: [uint last, ..] } ? last : job.State.Node;
        return new JobFailure(job.Id, peers.Find(worker)?.Member.Name.ToString() ?? "", job.State.Reason.ToString());
    }
}

using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>Ends the jobs that expire while they wait (<c>docs/protocol/queue.md#expiry</c>).</summary>
internal sealed class JobExpiry(
    NodeContext node, QueuePeers peers, JobTable table, JobUpdater updater, LeaseGrantor grantor,
    MinorityGuard guard)
    : NodePart(node)
{
    private const int CountMax = 4096;

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    // A run that has begun just in time is known to all members after this.
    private static readonly TimeSpan _grace = LeaseGrantor.LeaseTime;

    private Instant _nextAt = Instant.LongAgo;

    public override Instant Deadline => table.Expiring.Count == 0 ? Instant.Never : _nextAt;

    public override void Advance(Instant now)
    {
        _nextAt = now + _interval;
        long wallTime = Node.WallTime;

        // One member ends the jobs for all, so that each has one completion.
        bool isFirst = peers.Alive is [{ } first, ..] && first == peers.Self;
        Instant takesFrom = isFirst ? guard.TakesFrom(now) : Instant.Never;
        List<Job> expired = [];
        foreach (Job job in table.Expiring)
        {
            if (job.ExpiresAt > wallTime - _grace.TotalMilliseconds || expired.Count == CountMax)
            {
                break;
            }

            // This node's wall clock may be ahead.
            bool isOld = job.CameAt + job.Lifetime <= now;
            bool isWaiting = peers.PhaseOf(job) == JobPhase.Waiting && grantor.HolderOf(job.Id, now) is null;
            bool mayEnd = !job.Queue.IsDeclared || job.CameAt >= takesFrom;
            if (isOld && isWaiting && mayEnd && !JobDoubt.Exists(job, Node, now))
            {
                expired.Add(job);
            }
        }

        foreach (Job job in expired)
        {
            if (job.Queue.IsDeclared)
            {
                updater.Publish(new JobCompletion(job.Id, JobOutcome.Expired, peers.Self.Hash, wallTime), now);
            }
            else
            {
                table.Unlink(job);
            }
        }
    }
}

using System;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Tells which jobs this node leaves alone, because its clock may be wrong (<c>docs/protocol/queue.md#expiry</c>).
/// It verifies no signature: a job is checked when it is taken.
/// </summary>
internal static class JobDoubt
{
    // A job that has truly expired must end, also if the nodes restart more often than its time limit.
    private static readonly TimeSpan _lateMax = TimeSpan.FromHours(1);

    public static bool Exists(Job job, NodeContext node, Instant now)
    {
        // The clock may have jumped since it opened the job, or members may have come that outvote it.
        if (DelayedJobs.AwaitsFirstRun(job, job.State) && (!IsClockConfirmed(node, now) || job.DueAt > node.WallTime))
        {
            return true;
        }

        if (!job.IsSigned && job.ExpiresAt == long.MaxValue)
        {
            return false;
        }

        long wallTime = node.WallTime;
        UserEvent userEvent = job.Event;
        Validity validity = Validity.Always.EndingBy(job.ExpiresAt, userEvent.SentAt);
        TimeSpan lifetime = job.Lifetime;
        if (userEvent.Signature is { } signature && node.Effects.Gate?.Signers.Of(job.Queue.Name) is not null)
        {
            validity = Validity.OfJob(userEvent, job.State.Retry.Signature);
            lifetime = TimeSpan.FromMilliseconds(validity.Until - signature.SignedAt);
        }

        // A node that has delayed jobs compares its clock, so it need not guess.
        if (job.HasDelay && wallTime > validity.Until)
        {
            return !IsClockConfirmed(node, now);
        }

        if (!validity.IsEndInDoubtAt(wallTime))
        {
            job.LateSince = Instant.Never;
            return validity.IsEarlyAt(wallTime);
        }

        job.LateSince = Instant.Min(job.LateSince, now);

        // The job has expired for certain once this agent has had it for all of its lifetime.
        Instant knownSince = job.AddedAt == Instant.LongAgo ? job.LateSince : job.AddedAt;
        return now < knownSince + lifetime && now < job.LateSince + _lateMax;
    }

    /// <returns>See <see cref="Handlers.JobLease.Age"/>.</returns>
    public static TimeSpan AgeOf(Job job, NodeContext node, Instant now)
    {
        bool isDoubtOver = job.LateSince != Instant.Never;
        if (job.HasDelay && !isDoubtOver)
        {
            return IsClockConfirmed(node, now) ? JobDelays.TimeSinceDue(job, node) : TimeSpan.Zero;
        }

        return isDoubtOver || job.CameAt == Instant.LongAgo ? TimeSpan.MaxValue : now - job.CameAt;
    }

    private static bool IsClockConfirmed(NodeContext node, Instant now) =>
        node.Observer.Clocks.Compare(now, out _) == ClockVerdict.Confirmed;
}

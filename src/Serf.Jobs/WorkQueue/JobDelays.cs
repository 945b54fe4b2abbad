using System;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>Opens the delayed jobs that are due by the wall clock (<c>docs/protocol/queue.md#delays</c>).</summary>
/// <param name="awaitsCluster">The node expects members, and has not met them yet.</param>
/// <param name="onDue">Runs for each job that has become open.</param>
internal sealed class JobDelays(
    NodeContext node, JobTable table, Func<Instant, bool> awaitsCluster, Action<Job, Instant> onDue)
    : NodePart(node)
{
    // Many jobs can have the same time, and the node has other work too.
    private const int CountMax = 1024;

    // Nothing reports that a clock was set.
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    // A member that has died counts until its failure is detected.
    private static readonly TimeSpan _warningDelay = TimeSpan.FromSeconds(10);

    // A peer can claim any time, and an instant holds only centuries.
    private static readonly TimeSpan _ageMax = TimeSpan.FromDays(10_000);

    private Instant _nextAt = Instant.LongAgo;
    private Instant _unconfirmedSince = Instant.Never;
    private bool _hasWarned;

    public override Instant Deadline => table.DelayedCount == 0 ? Instant.Never : _nextAt;

    /// <summary>Since when a job could run, as far as this node has had it.</summary>
    public static Instant OpenSince(Job job, NodeContext node, Instant now) =>
        job.HasDelay ? Instant.Max(job.AddedAt, now + -TimeSinceDue(job, node)) : job.AddedAt;

    /// <returns>Zero before the job's time.</returns>
    public static TimeSpan TimeSinceDue(Job job, NodeContext node) =>
        TimeSpan.FromMilliseconds(Math.Clamp((double)node.WallTime - job.DueAt, 0, _ageMax.TotalMilliseconds));

    /// <returns>See <see cref="JobInfo.WaitsFor"/>. A job that only waits for its time has no text.</returns>
    public static string WaitOf(Job delayed, NodeContext node, Instant now)
    {
        bool isConfirmed = node.Observer.Clocks.Judge(now, out long error) == ClockVerdict.Confirmed;
        bool isLate = delayed.Queue.HasOwnHandler && !isConfirmed && delayed.DueAt <= node.WallTime - error;
        return isLate ? "a worker whose clock the members confirm" : "";
    }

    /// <param name="error">See <see cref="MemberClocks.Judge"/>.</param>
    public static string DescribeOutvoted(long error) =>
        $"this node's clock is {WrongClock.Describe(error)} those of the members";

    public void OnJobAdded(Job job, Instant now)
    {
        if (job.Queue.Delayed.Next == job)
        {
            _nextAt = Instant.Min(_nextAt, now);
        }
    }

    public override void Advance(Instant now)
    {
        ClockVerdict verdict = Node.Observer.Clocks.Compare(now, out long error);
        Report(verdict, error, now);
        if (verdict == ClockVerdict.Unknown || awaitsCluster(now))
        {
            _nextAt = now + MemberClocks.AskInterval;
            return;
        }

        _nextAt = now + _interval;
        if (verdict == ClockVerdict.Confirmed)
        {
            table.Queues.ForEach(queue => OpenDue(queue, now));
        }
    }

    private void OpenDue(JobQueue queue, Instant now)
    {
        long time = Node.WallTime;
        for (int count = 0; count < CountMax && queue.Delayed.Next is { } job && job.DueAt <= time; count++)
        {
            table.Open(job);
            onDue(job, now);
        }

        if (queue.Delayed.Next is { } next)
        {
            double milliseconds = Math.Clamp((double)next.DueAt - time, 1, _interval.TotalMilliseconds);
            _nextAt = Instant.Min(_nextAt, now + TimeSpan.FromMilliseconds(milliseconds));
        }
    }

    private void Report(ClockVerdict verdict, long error, Instant now)
    {
        if (verdict == ClockVerdict.Confirmed)
        {
            _unconfirmedSince = Instant.Never;
            _hasWarned = false;
            return;
        }

        _unconfirmedSince = Instant.Min(_unconfirmedSince, now);
        if (!_hasWarned && _unconfirmedSince + _warningDelay <= now)
        {
            _hasWarned = true;
            string cause = verdict == ClockVerdict.Outvoted
                ? $"{DescribeOutvoted(error)}. {WrongClock.Advice}"
                : "too few live members answer its pings with their time";
            Node.Log.Write(LogLevel.Warn, $"serf: Work queue: no delayed job starts here, because {cause}");
        }
    }
}

using System;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.WorkQueue;

/// <summary>Opens the delayed jobs whose time has come (<c>docs/protocol/queue.md#delays</c>).</summary>
/// <param name="onDue">Runs for each job that has become open.</param>
internal sealed class JobDelays(NodeContext node, JobTable table, Action<Job, Instant> onDue) : NodePart(node)
{
    // Many jobs can have the same time, and the node has other work too.
    private const int CountMax = 1024;

    // Nothing reports that a clock was set.
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    // Members that start together take a while to meet.
    private static readonly TimeSpan _warningDelay = TimeSpan.FromSeconds(10);

    private Instant _nextAt = Instant.LongAgo;
    private Instant _startedAt = Instant.LongAgo;
    private Instant _unknownSince = Instant.Never;
    private bool _hasWarned;

    public override Instant Deadline => table.DelayedCount == 0 ? Instant.Never : _nextAt;

    private ClusterClock Clock => Node.Observer.Clock;

    /// <summary>Since when a job could run, as far as this node has had it.</summary>
    public static Instant OpenSince(Job job, NodeContext node, Instant now) =>
        job.HasDelay ? Instant.Max(job.AddedAt, node.Observer.Clock.InstantOf(job.DueAt, now)) : job.AddedAt;

    /// <summary>The table has been read from the journal.</summary>
    public void OnStarted(Instant now)
    {
        _startedAt = now;
        Clock.Start(now);
        foreach (JobQueue queue in table.Queues)
        {
            if (queue.Delayed.ById.Max is { } newest)
            {
                OnJobAdded(newest, now);
            }
        }
    }

    public void OnJobAdded(Job job, Instant now)
    {
        Clock.RecordPast(job.Event.Origin.SentAt, now);
        if (job.Queue.Delayed.Next == job)
        {
            _nextAt = Instant.Min(_nextAt, now);
        }
    }

    /// <returns>See <see cref="JobInfo.WaitsFor"/>. A job that only waits for its time has no text.</returns>
    public static string WaitOf(Job delayed, NodeContext node, Instant now)
    {
        ClusterClock clock = node.Observer.Clock;
        bool isLate = delayed.DueAt <= node.WallTime && LacksClocks(clock, now);
        return isLate ? $"the clocks of {Math.Max(clock.Quorum, 2)} members" : "";
    }

    public override void Advance(Instant now)
    {
        // Further clocks matter only while the known ones are too few, or disagree.
        bool isAsking = Clock.LatestTime(now) is null && Clock.Ask(now);
        _nextAt = now + (isAsking ? ClusterClock.AskInterval : _interval);
        long time = Clock.EarliestTime(now);
        bool isOverdue = false;
        foreach (JobQueue queue in table.Queues)
        {
            for (int count = 0; count < CountMax && queue.Delayed.Next is { } job; count++)
            {
                if (MillisecondsLeft(job, time, now) > 0)
                {
                    break;
                }

                table.Open(job);
                onDue(job, now);
            }

            if (queue.Delayed.Next is { } next)
            {
                double milliseconds = Math.Clamp(MillisecondsLeft(next, time, now), 1, _interval.TotalMilliseconds);
                _nextAt = Instant.Min(_nextAt, now + TimeSpan.FromMilliseconds(milliseconds));
                isOverdue |= next.DueAt <= Node.WallTime;
            }
        }

        Report(isLate: isOverdue && LacksClocks(Clock, now), now);
    }

    private static bool LacksClocks(ClusterClock clock, Instant now) =>
        !clock.IsKnown(now) || clock.IsUnconfirmed(now) || clock.IsDisputed(now);

    private double MillisecondsLeft(Job job, long time, Instant now)
    {
        long byClocks = job.DueAt - time;
        if (!Clock.IsUnconfirmed(now))
        {
            return byClocks;
        }

        // Whatever a clock shows, the delay has passed once this agent has had the job for that long.
        Instant certainAt = Instant.Max(job.AddedAt, _startedAt) + job.Event.Delay;
        return Math.Max(byClocks, (certainAt - now).TotalMilliseconds);
    }

    private void Report(bool isLate, Instant now)
    {
        _unknownSince = isLate ? Instant.Min(_unknownSince, now) : Instant.Never;
        _hasWarned &= LacksClocks(Clock, now);
        if (!_hasWarned && _unknownSince + _warningDelay <= now)
        {
            _hasWarned = true;
            Node.Log.Write(
                LogLevel.Warn,
                "serf: Work queue: delayed jobs may be late, because too few members confirm this node's clock. "
                + "Start the absent members, or remove them with 'serf force-leave'");
        }
    }
}

using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Slows down this node's work on a queue while its jobs fail one after another. The fault may be the node's,
/// and a node that fails at once would otherwise take most jobs. <see cref="BackoffPolicy"/> has the exceptions.
/// </summary>
internal sealed class WorkerBackoff
{
    private const int ToleranceMin = 3;
    private const int ToleranceMax = 32;

    private static readonly Backoff _backoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));

    // A node that has had no job for this long after its pause counts as healthy again. A raised tolerance
    // lasts as long.
    private static readonly TimeSpan _memory = TimeSpan.FromMinutes(1);

    // For this long, failures are taken for an outage that will pass.
    private static readonly TimeSpan _outageTime = TimeSpan.FromMinutes(2);

    // Of the handlers that have failed since the last success or reload.
    private readonly Dictionary<JobConsumer, int> _retries = [];

    // The failure in a row with which the backoff begins.
    private int _tolerance = ToleranceMin;
    private Instant _tolerantUntil = Instant.LongAgo;
    private Instant _activeSince = Instant.LongAgo;
    private Instant _pausedAt = Instant.LongAgo;

    /// <summary>The failed runs that count against this node, since its last success.</summary>
    public int FailureCount { get; private set; }

    /// <summary>The end of the pause.</summary>
    public Instant Until { get; private set; } = Instant.LongAgo;

    /// <summary>When the queue is next searched for jobs that are exempt from the pause.</summary>
    public Instant SearchAt { get; set; } = Instant.LongAgo;

    /// <summary>The highest Lamport time of a job that has failed here since the last success.</summary>
    public ulong NewestFailedTime { get; private set; }

    /// <summary>
    /// When the failures had last gone on for longer than a short outage. A success leaves this as it is, or each good
    /// job among bad ones would begin the wait anew.
    /// </summary>
    public Instant OverdueAt { get; private set; } = Instant.LongAgo;

    /// <summary>
    /// Where in the queue to take the next job, see <see cref="JobQueue.OpenBackwardsFrom"/>; null for the
    /// oldest. The jobs may be bad rather than the node, and bad jobs tend to lie together. So the node tries
    /// the end, the middle, the quarters and so on (the van der Corput sequence).
    /// </summary>
    public double? Probe
    {
        get
        {
            double fraction = 1;
            for (int rest = FailureCount - _tolerance, part = 2; rest > 0; rest /= 2, part *= 2)
            {
                fraction -= (double)(rest % 2) / part;
            }

            return FailureCount >= _tolerance ? fraction : null;
        }
    }

    /// <summary>Every second pause ends with a new job, if there is one. The others go on with the search.</summary>
    public bool PrefersArrival => (FailureCount - _tolerance) % 2 == 1;

    public bool IsActive(Instant now) => FailureCount >= _tolerance && now < Until + _memory;

    /// <returns>The retries that a handler allows; 0 if it has not said so yet.</returns>
    public int RetriesOf(JobConsumer consumer) => _retries.GetValueOrDefault(consumer);

    /// <summary>Any run has failed.</summary>
    /// <param name="retries">Those that the job's holder allows.</param>
    public void RecordFailedJob(Job job, int retries, Instant now)
    {
        NewestFailedTime = Math.Max(NewestFailedTime, job.Id.Time);
        if (job.Holder is { } consumer)
        {
            _retries[consumer] = retries;
        }

        if (!IsActive(now))
        {
            _activeSince = now;
        }
        else if (_activeSince + _outageTime <= now)
        {
            OverdueAt = now;
        }
    }

    /// <summary>The failures before a success were the jobs' own, and more like them may follow.</summary>
    public void RecordSuccess(Instant now)
    {
        if (FailureCount >= ToleranceMin - 1)
        {
            _tolerance = Math.Clamp(3 * FailureCount, _tolerance, ToleranceMax);
            _tolerantUntil = now + _memory;
        }

        Reset();
    }

    public void Reset()
    {
        FailureCount = 0;
        Until = Instant.LongAgo;
        NewestFailedTime = 0;
        _retries.Clear();
    }

    /// <summary>A failure counts against this node.</summary>
    /// <param name="duration">How long the run took. A slow failure needs no further pause.</param>
    public void Count(TimeSpan duration, Instant now)
    {
        // Exempt runs would make the pause as long as it can be within a moment.
        Instant begunAt = now + -duration;
        if (_pausedAt < begunAt && begunAt < Until)
        {
            return;
        }

        if (FailureCount == 0 && _tolerantUntil <= now)
        {
            _tolerance = ToleranceMin;
        }

        FailureCount++;
        if (FailureCount < _tolerance)
        {
            return;
        }

        if (Until <= now)
        {
            _pausedAt = now;
        }

        double seconds = _backoff.DelayAfter(FailureCount - _tolerance).TotalSeconds;
        Until = now + TimeSpan.FromSeconds(Math.Max(seconds - duration.TotalSeconds, 0));
    }
}

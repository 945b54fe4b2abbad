using System;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Slows down this node's work on a queue while its jobs fail one after another. The fault may be the node's,
/// and a node that fails at once would otherwise take most jobs.
/// </summary>
internal sealed class WorkerBackoff
{
    private const int ToleranceMin = 3;
    private const int ToleranceMax = 32;

    private static readonly Backoff _backoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));

    // A node that has had no job for this long after its pause counts as healthy again. A raised tolerance
    // lasts as long.
    private static readonly TimeSpan _memory = TimeSpan.FromMinutes(1);

    // The failure in a row with which the backoff begins.
    private int _tolerance = ToleranceMin;
    private Instant _tolerantUntil = Instant.LongAgo;

    /// <summary>Jobs that have failed their first run on this node since its last success.</summary>
    public int FailureCount { get; private set; }

    /// <summary>No job is taken before this time.</summary>
    public Instant Until { get; private set; } = Instant.LongAgo;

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

    public bool IsActive(Instant now) => FailureCount >= _tolerance && now < Until + _memory;

    /// <param name="duration">How long the run took. A slow failure needs no further pause.</param>
    public void RecordFailure(TimeSpan duration, Instant now)
    {
        if (FailureCount == 0 && _tolerantUntil <= now)
        {
            _tolerance = ToleranceMin;
        }

        FailureCount++;
        if (FailureCount >= _tolerance)
        {
            double seconds = _backoff.DelayAfter(FailureCount - _tolerance).TotalSeconds;
            Until = now + TimeSpan.FromSeconds(Math.Max(seconds - duration.TotalSeconds, 0));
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
    }
}

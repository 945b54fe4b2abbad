using System;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Slows down this node's work on a queue while its jobs fail one after another. The fault may be the node's,
/// and a node that fails at once would otherwise take most jobs.
/// </summary>
internal sealed class WorkerBackoff
{
    public const int FailureCountMin = 3;

    private static readonly TimeSpan _pauseMax = TimeSpan.FromSeconds(30);

    // A node that has had no job for this long after its pause counts as healthy again.
    private static readonly TimeSpan _memory = TimeSpan.FromMinutes(1);

    /// <summary>Jobs that have failed their first run on this node since its last success.</summary>
    public int FailureCount { get; private set; }

    /// <summary>No job is taken before this time.</summary>
    public Instant Until { get; private set; } = Swim.Member.LongAgo;

    public bool IsActive(Instant now) => FailureCount >= FailureCountMin && now < Until + _memory;

    /// <param name="duration">How long the run took. A slow failure needs no further pause.</param>
    public void NoteFailure(TimeSpan duration, Instant now)
    {
        if (++FailureCount >= FailureCountMin)
        {
            double seconds = Math.Min(Math.Pow(2, FailureCount - FailureCountMin), _pauseMax.TotalSeconds);
            Until = now + TimeSpan.FromSeconds(Math.Max(seconds - duration.TotalSeconds, 0));
        }
    }

    public void Reset() => (FailureCount, Until) = (0, Swim.Member.LongAgo);
}

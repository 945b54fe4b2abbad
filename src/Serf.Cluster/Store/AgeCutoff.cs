using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Store;

/// <summary>
/// Decides which wall-clock stamps are too old, for data that has no other record of its age. It subtracts each recent
/// forward jump of the clock, so that a jump deletes nothing early.
/// </summary>
/// <param name="interval">The time until the first verdict, and between two verdicts.</param>
internal sealed class AgeCutoff(TimeSpan ageMax, TimeSpan interval)
{
    private readonly Queue<(Instant At, long Milliseconds)> _jumps = new();
    private (Instant At, long WallTime)? _last;
    private Instant _dueAt = Instant.Never;

    /// <summary>Call this periodically.</summary>
    /// <param name="wallTime">Milliseconds since 1970.</param>
    /// <param name="now">From a monotonic clock.</param>
    /// <returns>The time before which stamps are too old; null if no verdict is due.</returns>
    public long? Update(long wallTime, Instant now)
    {
        if (_last is { } last)
        {
            long jump = wallTime - last.WallTime - (long)(now - last.At).TotalMilliseconds;
            if (jump > AgeRetention.Tolerance.TotalMilliseconds)
            {
                _jumps.Enqueue((now, jump));
            }
        }
        else
        {
            _dueAt = now + interval;
        }

        _last = (now, wallTime);
        if (now < _dueAt)
        {
            return null;
        }

        // Whatever was stamped before such a jump is too old by now.
        while (_jumps.Count > 0 && now - _jumps.Peek().At > ageMax)
        {
            _jumps.Dequeue();
        }

        long cutoff = wallTime - (long)ageMax.TotalMilliseconds;
        foreach ((_, long milliseconds) in _jumps)
        {
            cutoff -= milliseconds;
        }

        _dueAt = now + interval;
        return cutoff;
    }
}

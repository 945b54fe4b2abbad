using System;

namespace Serf.Primitives;

/// <summary>Exponential backoff: a delay that doubles up to a limit. Its user counts the attempts.</summary>
internal readonly struct Backoff(TimeSpan first, TimeSpan max)
{
    public TimeSpan First => first;

    /// <param name="count">The number of earlier delays; 0 gives <see cref="First"/>.</param>
    public TimeSpan DelayAfter(int count)
    {
        double ticks = Math.ScaleB(first.Ticks, count);
        return ticks < max.Ticks ? new TimeSpan((long)ticks) : max;
    }

    /// <summary>The same delay in whole milliseconds.</summary>
    public long MillisecondsAfter(int count) => DelayAfter(count).Ticks / TimeSpan.TicksPerMillisecond;
}

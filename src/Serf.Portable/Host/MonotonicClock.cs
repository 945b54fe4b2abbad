using System;
using System.Diagnostics;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>A clock that is never adjusted. Its counter may have any frequency.</summary>
internal static class MonotonicClock
{
    public static Instant Now => new(Stopwatch.GetElapsedTime(0).Ticks * TimeSpan.NanosecondsPerTick);
}

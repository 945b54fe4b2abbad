using System.Diagnostics;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>The clock of the nodes. It counts from the start of the machine, and is never adjusted.</summary>
internal static class MonotonicClock
{
    // On Linux the counter has nanoseconds, and this is 1.
    private static readonly long _nanosecondsPerCount = 1_000_000_000 / Stopwatch.Frequency;

    static MonotonicClock() => Invariant.Holds(1_000_000_000 % Stopwatch.Frequency == 0);

    public static Instant Now => new(Stopwatch.GetTimestamp() * _nanosecondsPerCount);
}

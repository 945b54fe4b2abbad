using System;
using System.Globalization;

namespace Serf.Agent.Json;

/// <summary>Wall-clock times as output shows them: <c>2026-11-21T00:52:07.123Z</c>.</summary>
internal static class Timestamps
{
    /// <param name="milliseconds">Since 1970.</param>
    public static string Text(long milliseconds)
    {
        // Each line for a worker has a time, and the round-trip format is much quicker than a custom one.
        const int MillisecondsEnd = 23;
        string precise = TimeOf(milliseconds).UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
        return string.Concat(precise.AsSpan(0, MillisecondsEnd), "Z");
    }

    /// <summary>The whole seconds since 1970 of a <see cref="Text"/>. The general parser would add 50 kB.</summary>
    public static long SecondsOf(string text)
    {
        DateTimeOffset time = new(
            Part(0..4), Part(5..7), Part(8..10), Part(11..13), Part(14..16), Part(17..19), default);
        return time.ToUnixTimeSeconds();

        int Part(Range digits) => int.Parse(text.AsSpan()[digits], CultureInfo.InvariantCulture);
    }

    /// <param name="milliseconds">Since 1970. Peers choose them, so a value outside the range of dates is
    /// clamped.</param>
    public static DateTimeOffset TimeOf(long milliseconds) => DateTimeOffset.FromUnixTimeMilliseconds(
        Math.Clamp(milliseconds, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
}

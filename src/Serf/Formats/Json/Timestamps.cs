using System;
using System.Globalization;

namespace Serf.Formats.Json;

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

    /// <param name="milliseconds">Since 1970. Peers choose them, so a value outside the range of dates is
    /// clamped.</param>
    public static DateTimeOffset TimeOf(long milliseconds) => DateTimeOffset.FromUnixTimeMilliseconds(
        Math.Clamp(milliseconds, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
}

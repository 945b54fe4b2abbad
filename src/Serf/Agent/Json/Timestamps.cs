using System;
using System.Globalization;

namespace Serf.Agent.Json;

/// <summary>Wall-clock times as output shows them: <c>2026-11-21T00:52:07.123Z</c>.</summary>
internal static class Timestamps
{
    /// <param name="milliseconds">Since 1970.</param>
    public static string Text(long milliseconds) =>
        TimeOf(milliseconds).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <param name="milliseconds">Since 1970. Peers choose them, so a value outside the range of dates is
    /// clamped.</param>
    public static DateTimeOffset TimeOf(long milliseconds) => DateTimeOffset.FromUnixTimeMilliseconds(
        Math.Clamp(milliseconds, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
}

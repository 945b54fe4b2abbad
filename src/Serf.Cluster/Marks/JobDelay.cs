using System;
using System.Globalization;
using Serf.Primitives;

namespace Serf.Cluster.Marks;

/// <summary>
/// The delay of a job (<c>docs/protocol/queue.md#delays</c>). It is named in the job's target, as a filter on a tag
/// that no node has. A signature therefore covers it, and a program that does not know delays runs no handler.
/// </summary>
internal static class JobDelay
{
    /// <summary>How the reason begins for which a job with a delay is not sent.</summary>
    public const string RejectionPrefix = "the job cannot be delayed: ";

    // The end of the year 9999.
    private const long SentAtMax = 253_402_300_799_999;

    /// <summary>A signature lasts for at most 194 days, and must leave the job time to wait for a worker.</summary>
    public static TimeSpan Max { get; } = TimeSpan.FromDays(100);

    public static ByteString TagName { get; } = ByteString.FromText("\0wait");

    /// <returns>Null if a job can have this delay. Zero is no delay.</returns>
    public static string? ErrorOf(TimeSpan delay)
    {
        if (delay < TimeSpan.Zero)
        {
            return "a delay cannot be negative";
        }

        return delay > Max ? $"a delay can be at most {Max.Days} days ({Max.Days * 24}h)" : null;
    }

    /// <param name="member">It knows no targets, so its handlers and streams would get the job at once.</param>
    public static string ObstacleOf(string member) =>
        $"it needs Serf.Native on all members, and '{member}' does not show it";

    /// <summary>False if the name has no delay. That is much cheaper to find out than its target.</summary>
    public static bool MayBeIn(ReadOnlySpan<byte> wireName) => wireName.IndexOf(TagName.Span) >= 0;

    public static ByteString TagValue(TimeSpan delay) =>
        ByteString.FromText(Math.Ceiling(delay.TotalMilliseconds).ToString("F0", CultureInfo.InvariantCulture));

    /// <returns>Zero if the value is not valid.</returns>
    public static TimeSpan Parse(ByteString value)
    {
        if (value.Span is [] or [(byte)'0', ..]
            || !long.TryParse(value.Span, NumberStyles.None, CultureInfo.InvariantCulture, out long milliseconds))
        {
            return TimeSpan.Zero;
        }

        return milliseconds <= Max.TotalMilliseconds ? TimeSpan.FromMilliseconds(milliseconds) : TimeSpan.Zero;
    }

    /// <param name="sentAt">Milliseconds since 1970, as is the result.</param>
    public static long EndOf(TimeSpan delay, long sentAt) =>
        Math.Min(sentAt, SentAtMax) + (delay.Ticks / TimeSpan.TicksPerMillisecond);
}

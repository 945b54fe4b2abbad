using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Format;
using Serf.Primitives;

namespace Serf.Cluster.Store;

/// <summary>
/// Decides which files of an event store are too old. The age of a file is the time since this node received
/// the file's newest event. The wall clock may be wrong for a while, here or on the node that had an event
/// first. The wall clock is therefore used only for files from earlier runs, and only after it has given the
/// same verdict for a while.
/// </summary>
internal sealed class AgeRetention(TimeSpan ageMax, ulong end)
{
    // The first event of a file stays this much too long. Together with the timeout, that is less than a day.
    private const long SpanMillisecondsMax = 20 * 3_600_000;
    private const long SpanMillisecondsMin = 1000;

    private readonly long _spanMilliseconds =
        Math.Clamp((long)ageMax.TotalMilliseconds, SpanMillisecondsMin, SpanMillisecondsMax);

    private ulong _end = end;

    /// <summary>Long enough for a clock that is set over the network after boot.</summary>
    public static TimeSpan TimeoutMax { get; } = TimeSpan.FromHours(1);

    /// <summary>A smaller error of the wall clock does not matter.</summary>
    public static TimeSpan Tolerance { get; } = TimeSpan.FromMinutes(1);

    /// <summary>How long the wall clock must give the same verdict.</summary>
    public TimeSpan Timeout => ageMax < TimeoutMax ? ageMax : TimeoutMax;

    /// <summary>Whether a further event would keep the file's first one for too long.</summary>
    /// <remarks>A wrong clock only makes the file end sooner.</remarks>
    public bool IsSpanOver(StoreSegment open, long wallTime) =>
        open.Count > 0 && Math.Abs(wallTime - open.OldestAt) >= _spanMilliseconds;

    /// <summary>Checks all files. Call this periodically, and soon after events were added.</summary>
    /// <param name="wallTime">Milliseconds since 1970.</param>
    /// <param name="now">From a monotonic clock.</param>
    /// <returns>The last file must note that its newest event came at
    /// <see cref="StoreSegment.NewestAt"/>.</returns>
    public bool Update(List<StoreSegment> segments, long wallTime, Instant now)
    {
        bool isNoteDue = false;
        foreach (StoreSegment segment in segments)
        {
            if (segment.End > _end)
            {
                segment.GotAt = now;
            }

            if (segment.GotAt is { } got)
            {
                long newestAt = wallTime - (long)(now - got).TotalMilliseconds;
                isNoteDue = Math.Abs(newestAt - segment.NewestAt) > Tolerance.TotalMilliseconds;
                segment.NewestAt = newestAt;
            }

            bool isOld = wallTime - segment.NewestAt > ageMax.TotalMilliseconds;
            segment.OldSince = isOld ? Instant.Min(segment.OldSince, now) : Instant.Never;
        }

        _end = segments[^1].End;
        return isNoteDue && segments[^1].GotAt is not null;
    }

    public bool IsTooOld(StoreSegment segment, Instant now)
    {
        if (segment.OldSince == Instant.Never)
        {
            return false;
        }

        // Only the age of a file from an earlier run depends on the wall clock.
        return segment.GotAt is not null || now - segment.OldSince >= Timeout;
    }
}

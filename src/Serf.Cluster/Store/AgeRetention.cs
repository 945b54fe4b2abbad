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
    // Long enough for a clock that is set over the network after boot.
    private static readonly TimeSpan _timeoutMax = TimeSpan.FromHours(1);

    // A difference that is worth a record in the file.
    private static readonly TimeSpan _tolerance = TimeSpan.FromMinutes(1);

    private readonly TimeSpan _timeout = ageMax < _timeoutMax ? ageMax : _timeoutMax;
    private ulong _end = end;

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
                isNoteDue = Math.Abs(newestAt - segment.NewestAt) > _tolerance.TotalMilliseconds;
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
        return segment.GotAt is not null || now - segment.OldSince >= _timeout;
    }
}

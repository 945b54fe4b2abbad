using System;
using Serf.Primitives;

namespace Serf.Cluster.Members;

/// <summary>
/// How long at least one node of the cluster has run (<c>docs/protocol/absence.md#uptime</c>). It advances with the
/// monotonic clock, is stored across restarts, and takes the highest value that a peer shows. A node that returns
/// learns from it whether the others have run meanwhile, or were switched off too.
/// </summary>
internal sealed class ClusterUptime(RecentIntents intents, Removals removals)
{
    /// <summary>Thirty years, in milliseconds. The difference of two instants must not overflow.</summary>
    public const ulong ValueMax = 30UL * 365 * 24 * 3600 * 1000;

    // When the value would have been 0. Null on a node that neither stores the uptime nor has heard it.
    private Instant? _origin;
    private Instant _resumedAt = Instant.LongAgo;

    // All absences that this node knows at second hand were measured against this uptime.
    private bool _measuresAbsences;

    /// <returns>Milliseconds; 0 if this node has no uptime.</returns>
    public ulong ValueAt(Instant now) =>
        _origin is { } origin ? (ulong)Math.Clamp((long)(now - origin).TotalMilliseconds, 1, (long)ValueMax) : 0;

    /// <summary>Before the start: continues from the value in the file of members, which may be 0 for none.</summary>
    public void Resume(ulong stored, Instant now)
    {
        _origin = now + -SpanOf(stored);
        _resumedAt = now;
        _measuresAbsences = stored > 0;
    }

    /// <summary>A peer has sent its state. If it is ahead, the absences that this node knows become longer.</summary>
    /// <param name="peer">Its uptime; 0 for none.</param>
    /// <param name="hasAbsences">The state describes absent members.</param>
    /// <returns>How much the ages in that state fall short, because the peer was down while others ran.</returns>
    public TimeSpan Witness(ulong peer, bool hasAbsences, Instant now)
    {
        if (peer == 0)
        {
            // The ages from such a peer are up to date, and must not grow when this node catches up.
            _measuresAbsences &= !hasAbsences;
            return TimeSpan.Zero;
        }

        TimeSpan lead = SpanOf(peer) - SpanOf(ValueAt(now));
        if (lead <= TimeSpan.Zero)
        {
            return -lead;
        }

        _origin = now + -SpanOf(peer);
        if (_measuresAbsences)
        {
            intents.LengthenAbsences(lead);
            removals.Age(lead, _resumedAt, now);
        }

        return TimeSpan.Zero;
    }

    private static TimeSpan SpanOf(ulong value) => TimeSpan.FromMilliseconds((long)Math.Min(value, ValueMax));
}

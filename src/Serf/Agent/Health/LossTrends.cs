using System;
using System.Collections.Generic;
using Serf.Cluster.Health;
using Serf.Primitives;

namespace Serf.Agent.Health;

/// <summary>Tells from the totals since the start whether the node loses events or pings at present.</summary>
internal sealed class LossTrends
{
    /// <summary>The time between two calls of <see cref="RecordPings"/>.</summary>
    public static readonly TimeSpan PingWindow = TimeSpan.FromMinutes(5);

    // One bad window may be a member that has failed, or a short outage of the network.
    private const int LossyWindowCountMin = 2;
    private const int LostPingPercentMax = 10;

    // Long enough for any monitor to see it.
    private static readonly TimeSpan _lossLifetime = TimeSpan.FromMinutes(10);

    private ulong _lostEventCount;
    private ulong _recoveredCount;
    private Instant _lossEndsAt = Instant.LongAgo;
    private long _pingCount;
    private long _lostPingCount;
    private int _lossyWindowCount;

    /// <param name="recoveredTotal">Those of them that have arrived after all.</param>
    public void RecordLostEvents(ulong total, ulong recoveredTotal, Instant now)
    {
        if (total > _lostEventCount)
        {
            _lossEndsAt = now + _lossLifetime;
        }

        (_lostEventCount, _recoveredCount) = (total, recoveredTotal);
    }

    public void RecordPings(long total, long lostTotal)
    {
        bool isLossy = 100 * (lostTotal - _lostPingCount) > LostPingPercentMax * (total - _pingCount);
        _lossyWindowCount = isLossy ? _lossyWindowCount + 1 : 0;
        (_pingCount, _lostPingCount) = (total, lostTotal);
    }

    public void AddTo(List<NodeFault> faults, Instant now)
    {
        if (_lossyWindowCount >= LossyWindowCountMin)
        {
            faults.Add(new(Alarm.PingsLost));
        }

        ulong missingCount = _lostEventCount - _recoveredCount;
        if (now < _lossEndsAt && missingCount > 0)
        {
            faults.Add(new(Alarm.EventsLost, reason: $"{missingCount} since the start of the agent"));
        }
    }
}

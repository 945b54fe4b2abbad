using System;
using Serf.Primitives;

namespace Serf.Swim.FailureDetection;

/// <summary>
/// The time that this node has lost, because the node or its machine was overloaded. The node could not hear
/// answers during that time, and does not blame other members for it.
/// </summary>
internal sealed class LocalLag
{
    // Lost time decays with age, to about a third after this time.
    private static readonly TimeSpan _memory = TimeSpan.FromSeconds(2);

    // The pause is this many times the lost time. A node that gets no CPU for an eighth of its time waits the
    // longest.
    private const int DelayFactor = 8;
    private static readonly TimeSpan _delayMax = TimeSpan.FromSeconds(2);

    private TimeSpan _recent;
    private Instant _recentAt;

    /// <summary>All time that was lost.</summary>
    public TimeSpan Total { get; private set; }

    public void Add(TimeSpan time, Instant now)
    {
        Total += time;
        _recent = Recent(now) + time;
        _recentAt = now;
    }

    /// <summary>How long news waits, so that fewer and fuller packets carry it.</summary>
    public TimeSpan Pause(Instant now)
    {
        TimeSpan delay = DelayFactor * Recent(now);
        return delay < _delayMax ? delay : _delayMax;
    }

    private TimeSpan Recent(Instant now) =>
        _recent == TimeSpan.Zero ? _recent : _recent * Math.Exp((_recentAt - now) / _memory);
}

/// <summary>Extends a time limit of another member by the time that this node loses meanwhile.</summary>
/// <param name="max">Longest extension, because a node that always lags must notice failures, too.</param>
internal struct LagExtension(LocalLag lag, TimeSpan max)
{
    // The member may run on the same machine, and wait longer than this node: a process that has just started
    // needs much more time than the rest.
    private const int Timeout = 8;

    private TimeSpan _seen = lag.Total;
    private TimeSpan _left = max;

    /// <summary>Called when the limit has passed.</summary>
    /// <returns>The time to add to the limit; zero if the node was on time.</returns>
    public TimeSpan Take()
    {
        TimeSpan extension = Timeout * (lag.Total - _seen);
        extension = extension < _left ? extension : _left;
        _seen = lag.Total;
        _left -= extension;
        return extension;
    }
}

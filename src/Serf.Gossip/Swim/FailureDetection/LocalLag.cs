using System;
using Serf.Primitives;

namespace Serf.Swim.FailureDetection;

/// <summary>
/// The time that this node has lost, because the node or its machine was overloaded. The node could not hear
/// answers during that time, and does not blame other members for it.
/// </summary>
internal sealed class LocalLag
{
    /// <summary>From this <see cref="Lateness"/> on, the node is short of CPU time.</summary>
    public static readonly TimeSpan OverloadLateness = TimeSpan.FromMilliseconds(50);

    // Lost time decays with age, to about a third after this time.
    private static readonly TimeSpan _memory = TimeSpan.FromSeconds(2);

    // The pause is this many times the lost time. A node that gets no CPU for an eighth of its time waits the
    // longest.
    private const int DelayFactor = 8;
    private static readonly TimeSpan _delayMax = TimeSpan.FromSeconds(2);

    // One late timer doubles the lateness and adds this much, at most. A single pause is no overload.
    private static readonly TimeSpan _latenessStep = TimeSpan.FromMilliseconds(100);

    private TimeSpan _lateness;
    private TimeSpan _recent;
    private Instant _recentAt;

    /// <summary>All time that was lost.</summary>
    public TimeSpan Total { get; private set; }

    public void Add(TimeSpan time, Instant now)
    {
        Total += time;
        TimeSpan before = Lateness(Instant.Max(now + -time, _recentAt));
        TimeSpan sample = Min(Min(time, _delayMax), (2 * before) + _latenessStep);
        _lateness = sample > Lateness(now) ? sample : Lateness(now);
        _recent = Decayed(_recent, now) + time;
        _recentAt = now;
    }

    /// <summary>How long news waits, so that fewer and fuller packets carry it.</summary>
    public TimeSpan Pause(Instant now) => Min(DelayFactor * Decayed(_recent, now), _delayMax);

    /// <summary>
    /// The longest recent wait for the processor. Unlike the sum of all waits, it tells an overloaded machine from
    /// a busy one.
    /// </summary>
    public TimeSpan Lateness(Instant now) => Decayed(_lateness, now);

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private TimeSpan Decayed(TimeSpan time, Instant now) =>
        time == TimeSpan.Zero ? time : time * Math.Exp((_recentAt - now) / _memory);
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

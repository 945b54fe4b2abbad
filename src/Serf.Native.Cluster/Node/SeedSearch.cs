using System;
using Serf.Primitives;

namespace Serf.Native.Node;

/// <summary>
/// When a node tries its join addresses after a member has gone. Nobody looks for a member that has left, and the first
/// node of a cluster may return without knowing any other. Node thread only.
/// </summary>
internal sealed class SeedSearch(ulong seed)
{
    // The delay is this fraction of the member's absence.
    private const int DelayDivisor = 8;

    private static readonly TimeSpan _delayMin = TimeSpan.FromSeconds(1);

    // By then the delay has reached the interval of the core's own search.
    private static readonly TimeSpan _duration = TimeSpan.FromMinutes(4);

    private Prng _random = new(seed);
    private Instant _goneAt;

    public Instant NextDeadline { get; private set; } = Instant.Never;

    public void OnMemberGone(int aliveCount, Instant now)
    {
        _goneAt = now;
        NextDeadline = Instant.Min(NextDeadline, NextAfter(aliveCount, now));
    }

    /// <returns>Whether to try the addresses now.</returns>
    public bool Advance(int aliveCount, Instant now)
    {
        if (NextDeadline > now)
        {
            return false;
        }

        NextDeadline = now - _goneAt < _duration ? NextAfter(aliveCount, now) : Instant.Never;
        return true;
    }

    // One member's success is enough, so a cluster of any size makes about two attempts in each delay.
    private Instant NextAfter(int aliveCount, Instant now)
    {
        TimeSpan delay = TimeSpan.FromTicks(Math.Max((now - _goneAt).Ticks / DelayDivisor, _delayMin.Ticks));
        return now + (delay / 2) + _random.NextDelay(delay * aliveCount);
    }
}

using System;
using Serf.Hosts;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>
/// Pings the service manager twice in each watchdog period, from the node thread. If that thread hangs, the
/// pings stop, and the manager restarts the agent.
/// </summary>
internal sealed class ServiceWatchdog(Action ping, TimeSpan period) : ILoopTimer
{
    private static readonly TimeSpan _shortestInterval = TimeSpan.FromMilliseconds(10);

    private readonly TimeSpan _interval = period / 2 > _shortestInterval ? period / 2 : _shortestInterval;

    public Instant NextDeadline { get; private set; }

    public void Advance(Instant now)
    {
        if (now >= NextDeadline)
        {
            NextDeadline = now + _interval;
            ping();
        }
    }
}

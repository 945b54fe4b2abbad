using System;
using Serf.Cluster;
using Serf.Host;
using Serf.Primitives;

namespace Serf.Tests.Host;

/// <summary>The clocks of this machine, for the core.</summary>
internal sealed class SystemClock : IHostClock
{
    public Instant Now => MonotonicClock.Now;

    public long WallTime => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
}

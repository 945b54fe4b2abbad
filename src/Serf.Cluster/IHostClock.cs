using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>The clocks of a host, for any thread that it runs handlers on.</summary>
internal interface IHostClock
{
    Instant Now { get; }

    /// <summary>Milliseconds since 1970.</summary>
    long WallTime { get; }
}

using System;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>The clocks, the random numbers and the thread of a node: real ones, or simulated ones.</summary>
internal interface IPlatform : IHostClock
{
    IEntropy Entropy { get; }

    /// <summary>Runs work on the node's thread later, in the order of the calls. For other threads.</summary>
    void Post(Action<Instant> work);

    /// <summary>As <see cref="Post"/>, for work that is no reason to wake the thread.</summary>
    void PostWithoutWaking(Action<Instant> work) => Post(work);
}

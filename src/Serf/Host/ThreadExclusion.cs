using System.Threading;
using Serf.Cluster.Results.Failed;

namespace Serf.Host;

/// <summary>A lock for an object of the core, which has none of its own.</summary>
internal sealed class ThreadExclusion : IExclusion
{
    private readonly Lock _lock = new();

    public void Enter() => _lock.Enter();

    public void Exit() => _lock.Exit();
}

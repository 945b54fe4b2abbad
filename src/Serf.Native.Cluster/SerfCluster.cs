using System.Threading;
using System.Threading.Tasks;
using Serf.Native.Embedded;
using Serf.Native.Front;

namespace Serf.Native;

/// <summary>Starts a node inside this process, or connects to a running agent.</summary>
public static partial class SerfCluster
{
    /// <summary>
    /// Starts a node inside this process. Returns once its ports are open. The node joins in the background, and
    /// events, queries and claims wait for that: see <see cref="SerfNodeOptions.JoinTimeout"/>.
    /// </summary>
    /// <exception cref="System.ArgumentException">An option is invalid.</exception>
    /// <exception cref="ClusterException">The address or the data directory cannot be used.</exception>
    public static async Task<ISerfCluster> StartAsync(SerfNodeOptions options, CancellationToken cancel = default) =>
        await OpenAsync(new EmbeddedNode(options), options.Hooks(), cancel).ConfigureAwait(false);

    internal static async Task<ISerfCluster> OpenAsync(
        IClusterBackend backend, ClusterHooks hooks, CancellationToken cancel)
    {
        ClusterFront front = new(hooks);
        await front.StartAsync(backend, cancel).ConfigureAwait(false);
        return front;
    }
}

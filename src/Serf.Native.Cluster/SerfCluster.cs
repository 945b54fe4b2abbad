using System.Threading;
using System.Threading.Tasks;
using Serf.Native.Front;

namespace Serf.Native;

/// <summary>Starts a node inside this process, or connects to a running agent.</summary>
public static partial class SerfCluster
{
    internal static async Task<ISerfCluster> OpenAsync(IClusterBackend backend, CancellationToken cancel)
    {
        ClusterFront front = new(new ClusterHooks());
        await front.StartAsync(backend, cancel).ConfigureAwait(false);
        return front;
    }
}

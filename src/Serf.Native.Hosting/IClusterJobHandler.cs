using System.Threading;
using System.Threading.Tasks;

namespace Serf.Native;

/// <summary>A service that runs the jobs of a queue, each in a new scope.</summary>
public interface IClusterJobHandler
{
    /// <summary>Runs one job. An exception is logged, and fails this attempt.</summary>
    /// <param name="job">The job.</param>
    /// <param name="cancel">
    /// Canceled at the job's timeout or cancellation, the host's shutdown timeout, or the agent's loss. After that, the
    /// run is no success, even if the handler returns.
    /// </param>
    /// <returns>A task that ends when the job is done.</returns>
    /// <exception cref="FatalHandlerException">The job is bad, and gets no automatic retry.</exception>
    ValueTask HandleAsync(ClusterJob job, CancellationToken cancel);
}

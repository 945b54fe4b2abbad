using System;
using System.Threading;
using System.Threading.Tasks;
using Serf.Jobs.Rpc;
using Serf.Primitives;

namespace Serf.Native.Front;

/// <summary>An <see cref="IClusterBackend"/> that has work queues.</summary>
internal interface IJobBackend
{
    /// <summary>Why a handler takes no jobs; null unless the agent refuses one.</summary>
    string? HandlerRefusal { get; }

    ValueTask<JobReceipt> SendJobAsync(OutgoingJob outgoing, CancellationToken cancel);

    ValueTask<JobResult> WaitForJobAsync(string id, CancellationToken cancel);

    /// <returns>False if the job has ended already.</returns>
    ValueTask<bool> CancelJobAsync(string id, CancellationToken cancel);

    /// <returns>False if the job is known, and has not failed.</returns>
    ValueTask<bool> RetryJobAsync(string id, CancellationToken cancel);

    /// <param name="feed">The worker ends when this stops.</param>
    ValueTask<IJobWorker> HandleJobsAsync(
        WorkRequest work, Func<ClusterJob, CancellationToken, ValueTask> handler, ClusterFeed feed,
        CancellationToken cancel);
}

/// <summary>A job with its checked <see cref="SendJobOptions"/>.</summary>
/// <param name="Key">Empty for none.</param>
/// <param name="Delay">Zero for none.</param>
internal sealed record OutgoingJob(OutgoingEvent Event, ByteString Key, TimeSpan Delay);

/// <summary>A handler for jobs. Its disposal is a stop without a limit.</summary>
internal interface IJobWorker : IAsyncDisposable
{
    /// <summary>Takes no further job, and waits for the running ones.</summary>
    /// <param name="limit">Cancels the running jobs, and gives them back.</param>
    Task StopAsync(CancellationToken limit);
}

using System;
using System.Diagnostics;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Marks;
using Serf.Jobs.Rpc;
using Serf.Primitives;

namespace Serf.Native.Front;

// The calls for work queues.
internal sealed partial class ClusterFront
{
    public async ValueTask<string> SendJobAsync(
        string queue, ReadOnlyMemory<byte> payload, CancellationToken cancel = default) =>
        (await SendJobAsync(queue, payload, new SendJobOptions(), cancel).ConfigureAwait(false)).Id;

    public async ValueTask<JobReceipt> SendJobAsync(
        string queue, ReadOnlyMemory<byte> payload, SendJobOptions options, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (options.Key is "")
        {
            throw new ArgumentException("The key must not be empty.", nameof(options));
        }

        if (JobDelay.ErrorOf(options.Delay) is { } error)
        {
            throw new ArgumentOutOfRangeException(nameof(options), options.Delay, $"The job was not sent: {error}.");
        }

        JobReceipt? receipt = null;
        OutgoingJob outgoing = new(
            CallArguments.Job(queue, payload), ByteString.FromText(options.Key ?? ""), options.Delay);
        using Activity? activity = JobActivities.StartSend(queue);
        try
        {
            await CallAsync(
                outgoing,
                async (backend, job, stop) =>
                    receipt = await JobsOf(backend).SendJobAsync(job, stop).ConfigureAwait(false),
                cancel).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            activity?.SetStatus(ActivityStatusCode.Error, exception.Message);
            throw;
        }

        activity?.SetJobId(receipt!.Id);
        Feed.JobMetrics?.CountSent(queue);
        return receipt!;
    }

    public ValueTask<JobResult> WaitForJobAsync(string id, CancellationToken cancel = default) =>
        CallForJobAsync(id, static (jobs, job, stop) => jobs.WaitForJobAsync(job, stop), cancel);

    public ValueTask<bool> CancelJobAsync(string id, CancellationToken cancel = default) =>
        CallForJobAsync(id, static (jobs, job, stop) => jobs.CancelJobAsync(job, stop), cancel);

    public ValueTask<bool> RetryJobAsync(string id, CancellationToken cancel = default) =>
        CallForJobAsync(id, static (jobs, job, stop) => jobs.RetryJobAsync(job, stop), cancel);

    public async ValueTask<IAsyncDisposable> HandleJobsAsync(
        string queue, Func<ClusterJob, CancellationToken, ValueTask> handler, JobOptions? options = null,
        CancellationToken cancel = default) =>
        await HandleJobsAsync(ToWork(queue, label: "", options), handler, cancel).ConfigureAwait(false);

    /// <summary>Unlike other calls, this does not wait for a join: the agent does that before it takes a job.</summary>
    public async ValueTask<IJobWorker> HandleJobsAsync(
        WorkRequest work, Func<ClusterJob, CancellationToken, ValueTask> handler, CancellationToken cancel)
    {
        ArgumentNullException.ThrowIfNull(handler);
        ThrowIfStopped();
        if (Backend is null)
        {
            await CallAsync(0, static (_, _, _) => default, cancel).ConfigureAwait(false);
        }

        return await JobsOf(Backend!).HandleJobsAsync(work, handler, Feed, cancel).ConfigureAwait(false);
    }

    /// <summary>Checks and copies the arguments of a handler for jobs.</summary>
    /// <param name="label">The name of the handler in results and lists.</param>
    public static WorkRequest ToWork(string queue, string label, JobOptions? options)
    {
        options ??= new();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Concurrency, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Concurrency, Limits.HandlerCountMax);
        ArgumentOutOfRangeException.ThrowIfNegative(options.Retries ?? 0, nameof(options));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(
            options.Retries ?? 0, HandlerOptions.RetryCountMax, nameof(options));
        if (options.Timeout is { } timeout && (timeout <= TimeSpan.Zero || timeout.TotalDays > 365))
        {
            throw new ArgumentOutOfRangeException(
                nameof(options), timeout, "The timeout must be above 0, and at most a year.");
        }

        if (options.Backoff is { } backoff && !new RetryBackoff(backoff.First, backoff.Max).IsValid)
        {
            throw new ArgumentOutOfRangeException(nameof(options), $"The backoff needs {RetryBackoff.Rule}.");
        }

        if (options is { Backoff: not null, Retries: 0 })
        {
            throw new ArgumentException("A backoff needs retries. Set Retries above 0.", nameof(options));
        }

        return new()
        {
            Name = CallArguments.Name(queue),
            Handler = label[..Math.Min(label.Length, WorkRequest.HandlerLengthMax)],
            Concurrency = options.Concurrency,
            AttemptCount = options.Retries + 1 ?? 0,
            BackoffFirst = options.Backoff?.First ?? TimeSpan.Zero,
            BackoffMax = options.Backoff?.Max ?? TimeSpan.Zero,
            Timeout = options.Timeout ?? TimeSpan.Zero,
        };
    }

    private static IJobBackend JobsOf(IClusterBackend backend) =>
        backend as IJobBackend ?? throw ClusterErrors.NoJobs();

    private async ValueTask<T> CallForJobAsync<T>(
        string id, Func<IJobBackend, string, CancellationToken, ValueTask<T>> call, CancellationToken cancel)
    {
        ArgumentNullException.ThrowIfNull(id);
        T? result = default;
        await CallAsync(
            EventId.TryParse(id, out _) ? id : throw new ArgumentException("This is not the ID of a job.", nameof(id)),
            async (backend, job, stop) => result = await call(JobsOf(backend), job, stop).ConfigureAwait(false),
            cancel).ConfigureAwait(false);
        return result!;
    }
}

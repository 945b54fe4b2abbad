using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Serf.Jobs.Rpc;
using Serf.Native.Front;

namespace Serf.Native;

/// <summary>Takes jobs from the end of the application's start to the beginning of its stop.</summary>
internal sealed class JobService(
    ISerfCluster cluster, IEnumerable<JobRegistration> handlers, IServiceScopeFactory scopes,
    IHostApplicationLifetime lifetime) : IHostedLifecycleService
{
    private readonly List<IJobWorker> _workers = [];
    private Task _stopped = Task.CompletedTask;

    public async Task StartedAsync(CancellationToken cancellationToken)
    {
        ClusterFront front = cluster as ClusterFront ?? throw new InvalidOperationException(
            "Job handlers need an ISerfCluster from AddSerf, SerfCluster or TestCluster.");
        foreach ((WorkRequest work, Type handler) in handlers)
        {
            _workers.Add(await front
                .HandleJobsAsync(work, (job, cancel) => RunAsync(handler, job, cancel), cancellationToken)
                .ConfigureAwait(false));
        }

        // Other services may stop before this one, and take their time.
        lifetime.ApplicationStopping.Register(() => _ = StoppingAsync(CancellationToken.None));
    }

    /// <summary>The running jobs end while other services prepare their stop.</summary>
    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        _stopped = Task.WhenAll(_workers.Select(worker => worker.StopAsync(cancellationToken)));
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => _stopped;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async ValueTask RunAsync(Type handler, ClusterJob job, CancellationToken cancel)
    {
        AsyncServiceScope scope = scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            IClusterJobHandler service = (IClusterJobHandler)scope.ServiceProvider.GetRequiredService(handler);
            await service.HandleAsync(job, cancel).ConfigureAwait(false);
        }
    }
}

internal sealed record JobRegistration(WorkRequest Work, Type Handler);

using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Serf.Native.Client;
using Serf.Native.Embedded;
using Serf.Native.Front;

namespace Serf.Native;

/// <summary>Starts the node before the services of the host, or at its first use, and stops it after them.</summary>
internal sealed class ClusterService(
    ISerfCluster cluster,
    IOptions<SerfHostingOptions> options,
    IEnumerable<HandlerRegistration> handlers,
    IEnumerable<JobRegistration> jobHandlers,
    ILogger<ClusterService> logger,
    IServiceProvider services) : IHostedLifecycleService
{
    // For handlers that were canceled. One that ignores its token must not block the exit.
    private static readonly TimeSpan _cancelTimeout = TimeSpan.FromSeconds(2);

    private readonly List<IAsyncDisposable> _running = [];
    private readonly TaskCompletionSource _applicationStarted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private Task? _start;

    /// <summary>Starts the node once. All callers get the same result.</summary>
    public Task StartNodeAsync()
    {
        lock (_lock)
        {
            return _start ??= OpenAsync();
        }
    }

    public Task StartingAsync(CancellationToken cancellationToken) => StartNodeAsync().WaitAsync(cancellationToken);

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        IHostApplicationLifetime lifetime = services.GetRequiredService<IHostApplicationLifetime>();
        lifetime.ApplicationStarted.Register(() => _applicationStarted.TrySetResult());
        (cluster as ClusterFront)?.Feed.ApplicationStopping = lifetime.ApplicationStopping;
        return Task.CompletedTask;
    }

    /// <summary>
    /// Handlers finish while they can still use the node, and before the host disposes of their services. After
    /// the shutdown timeout, the node has only a moment to leave.
    /// </summary>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        if (cluster is ClusterFront front && _applicationStarted.Task.IsCompleted)
        {
            await front.DrainAsync().WaitAsync(cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        using (cancellationToken.Register(() => (cluster as ClusterFront)?.Backend?.Hurry()))
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
        }

        await Task.WhenAll(_running.Select(static handler => handler.DisposeAsync().AsTask()))
            .WaitAsync(_cancelTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private static InvalidOperationException NoHandlers() =>
        new("Event handlers need an ISerfCluster from AddSerf, SerfCluster or TestCluster.");

    private static IClusterBackend NewBackend(SerfHostingOptions options) => string.IsNullOrEmpty(options.Agent)
        ? new EmbeddedNode(options.Node)
        : new AgentClient(new()
        {
            Address = options.Agent,
            Token = options.Token,
            Signer = options.Node.NewSigner(TimeProvider.System),
            ConnectsLater = true,
            JoinTimeout = options.Node.JoinTimeout,
        });

    private async Task OpenAsync()
    {
        ClusterFront? front = cluster as ClusterFront;
        front?.Feed.JobMetrics = services.GetRequiredService<ClusterTelemetry>().Jobs;
        bool isEmbedded = front is { Backend: null }
            ? string.IsNullOrEmpty(options.Value.Agent)
            : front is { Backend: not IJobBackend };
        if (isEmbedded && jobHandlers.Any())
        {
            throw ClusterErrors.NoJobs();
        }

        front?.Feed.Application = services.GetService<IHostEnvironment>()?.ApplicationName ?? "";
        foreach (HandlerRegistration added in handlers.Distinct())
        {
            _running.Add((front ?? throw NoHandlers()).AddHandler(
                added.Name, added.Label, (one, cancel) => RunAsync(added.Handler, one, cancel), added.Options));
        }

        if (_running.Count > 0)
        {
            await front!.AnnounceHandlersAsync().ConfigureAwait(false);
        }

        if (front is { Backend: null })
        {
            if (options.Value.Warning() is { } warning)
            {
                logger.SettingWithoutEffect(warning);
            }

            await front.StartAsync(NewBackend(options.Value), CancellationToken.None).ConfigureAwait(false);
        }
    }

    private async ValueTask RunAsync(Type handler, ClusterEvent received, CancellationToken cancel)
    {
        await _applicationStarted.Task.WaitAsync(cancel).ConfigureAwait(false);
        AsyncServiceScope scope = services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            IClusterEventHandler service = (IClusterEventHandler)scope.ServiceProvider.GetRequiredService(handler);
            await service.HandleAsync(received, cancel).ConfigureAwait(false);
        }
    }
}

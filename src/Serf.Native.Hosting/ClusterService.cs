using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Serf.Native.Client;
using Serf.Native.Embedded;
using Serf.Native.Front;

namespace Serf.Native;

/// <summary>Starts the node before the services of the host, and stops it after them.</summary>
internal sealed class ClusterService(
    ISerfCluster cluster,
    IOptions<SerfHostingOptions> options,
    IEnumerable<HandlerRegistration> handlers,
    IServiceScopeFactory scopes) : IHostedLifecycleService
{
    private readonly List<IAsyncDisposable> _running = [];

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        ClusterFront? front = cluster as ClusterFront;
        foreach ((string? name, Type handler) in handlers.Distinct())
        {
            _running.Add(await (front ?? throw NoHandlers())
                .HandleAsync(name, handler.Name, (one, cancel) => RunAsync(handler, one, cancel), cancellationToken)
                .ConfigureAwait(false));
        }

        if (front is { Backend: null })
        {
            await front.StartAsync(NewBackend(options.Value), cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Handlers end before the host disposes of the services that they use.</summary>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await cluster.DisposeAsync().AsTask().WaitAsync(cancellationToken).ConfigureAwait(false);
        await Task.WhenAll(_running.Select(static handler => handler.DisposeAsync().AsTask()))
            .WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private static InvalidOperationException NoHandlers() =>
        new("Event handlers need an ISerfCluster from AddSerf, SerfCluster or TestCluster.");

    private static IClusterBackend NewBackend(SerfHostingOptions options) => string.IsNullOrEmpty(options.Agent)
        ? new EmbeddedNode(options.Node)
        : new AgentClient(new SerfClientOptions { Address = options.Agent, Token = options.Token });

    private async ValueTask RunAsync(Type handler, ClusterEvent received, CancellationToken cancel)
    {
        AsyncServiceScope scope = scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            IClusterEventHandler service = (IClusterEventHandler)scope.ServiceProvider.GetRequiredService(handler);
            await service.HandleAsync(received, cancel).ConfigureAwait(false);
        }
    }
}

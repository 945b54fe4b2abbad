using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;
using Serf.Native.Front;

namespace Serf.Native;

/// <summary>
/// Resolves services from the members' tags. The change token belongs to this class and not to a provider, because
/// YARP keeps waiting on a token after service discovery has disposed of the idle provider.
/// </summary>
internal sealed class ServiceDirectory(
    ISerfCluster cluster, IOptions<SerfHostingOptions> options, ILogger<ServiceDirectory> logger)
    : BackgroundService, IServiceEndpointProviderFactory
{
    // A service keeps its last endpoints for this long. While an agent restarts, they still answer.
    private static readonly TimeSpan _keepTime = TimeSpan.FromSeconds(30);

    private readonly TimeProvider _time = (cluster as ClusterFront)?.Feed.Time ?? TimeProvider.System;
    private readonly Lock _lock = new();

    // By key: since when a listed service has had no endpoints.
    private readonly Dictionary<string, long> _missingSince = new(StringComparer.OrdinalIgnoreCase);
    private ITimer? _expiry;
    private volatile Listing _listing = new([], new());

    public bool TryCreateProvider(
        ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        provider = new Provider(this, query, options.Value.UseServiceHostName);
        return true;
    }

    /// <summary>The first request may come before the watch has begun.</summary>
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _expiry = _time.CreateTimer(_ => Update(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Update();
        return base.StartAsync(cancellationToken);
    }

    public override void Dispose()
    {
        _expiry?.Dispose();
        base.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await foreach (MemberList _ in cluster.WatchMembersAsync(stoppingToken).ConfigureAwait(false))
            {
                Update();
            }
        }
        catch (Exception error) when (error is ClusterException or ObjectDisposedException)
        {
            // The node has stopped, which is logged elsewhere. The last endpoints are better than none.
        }
    }

    private static bool AreEqual(Dictionary<string, HashSet<Uri>> first, Dictionary<string, HashSet<Uri>> second)
    {
        foreach ((string key, HashSet<Uri> urls) in first)
        {
            if (!second.TryGetValue(key, out HashSet<Uri>? others) || !urls.SetEquals(others))
            {
                return false;
            }
        }

        return first.Count == second.Count;
    }

    private void Update()
    {
        Listing old;
        lock (_lock)
        {
            old = _listing;
            Dictionary<string, HashSet<Uri>> services = ServiceTags.Read(cluster.Members);
            KeepLastEndpoints(old.Services, services);
            if (AreEqual(old.Services, services))
            {
                return;
            }

            _listing = new Listing(services, new());
        }

        try
        {
            old.Outdated.Cancel();
        }
        catch (AggregateException error)
        {
            logger.CallbackFailed(error);
        }
    }

    private void KeepLastEndpoints(Dictionary<string, HashSet<Uri>> old, Dictionary<string, HashSet<Uri>> services)
    {
        long now = _time.GetTimestamp();
        TimeSpan? next = null;
        foreach ((string key, HashSet<Uri> urls) in old)
        {
            long since = _missingSince.Remove(key, out long earlier) ? earlier : now;
            TimeSpan left = _keepTime - _time.GetElapsedTime(since, now);
            if (left > TimeSpan.Zero && services.TryAdd(key, urls))
            {
                _missingSince[key] = since;
                next = next < left ? next : left;
            }
        }

        _expiry!.Change(next ?? Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    private sealed record Listing(Dictionary<string, HashSet<Uri>> Services, CancellationTokenSource Outdated);

    private sealed class Provider(ServiceDirectory directory, ServiceEndpointQuery query, bool namesHost)
        : IServiceEndpointProvider, IHostNameFeature
    {
        public string HostName => query.ServiceName;

        public ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
        {
            Listing listing = directory._listing;
            endpoints.AddChangeToken(new CancellationChangeToken(listing.Outdated.Token));
            if (listing.Services.TryGetValue(ServiceTags.KeyOf(query.ServiceName), out HashSet<Uri>? urls))
            {
                foreach (Uri url in Select(urls))
                {
                    ServiceEndpoint endpoint = ServiceEndpoint.Create(new UriEndPoint(url));
                    if (namesHost && url.Scheme == Uri.UriSchemeHttps)
                    {
                        endpoint.Features.Set<IHostNameFeature>(this);
                    }

                    endpoints.Endpoints.Add(endpoint);
                }
            }

            return ValueTask.CompletedTask;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        public override string ToString() => "Serf";

        private static bool Has(Uri url, string? scheme) =>
            string.IsNullOrEmpty(scheme) || url.Scheme.Equals(scheme, StringComparison.OrdinalIgnoreCase);

        /// <summary>With <c>https+http</c>, the first scheme with endpoints. Their name is their scheme.</summary>
        private List<Uri> Select(HashSet<Uri> urls)
        {
            List<Uri> named = [.. urls];
            named.RemoveAll(url => !Has(url, query.EndpointName));
            foreach (string scheme in query.IncludedSchemes)
            {
                if (named.FindAll(url => Has(url, scheme)) is [_, ..] found)
                {
                    return found;
                }
            }

            return query.IncludedSchemes.Count == 0 ? named : [];
        }
    }
}

using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;

namespace Serf.Native;

/// <summary>
/// Resolves services from the members' tags. The change token belongs to this class and not to a provider, because
/// YARP keeps waiting on a token after service discovery has disposed of the idle provider.
/// </summary>
internal sealed class ServiceDirectory(ISerfCluster cluster, ILogger<ServiceDirectory> logger)
    : BackgroundService, IServiceEndpointProviderFactory
{
    private volatile Listing _listing = new([], new());

    public bool TryCreateProvider(
        ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        provider = new Provider(this, query);
        return true;
    }

    /// <summary>The first request may come before the watch has begun.</summary>
    public override Task StartAsync(CancellationToken cancellationToken)
    {
        Update(cluster.Members);
        return base.StartAsync(cancellationToken);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await foreach (MemberList members in cluster.WatchMembersAsync(stoppingToken).ConfigureAwait(false))
            {
                Update(members);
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

    private void Update(MemberList members)
    {
        Listing old = _listing;
        Dictionary<string, HashSet<Uri>> services = ServiceTags.Read(members);
        if (AreEqual(old.Services, services))
        {
            return;
        }

        _listing = new Listing(services, new());
        try
        {
            old.Outdated.Cancel();
        }
        catch (AggregateException error)
        {
            logger.CallbackFailed(error);
        }
    }

    private sealed record Listing(Dictionary<string, HashSet<Uri>> Services, CancellationTokenSource Outdated);

    private sealed class Provider(ServiceDirectory directory, ServiceEndpointQuery query) : IServiceEndpointProvider
    {
        public ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
        {
            Listing listing = directory._listing;
            endpoints.AddChangeToken(new CancellationChangeToken(listing.Outdated.Token));
            if (listing.Services.TryGetValue(ServiceTags.KeyOf(query.ServiceName), out HashSet<Uri>? urls))
            {
                foreach (Uri url in Select(urls))
                {
                    endpoints.Endpoints.Add(ServiceEndpoint.Create(new UriEndPoint(url)));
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

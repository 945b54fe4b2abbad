using System;
using System.Collections.Generic;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.ServiceDiscovery;
using Serf.Native.Front;

namespace Serf.Native;

/// <summary>Adds a Serf cluster to a .NET host.</summary>
public static class SerfHostingExtensions
{
    /// <summary>
    /// Adds an <see cref="ISerfCluster"/>, which starts before the host's services and stops after them. It can be
    /// injected at any time: an earlier call starts it. An instance that is registered earlier is used instead.
    /// </summary>
    /// <param name="services">The services of a host.</param>
    /// <param name="section">
    /// Has <c>Agent</c> and <c>Token</c>, or the properties of <see cref="SerfNodeOptions"/>. An unknown key stops the
    /// start of the host.
    /// </param>
    public static SerfBuilder AddSerf(this IServiceCollection services, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return services.AddSerf(options => options.Read(section));
    }

    /// <inheritdoc cref="AddSerf(IServiceCollection, IConfiguration)" path="/summary"/>
    /// <param name="services">The services of a host.</param>
    /// <param name="configure">Runs after the settings of earlier calls have been applied.</param>
    public static SerfBuilder AddSerf(this IServiceCollection services, Action<SerfHostingOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        services.Configure(configure);
        services.TryAddSingleton<ClusterTelemetry>();
        services.TryAddSingleton<ISerfCluster>(static all =>
        {
            ClusterFront front = all.GetRequiredService<ClusterTelemetry>().NewFront();
            front.StartOnUse = () => all.GetRequiredService<ClusterService>().StartNodeAsync();
            return front;
        });
        services.TryAddSingleton<ClusterService>();
        services.AddHostedService(static all => all.GetRequiredService<ClusterService>());
        return new SerfBuilder(services);
    }

    /// <summary>
    /// Adds the check <c>serf</c>, which is meant for readiness. It is unhealthy until the node has joined, if it has
    /// stopped, without a connection to the agent, and while the agent refuses a handler for jobs.
    /// </summary>
    /// <param name="checks">The health checks of a host with <c>AddSerf</c>.</param>
    /// <param name="aliveMin">With fewer alive members, including this one, the check is degraded.</param>
    /// <param name="tags">The tags by which an endpoint can select the check.</param>
    public static IHealthChecksBuilder AddSerf(
        this IHealthChecksBuilder checks, int aliveMin = 1, IEnumerable<string>? tags = null)
    {
        ArgumentNullException.ThrowIfNull(checks);
        ArgumentOutOfRangeException.ThrowIfLessThan(aliveMin, 1);
        return checks.Add(new HealthCheckRegistration(
            "serf", all => new SerfHealthCheck(all.GetRequiredService<ISerfCluster>(), aliveMin), null, tags));
    }

    /// <summary>
    /// Lets service discovery resolve a name to the alive members that <see cref="SerfBuilder.Advertise"/> it. Other
    /// providers come after this one.
    /// </summary>
    /// <param name="services">The services of a host with <c>AddSerf</c>.</param>
    public static IServiceCollection AddSerfServiceEndpointProvider(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        int count = services.Count;
        services.TryAddSingleton<ServiceDirectory>();
        if (services.Count > count)
        {
            services.AddHostedService(static all => all.GetRequiredService<ServiceDirectory>());

            // The pass-through provider of AddServiceDiscovery resolves every name that has no endpoints yet.
            services.Insert(0, ServiceDescriptor.Singleton<IServiceEndpointProviderFactory>(
                static all => all.GetRequiredService<ServiceDirectory>()));
        }

        return services;
    }
}

using System;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Serf.Cluster.Handlers;
using Serf.Native.Front;

namespace Serf.Native;

/// <summary>Adds event handlers and advertised services to the cluster of a host.</summary>
public sealed class SerfBuilder
{
    internal SerfBuilder(IServiceCollection services) => Services = services;

    /// <summary>The services of the host.</summary>
    public IServiceCollection Services { get; }

    /// <summary>
    /// Adds a scoped service that handles the events since the node's start, once the application has started. An
    /// embedded node, or an agent with an event store, reports its results to <c>serf event -wait</c>. Such an agent
    /// also keeps the events while the application restarts. It knows the handler by the names of the application and
    /// of <typeparamref name="THandler"/>. A failed event is not retried, and a run has no time limit.
    /// </summary>
    /// <param name="name">The name of the events; null for all.</param>
    public SerfBuilder AddEventHandler<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(string? name)
        where THandler : class, IClusterEventHandler => AddEventHandler<THandler>(name, new());

    /// <summary>As <see cref="AddEventHandler{THandler}(string)"/>, with a name, retries or a timeout.</summary>
    /// <param name="name">The name of the events; null for all.</param>
    /// <param name="options">Later changes to them have no effect.</param>
    public SerfBuilder AddEventHandler<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        string? name, EventHandlerOptions options)
        where THandler : class, IClusterEventHandler
    {
        Services.AddSingleton(EventHandlerOptions.Register(name, typeof(THandler), options));
        Services.TryAddScoped<THandler>();
        return this;
    }

    /// <summary>
    /// Adds a scoped service that runs the jobs of a queue, once the application has started. At its stop, running jobs
    /// have the host's shutdown timeout. This needs an agent with an event store, or else the start fails.
    /// </summary>
    /// <param name="queue">The name of the queue.</param>
    /// <param name="options">Null for one job at a time, with the agent's retries and timeout.</param>
    public SerfBuilder AddJobHandler<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        string queue, JobOptions? options = null)
        where THandler : class, IClusterJobHandler
    {
        Services.TryAddScoped<THandler>();
        Services.AddSingleton(
            new JobRegistration(ClusterFront.ToWork(queue, typeof(THandler).Name, options), typeof(THandler)));
        Services.AddHostedService<JobService>();
        return this;
    }

    /// <summary>
    /// Offers a service at this member's address, with a tag such as <c>service.orders=http:8080</c>. The tag is set
    /// when the application has started, and withdrawn when it begins to stop. The web server then runs on for
    /// <see cref="SerfHostingOptions.WithdrawalDelay"/>.
    /// </summary>
    /// <param name="service">The host name that callers use in URLs.</param>
    /// <param name="scheme">Such as <c>http</c> or <c>https</c>.</param>
    /// <param name="port">The port on which the service listens.</param>
    public SerfBuilder Advertise(string service, string scheme, int port)
    {
        if (Uri.CheckHostName(service) != UriHostNameType.Dns)
        {
            throw new ArgumentException($"'{service}' is not a host name.", nameof(service));
        }

        if (!Uri.CheckSchemeName(scheme))
        {
            throw new ArgumentException($"'{scheme}' is not the scheme of a URL.", nameof(scheme));
        }

        ArgumentOutOfRangeException.ThrowIfLessThan(port, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, ushort.MaxValue);
        Services.AddSingleton(new Advertisement(ServiceTags.KeyOf(service), ServiceTags.ValueOf(scheme, port)));
        Services.AddHostedService<Advertiser>();
        return this;
    }
}

/// <param name="Name">Null for all events.</param>
internal sealed record HandlerRegistration(string? Name, Type Handler, string Label, HandlerOptions Options);

/// <summary>One of the comma-separated parts of a tag's value.</summary>
internal sealed record Advertisement(string Key, string Part);

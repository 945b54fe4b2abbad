using System;
using System.Threading;
using System.Threading.Tasks;
using Serf.Native.Client;

namespace Serf.Native;

public static partial class SerfCluster
{
    /// <summary>Connects to a running agent: Serf.Native or HashiCorp Serf.</summary>
    /// <remarks>
    /// If the connection is lost later, the client connects again by itself. Until then, calls for jobs wait, and
    /// others fail with <see cref="ClusterError.AgentUnreachable"/>. Subscriptions then get the events that they have
    /// missed if the agent has an event store, and otherwise a gap. With HashiCorp Serf, jobs, claims and events for
    /// selected members fail with <see cref="ClusterError.Unsupported"/>.
    /// </remarks>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    /// <exception cref="ClusterException">
    /// <see cref="ClusterError.AgentUnreachable"/> or <see cref="ClusterError.WrongToken"/>.
    /// </exception>
    public static Task<ISerfCluster> ConnectAsync(SerfClientOptions options, CancellationToken cancel = default) =>
        OpenAsync(new AgentClient(options), options.Hooks(), cancel);
}

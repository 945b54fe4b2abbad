using System;
using Serf.Host;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Server;

namespace Serf.Agent.Api.Rpc;

/// <summary>The RPC port.</summary>
/// <param name="listener">The server owns it.</param>
internal sealed class RpcServer(ClientListener listener, IClientAgent agent, NodeMailbox mailbox)
    : ClientServer(listener, agent.Log, mailbox)
{
    /// <summary>The rights of clients, for <see cref="OpenPort"/>.</summary>
    public const string Rights = "control this agent and the cluster";

    /// <summary>Slows down token guessing.</summary>
    public TokenGuard Guard { get; } = new();

    /// <summary>The memory for large requests.</summary>
    public Allowance Bodies { get; } = new(Limits.RequestTotalSizeMax);

    /// <inheritdoc cref="RpcSession.IsForReload"/>
    public bool IsForReload { get; init; }

    protected override string LogPrefix => "agent.ipc: ";

    // A client that stalls in a large request does harm only while others wait for its memory.
    protected override TimeSpan SweepInterval => TimeSpan.FromMilliseconds(Bodies.QueuedCount > 0 ? 100 : 0);

    protected override int RefusalCountMax => 64;

    internal override IClientSession NewSession(ClientConnection connection, Instant now) =>
        new RpcSession(agent, connection, Guard)
        {
            IsForReload = IsForReload,
            IsRefused = connection.IsRefused,
            Memory = new RequestMemory(Bodies),

            // Health checks connect every few seconds, and would fill the log. So would each command of the
            // operator on a Unix socket. For TCP, the level is that of HashiCorp Serf.
            FirstUse = () => agent.Log.Write(
                connection.ClientText.StartsWith("unix", StringComparison.Ordinal) ? LogLevel.Debug : LogLevel.Info,
                LogPrefix + "Accepted client: " + connection.ClientText),
        };

    protected override void Accepted(ClientConnection connection) => agent.Metrics.Add(Metric.RpcAccepted, 1);
}

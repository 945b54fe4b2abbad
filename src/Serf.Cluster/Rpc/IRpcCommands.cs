using System;

namespace Serf.Cluster.Rpc;

/// <summary>
/// The commands that an extension adds to one RPC connection. The session has checked the client's rights before it
/// runs one. On the node's thread.
/// </summary>
internal interface IRpcCommands
{
    /// <summary>The same for all connections. Its work is called with this object.</summary>
    RpcTable Table { get; }

    /// <summary>The first check of <c>publish</c>. It changes nothing.</summary>
    /// <returns>Null, or what is wrong with the request.</returns>
    string? ErrorOf(in EventRequest request) => null;

    /// <summary>The request of <c>publish</c> has passed all other checks of the session.</summary>
    /// <returns>Null, or why the event cannot be sent now.</returns>
    string? Prepare(in EventRequest request) => null;

    /// <returns>False if the extension leaves the event to <see cref="IClientHost.Publish"/>.</returns>
    bool TryPublish(in EventRequest request, Action<EventReceipt, EventRejection?> sent) => false;

    /// <summary>The client has sent <c>stop</c>.</summary>
    /// <param name="stream">The number of the command that has opened the stream.</param>
    void Stop(ulong stream)
    {
    }

    /// <summary>The connection has ended.</summary>
    void Closed()
    {
    }
}

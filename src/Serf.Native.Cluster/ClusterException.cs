using System;
using Serf.Hosts;

namespace Serf.Native;

/// <summary>A call has failed because of the cluster, the agent or the machine.</summary>
/// <param name="error">The cause.</param>
/// <param name="message">The details.</param>
/// <param name="innerException">The original exception, if there is one.</param>
public sealed class ClusterException(ClusterError error, string message, Exception? innerException = null)
    : Exception(message is null ? null : TokenText.Hide(message), innerException)
{
    /// <summary>The cause.</summary>
    public ClusterError Error { get; } = error;
}

/// <summary>The cause of a <see cref="ClusterException"/>.</summary>
public enum ClusterError
{
    /// <summary>The node or the agent has refused the call. The message has the reason.</summary>
    Rejected,

    /// <summary>Another socket has the port.</summary>
    PortInUse,

    /// <summary>The node cannot bind its address, or finds no address to advertise.</summary>
    AddressUnavailable,

    /// <summary>No join address has answered.</summary>
    JoinFailed,

    /// <summary>The client has no connection to its agent. A call in progress may have taken effect.</summary>
    AgentUnreachable,

    /// <summary>The agent has refused the token, or the token does not permit the call.</summary>
    WrongToken,

    /// <summary>No majority of the voters has answered.</summary>
    NoMajority,

    /// <summary>This node, this agent or a member lacks the feature.</summary>
    Unsupported,

    /// <summary>The data directory cannot be used.</summary>
    StorageFailed,

    /// <summary>The node has stopped, because the cluster knows another node by its name.</summary>
    NameConflict,

    /// <summary>The node has stopped after an unexpected error.</summary>
    NodeFailed,

    /// <summary>Nothing was sent, because every node wants a signature by a key that the caller has not used.</summary>
    SignatureNeeded,
}

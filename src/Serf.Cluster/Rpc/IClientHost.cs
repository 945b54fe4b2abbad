using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Rpc;

/// <summary>What the extensions need of the agent that serves a client. All calls come on the node's thread.</summary>
internal interface IClientHost
{
    ILog Log { get; }

    /// <summary>The current time, which long-running work uses to detect that it has run too long.</summary>
    Instant Clock => default;

    /// <summary>Milliseconds since 1970.</summary>
    long WallTime => 0;

    /// <summary>Why the node does not know the members of its cluster yet; null if it does.</summary>
    string? NotReadyReason => null;

    /// <summary>Ordered by name.</summary>
    IReadOnlyList<MemberInfo> Members();

    /// <inheritdoc cref="ClusterNode.MembersWithOverdue"/>
    IReadOnlyList<MemberInfo> MembersOfCluster() => Members();

    /// <summary>Sends an event whose handlers the client wants to follow.</summary>
    /// <param name="sent">Called with the receipt, and null or why the event was refused.</param>
    void Publish(EventRequest request, Action<EventReceipt, EventRejection?> sent);

    /// <summary>Records a client's change in this node's log and history.</summary>
    /// <param name="name">What was changed; empty for this node.</param>
    void Audit(string kind, string name, string detail)
    {
    }
}

using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>The joins of a host, which knows its configured addresses and resolves names. Node thread only.</summary>
internal interface IJoins : ILoopTimer
{
    /// <summary>Why the node does not know the members of its cluster yet; null if it does.</summary>
    string? NotReadyReason => null;

    /// <summary>Why a node that has tried all its last peers is not back in its cluster; null if it is.</summary>
    string? IsolationReason => null;

    /// <summary>The node has started.</summary>
    void Start(Instant now)
    {
    }

    /// <summary>Joins the addresses that a client has named.</summary>
    void Join(IReadOnlyList<string> addresses, bool replay, CallCompleted onCompleted);

    /// <inheritdoc cref="ISerfEffects.SeedsWanted"/>
    void JoinSeeds();

    /// <inheritdoc cref="ISerfEffects.JoinUnanswered"/>
    void RecordUnanswered(string error)
    {
    }

    /// <inheritdoc cref="ISerfEffects.RejoinFailed"/>
    void OnRejoinFailed(NodeAddress peer, string error, Instant now)
    {
    }

    void OnMemberChanged(SerfEventKind kind)
    {
    }

    /// <summary>The node is leaving, and must no longer be discoverable.</summary>
    void Leave()
    {
    }
}

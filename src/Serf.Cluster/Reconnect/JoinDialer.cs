using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.PushPull;

namespace Serf.Cluster.Reconnect;

/// <summary>
/// Joins nodes that were members before, or should be. After a join that brings a member back, this node
/// announces itself again, because members on the other side may list it as left
/// (<c>docs/protocol/absence.md#finding-lost-members</c>).
/// </summary>
internal sealed class JoinDialer(NodeContext node, PeerClient peers, MembershipTracker members, IntentTracker intents)
{
    private readonly List<Attempt> _open = [];

    /// <param name="mayBeMember">The node at the address may be a member already. This node announces itself
    /// only if the join brings a new one.</param>
    /// <param name="onCompleted">
    /// Called with the error, or null, and whether a member has joined since the attempt began.
    /// </param>
    public void Dial(
        DialKind kind, in NodeAddress address, Instant now, Action<string?, bool, Instant>? onCompleted = null,
        bool mayBeMember = false)
    {
        Attempt attempt = new(kind, address);
        long joinCount = members.JoinCount;
        attempt.Exchange = peers.Join(address, now, (outcome, at) =>
        {
            _open.Remove(attempt);
            bool isNew = members.JoinCount > joinCount;
            onCompleted?.Invoke(outcome.Error, isNew, at);
            if (outcome.Error is null && (isNew || !mayBeMember) && node.IsAlive)
            {
                intents.RepeatJoin(at);
            }
        });
        if (attempt.Exchange != StreamId.None)
        {
            _open.Add(attempt);
        }
    }

    public int CountOf(DialKind kind) => _open.Count(attempt => attempt.Kind == kind);

    /// <summary>The attempts whose connection the peer has accepted.</summary>
    public int ConnectedCountOf(DialKind kind) =>
        _open.Count(attempt => attempt.Kind == kind && node.Swim.IsConnected(attempt.Exchange));

    public bool IsDialling(NodeAddress address) => _open.Exists(attempt => attempt.Address == address);

    private sealed class Attempt(DialKind kind, NodeAddress address)
    {
        public DialKind Kind => kind;

        public NodeAddress Address => address;

        public StreamId Exchange { get; set; }
    }
}

/// <summary>The reason for an attempt. Each kind has its own limit.</summary>
internal enum DialKind : byte
{
    /// <summary>A failed member or a lost peer.</summary>
    Gone,

    /// <summary>A peer from the snapshot.</summary>
    Rejoin,

    /// <summary>A configured join address.</summary>
    Seed,
}

using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Operations;

/// <summary>
/// Decides what becomes of the name under which this node's data was last used
/// (<c>docs/protocol/absence.md#renamed-nodes-and-clones</c>). If the data is in another place, or a node of that
/// name answers, it is a copy, and this node is a new one. Otherwise this node is the successor, and removes the name.
/// </summary>
/// <param name="storeOwner">The event store's former name; empty for none. Earlier releases store no other.</param>
internal sealed class NameSuccession(
    NodeContext node, IMemberView members, AbsentMembers absent, PersistedMembers persisted, PeerClient peers,
    OperationParts operations, UserEventState eventState, ByteString storeOwner)
    : NodePart(node)
{
    // Unanswered pings after which the name is free, so that a lost packet does not decide.
    private const int PingCount = 3;

    private int _silenceCount;
    private bool _wasContacted;

    /// <summary>The node has no last peers but its former names, and has not decided about those yet.</summary>
    public bool IsOnlyObstacle =>
        absent.FormerNames.Count > 0 && absent.IsRejoining && absent.LastPeers.TrueForAll(absent.FormerNames.Contains);

    public void Start(Instant now)
    {
        // With a plain snapshot, another name means another node, as in HashiCorp Serf.
        if (Node.Effects.Identity is null && Node.Options.Lifetime != NodeLifetime.Lasting)
        {
            absent.FormerNames.Clear();
            return;
        }

        absent.RecallOwnName(storeOwner);
        absent.FormerNames.ForEach(absent.ExpectLastPeer);
        if (persisted.Original is { IsEmpty: false } original)
        {
            BecomeNewNode(original);
        }

        DueAt = absent.FormerNames.Count > 0 ? now : Instant.Never;
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (!Node.IsAlive || absent.FormerNames is not [{ } name, ..])
        {
            return;
        }

        // Only the cluster knows where the original of a clone is now, and which Lamport time a removal needs. The
        // node has exchanged states before the last ping, so that the ping has gone to the member's address. Gossip
        // is not enough: the cluster would lose the old name before it has the new one, and no wait would count either.
        DueAt = now + Node.Swim.Options.ProbeTimeout;
        bool hadNoPeers = !absent.HasMetMember && absent.LastPeers.TrueForAll(absent.FormerNames.Contains);
        bool isInformed = _wasContacted || hadNoPeers;
        _wasContacted = eventState.IsContacted;
        ClusterMember? member = members.Find(name.Span);
        if (_silenceCount >= PingCount && isInformed && (member is null || !Node.IsHeard(member)))
        {
            Node.Log.Write(LogLevel.Info, $"serf: This node was called {name}, and removes that member");
            operations.BeginForceLeave(name.Span, prune: true, static (_, _, _) => { }, now);
            Settle(name);
            return;
        }

        _silenceCount++;
        if ((member ?? absent.Lost.Find(name.Span))?.Address is { } address && address != Node.Swim.Address)
        {
            _ = peers.Ping(name, address, now, (isAnswered, _) => EndPing(name, isAnswered), isRelayed: true);
        }
    }

    // The original may only be down. With its voter ID, this node could take its place while it votes elsewhere.
    private void BecomeNewNode(ByteString original)
    {
        Node.Log.Write(
            LogLevel.Warn,
            $"serf: This node's data is a copy of that of {original}, which stays a member. If the data was moved "
            + $"here on purpose, run 'serf force-leave -prune {original}'");
        Node.Effects.Identity?.ChangeId(Node.Random.NextUInt64() | 1);
        absent.FormerNames.Clear();
        persisted.Record();
    }

    private void EndPing(ByteString name, bool isAnswered)
    {
        if (isAnswered && absent.FormerNames.Contains(name))
        {
            Node.Log.Write(
                LogLevel.Warn, $"serf: This node's data is a copy of that of {name}, which is still running");
            Settle(name);
        }
    }

    private void Settle(ByteString name)
    {
        _ = absent.FormerNames.Remove(name);
        _silenceCount = 0;
        persisted.Record();
    }
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Decides at the first state exchange whether a default store belongs to the cluster that the node has met, and
/// whether it knows how far the node has got (<c>docs/protocol/event-store.md#the-default-store</c>). A configured
/// store is trusted in both.
/// </summary>
/// <param name="store">Read here for the last time, before it is handed over.</param>
internal sealed class ClusterReturn(
    NodeContext node, EventStore store, UserEventState eventState, StoreWriter writer, UnsentEvents unsent,
    IMemberView members, PeerClient peers, DigestRequests requests, ReplayCheck replay)
    : NodePart(node)
{
    // Two for each member: one of its name and address, and one of its address alone.
    private const int FingerprintCountMax = 64;

    // While this many recorded fingerprints are those of live members, the record is not rewritten.
    private const int FingerprintCountMin = 16;

    // Members that get this node's clock at once. The others get it with their next event or state exchange.
    private const int InformedCountMax = 32;

    private static readonly TimeSpan _recordDelay = TimeSpan.FromSeconds(1);

    private readonly ulong _startPosition = store.End;
    private readonly ulong _startTime = store.TimeMax + 1;
    private readonly bool _isStale = store.IsStale;
    private readonly bool _isDisplaced = store.IsDisplaced;
    private readonly ulong _joining = store.Joining;
    private readonly bool _hasPastEvents = store.HasPast || store.End > 0;
    private uint[] _peers = [.. store.Peers];

    // An agent has last met the cluster with this store as its configured one, which records no peers.
    private readonly bool _wasConfigured = store.HasPast && store.Peers.Count == 0;

    // The join addresses at which the node has had members.
    private readonly List<NodeAddress> _recordedTargets = [];

    // The snapshot has one of the recorded members.
    private bool _isRejoining;

    // A client has asked for a join before the configured addresses have answered.
    private bool _isJoinRequested;

    // What the first peer has remembered of this node; null before that. Later ones may have heard of this agent.
    private (bool IsListed, bool HasRunWithoutStore)? _remembered;

    // The snapshot has shown that the node has handled the events before this time; 0 if the store knows of them.
    private ulong _snapshotEnd;

    /// <summary>The store has a past, and no peer has shown yet whether it is that of this cluster.</summary>
    public bool IsOpen => Node.HasDefaultStore && _hasPastEvents && !eventState.IsContacted;

    private ulong JoinHash => Node.Options.ExpectsPeers ? Node.Options.JoinHash | 1 : 0;

    private bool WasJoining => _joining != 0 && _joining == JoinHash;

    /// <param name="known">The peers in the snapshot.</param>
    public void Start(IReadOnlyList<KnownPeer> known)
    {
        foreach (KnownPeer peer in known)
        {
            _isRejoining |= peer.Name != Node.Name && IsRecorded(peer.Address);
        }

        ulong joining = WasJoining || _startPosition == 0 ? JoinHash : 0;
        if (Node.HasDefaultStore && !writer.HasPast && joining != _joining)
        {
            writer.Run(opened => opened.SetJoining(joining));
        }
    }

    /// <param name="isRequested">A client has named the targets, not the configuration.</param>
    public void OnJoin(IReadOnlyList<JoinTarget> targets, bool isRequested)
    {
        if (!IsOpen || (_isJoinRequested && !isRequested))
        {
            return;
        }

        _isJoinRequested = isRequested;
        _recordedTargets.Clear();
        foreach (JoinTarget target in targets)
        {
            if (target.Error is null && IsRecorded(target.Address))
            {
                _recordedTargets.Add(target.Address);
            }
        }
    }

    /// <summary>Another program may have run with the snapshot, and without the store.</summary>
    /// <param name="time">The last event that the snapshot knows of.</param>
    public void FollowSnapshot(ulong time)
    {
        if (time > writer.TimeMax)
        {
            _snapshotEnd = time + 1;
            eventState.TimeMin = Math.Max(eventState.TimeMin, _snapshotEnd);
            eventState.LastStay = eventState.LastStay?.Until(time);
        }
    }

    /// <summary>Call this while <see cref="IsOpen"/>, before the events of the peer's state are merged.</summary>
    /// <param name="digest">The peer's store; null for none.</param>
    /// <returns>False if a later exchange will decide. The events of this one must not be merged.</returns>
    public bool TryDecide(StoreDigest? digest, in FirstPeer peer, Instant now)
    {
        bool isFirst = _remembered is null;
        _remembered ??= (peer.ListsThisNode, HasRunWithoutStore(digest));
        bool sharesLineage = StoreLineages.SharedSince(writer.Lineages, digest?.Lineages ?? []) is not null;
        if (!IsSameCluster(digest, peer with { ListsThisNode = _remembered.Value.IsListed }, sharesLineage))
        {
            // The jobs would be lost, and a member with a store may still show that they belong here.
            if (isFirst && digest is null && MayShareLineage())
            {
                requests.Begin();
            }

            if (requests.ArePending && digest is null)
            {
                return false;
            }

            Leave(now);
        }
        else if (!writer.HasPast && !WasJoining)
        {
            // The first node of a cluster keeps its jobs. But what was tried on it alone is no part of a replay.
            HideEarlierEvents();
        }
        else if (writer.HasPast && (_isStale || _remembered.Value.HasRunWithoutStore))
        {
            // A client that asks for a replay accepts that events run again.
            Skip(UserEventState.ArrivalTime(peer.EventTime, replays: peer.IsAskedToReplay && _isJoinRequested));
        }
        else if (_snapshotEnd > 0)
        {
            writer.Arrive(eventState.TimeMin);
        }

        // A store of another lineage has other events, even at the same times.
        if (writer.HasPast && (sharesLineage || digest is null))
        {
            replay.OnReturned(_startTime);
        }

        // The configured addresses may lead to the cluster that the node has just left.
        ulong joining = _isJoinRequested ? 0 : JoinHash;
        if (joining != _joining)
        {
            writer.Run(opened => opened.SetJoining(joining));
        }

        // If the node has forgotten its former peers, it records the new ones at once.
        OnMembersChanged(now);

        // The peer has not believed this node's digest. Members whose clocks are behind send events that it refuses.
        bool isAhead = !sharesLineage && peer.EventTime < eventState.TimeMin;
        ByteString name = digest?.Node ?? default;
        bool isBelieved = sharesLineage && members.Find(name.Span) is { Release.IsSupported: true };
        if (!isBelieved && (digest is not null || isAhead))
        {
            Node.Later(at => Introduce(name, isAhead, at));
        }

        return true;
    }

    public void OnMembersChanged(Instant now)
    {
        if (Node.HasDefaultStore)
        {
            DueAt = Instant.Min(DueAt, _peers.Length == 0 ? now : now + _recordDelay);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (!eventState.IsContacted)
        {
            return;
        }

        List<uint> alive = [];
        foreach (ClusterMember member in members.FindOthers(static member => member.Status == MemberStatus.Alive))
        {
            alive.Add(FingerprintOf(member));
            alive.Add(FingerprintOf(member.Address));
        }

        if (alive.Count(_peers.Contains) < Math.Min(alive.Count, FingerprintCountMin))
        {
            uint[] recorded = [.. alive.Union(_peers).Take(FingerprintCountMax)];
            _peers = recorded;
            writer.Run(opened => opened.SetPeers(recorded));
        }
    }

    // A name alone proves nothing: test and production may share theirs.
    private static uint FingerprintOf(ClusterMember member) =>
        EventOrigin.HashOf(ByteString.FromText($"{member.Name} {member.Address.Canonical()}").Span);

    private static uint FingerprintOf(NodeAddress address) =>
        EventOrigin.HashOf(ByteString.FromText(address.Canonical().ToString()).Span);

    private bool IsRecorded(NodeAddress address) => _peers.Contains(FingerprintOf(address));

    private bool IsSameCluster(StoreDigest? digest, in FirstPeer peer, bool sharesLineage)
    {
        // This may be a clone, or the first node of a new cluster. Either way, it is another node now.
        if (_isDisplaced)
        {
            return false;
        }

        // A new node that joins this one has no other cluster.
        if (unsent.ArePast)
        {
            return true;
        }

        // Nobody has sent the node elsewhere. Its cluster may have been replaced meanwhile, member by member.
        if (WasJoining && !(_isJoinRequested && HasOwnCluster(digest)))
        {
            return true;
        }

        // Events from a time alone are meant for the cluster only if the node was looking for it then.
        if (!writer.HasPast)
        {
            return false;
        }

        // Of two nodes that are both in doubt, the one that joins gives way.
        if (sharesLineage || (peer.HasDialled && digest is { IsTentative: true }))
        {
            return true;
        }

        // The node also joins a member of its cluster. The peer was only the first of the list to answer.
        if (_recordedTargets.Exists(address => !members.HasAliveAt(address)))
        {
            return true;
        }

        // A peer that has met nobody is a new member, if this node still looks for its cluster.
        if (digest is { Lineages.Count: 0 } && _isRejoining)
        {
            return true;
        }

        // The members may have lost their stores. Or a new cluster has their names and addresses, and not this node's.
        bool hasOtherLineage = writer.Lineages.Count > 0 && digest is { Lineages.Count: > 0 };
        if (members.FindOthers(member => _peers.Contains(FingerprintOf(member))).Count > 0)
        {
            return peer.ListsThisNode || !hasOtherLineage;
        }

        // Each cluster that a laptop has visited lists its name, so that counts only if there is nothing else to go by.
        return _wasConfigured && peer.ListsThisNode && !hasOtherLineage;
    }

    // Otherwise the node has met at most new nodes, and a client may have shown it the way to the cluster it looks for.
    private bool HasOwnCluster(StoreDigest? digest) =>
        writer.HasPast && !StoreLineages.IsYounger(writer.Lineages, digest?.Lineages ?? [], writer.Ages);

    private bool MayShareLineage() => !_isDisplaced && writer.Lineages.Count > 0
        && members.FindOthers(static member => member is { Status: MemberStatus.Alive, Release.IsSupported: true })
            .Count > 0;

    // After a rollback and a second upgrade, the cluster remembers the other program. A snapshot is more exact.
    private bool HasRunWithoutStore(StoreDigest? digest)
    {
        if (Node.Snapshot is not null || members.Find(Node.Name.Span) is not { SharesWork: true })
        {
            return false;
        }

        if (digest is { SawNoStore: true })
        {
            return true;
        }

        // HashiCorp Serf and releases before 2.0 have no default store.
        return Node.Swim.OwnMetaAtPeer is { } meta && !ProgramRelease.In(meta).IsSupported;
    }

    private void Skip(ulong until)
    {
        eventState.LastStay = null;
        eventState.TimeMin = Math.Max(eventState.TimeMin, until);
        writer.Arrive(Math.Max(eventState.TimeMin, 1));
        Node.Log.Write(
            LogLevel.Info,
            "serf: The event store lacks events that this node may have handled, so missed events are not fetched");
    }

    private void HideEarlierEvents()
    {
        eventState.LastStay = null;
        eventState.HasPast = false;
        eventState.TimeMin = Math.Max(eventState.TimeMin, _startTime);
        replay.OnMoved(eventState.TimeMin);
        _peers = [];
        writer.LeaveCluster(_startPosition, _startTime);
        unsent.SkipEarlierAgents(_startPosition);
    }

    private void Leave(Instant now)
    {
        HideEarlierEvents();
        Node.Observer.OnClusterChanged(_startTime, now);
        if (_startPosition > 0)
        {
            Node.Log.Write(
                LogLevel.Info,
                "serf: The events, jobs and keys that were stored before this start are not from this cluster, "
                + "and are not passed on");
        }
    }

    private void Introduce(ByteString name, bool isAhead, Instant now)
    {
        if (members.Find(name.Span) is { } member)
        {
            peers.Exchange(member.Address, now, static (_, _) => { });
        }

        if (isAhead)
        {
            peers.CompareWithSome(InformedCountMax, isWhole: false, now, static (_, _) => { });
        }
    }
}

/// <summary>What the first state exchange of a node shows about the other side.</summary>
/// <param name="EventTime">Its event clock.</param>
/// <param name="ListsThisNode">It has known this node's name before.</param>
/// <param name="HasDialled">It has begun the exchange.</param>
/// <param name="IsAskedToReplay">This node joins it, and wants its recent events.</param>
internal readonly record struct FirstPeer(ulong EventTime, bool ListsThisNode, bool HasDialled, bool IsAskedToReplay);

using System;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Decides at the first state exchange whether the past in the store is meant for the cluster that the node has met
/// (<c>docs/protocol/event-store.md#the-cluster-of-a-store</c>). No decision deletes accepted work.
/// </summary>
/// <param name="store">Read here for the last time, before it is handed over.</param>
internal sealed class ClusterReturn(
    NodeContext node, EventStore store, UserEventState eventState, StoreWriter writer, UnsentEvents unsent,
    IMemberView members, PeerClient peers, DigestRequests requests, ReplayCheck replay, OtherRuns otherRuns)
{
    // Members that get this node's clock at once. The others get it with their next event or state exchange.
    private const int InformedCountMax = 32;

    private readonly ulong _startPosition = store.End;
    private readonly ulong _startTime = store.TimeMax + 1;
    private readonly ulong _joining = store.Joining;
    private readonly bool _hasPastEvents = store.HasPast || store.End > 0;

    // The node has been in a cluster, but too briefly to get a lineage, so nothing can show that a peer is of another.
    private readonly bool _lacksLineage = store.HasPast && store.Lineages.Count == 0;

    // A client has asked for a join before the configured addresses have answered.
    private bool _isJoinRequested;
    private bool _hasAskedMembers;
    private string? _refusal;

    // Later peers may have heard of this agent, so only the first shows what the cluster has known before.
    private FirstPeer? _first;

    /// <summary>The store has a past, and no peer has shown yet whether it is that of this cluster.</summary>
    public bool IsOpen => _hasPastEvents && !eventState.IsContacted;

    /// <summary>The node has other join addresses than before, or a client has named the way.</summary>
    public bool IsRedirected => _joining != JoinHash || (_isJoinRequested && !IsLookingForCluster);

    /// <summary>The node exchanges no state with a store of another lineage.</summary>
    public bool WithholdsWork =>
        IsOpen && IsRedirected && !_lacksLineage && !node.Options.TakesWorkAlong
        && node.Observer.EarlierWork is not null;

    /// <summary>The lowest event clock in this node's state. A new peer must not begin with earlier events.</summary>
    public ulong ClockMin => IsOpen && IsRedirected && writer.HasPast ? _startTime : 0;

    private ulong JoinHash => node.Options.ExpectsPeers ? node.Options.JoinHash | 1 : 0;

    // It has join addresses, and has met at most other new nodes.
    private bool IsLookingForCluster =>
        JoinHash != 0 && writer.Lineages.TrueForAll(lineage => writer.Ages.AgeOf(lineage.Id) is not null);

    public void Start()
    {
        // Before its first cluster, the store keeps the addresses only if all agents with events have had them.
        if (!writer.HasPast)
        {
            RecordJoining(_joining == JoinHash || _startPosition == 0 ? JoinHash : 0);
        }
    }

    /// <param name="isRequested">A client has named the targets, not the configuration.</param>
    /// <returns>The end of the join. If its peer has no store, another member's may cause the refusal.</returns>
    public CallCompleted OnJoin(bool isRequested, CallCompleted onCompleted)
    {
        _isJoinRequested |= isRequested && IsOpen;
        _hasAskedMembers = false;
        _refusal = null;
        if (!WithholdsWork)
        {
            return onCompleted;
        }

        return (error, count, now) => requests.RunAfter(at => End(error, count, at), now);

        void End(string? error, int count, Instant now)
        {
            bool isRefused = IsOpen && _refusal is not null;
            onCompleted(isRefused ? _refusal : error, isRefused ? 0 : count, now);
        }
    }

    /// <summary>Call this while <see cref="IsOpen"/>, before this node's state is written.</summary>
    public void BeforeState()
    {
        // A new node that joins this one has no other cluster, and may want a replay.
        if (writer.HasPast && (!IsRedirected || unsent.ArePast))
        {
            writer.EndWithholding(isReplayed: true);
        }
    }

    /// <summary>Both sides ask this, so that neither merges the other's members.</summary>
    /// <returns>Null, or why the peer's state is refused as a whole.</returns>
    public string? RefusalOf(StoreDigest digest)
    {
        if (SharesLineage(digest))
        {
            return null;
        }

        if (WithholdsWork && digest.Lineages.Count > 0)
        {
            _refusal = $"this node has work that may belong to another cluster: {node.Observer.EarlierWork}. To take "
                + "it along, start the agent with -take-along. To drop it, stop the agent and remove its event store, "
                + "as 'serf reset' does";
            return _refusal;
        }

        return digest.WithholdsWork && writer.Lineages.Count > 0
            ? "the peer has work that may belong to another cluster. Start it with -take-along, or remove its store"
            : null;
    }

    /// <summary>Call this while <see cref="IsOpen"/>, before the events of the peer's state are merged.</summary>
    /// <param name="digest">The peer's store; null for none.</param>
    /// <returns>False if a later exchange will decide. The events of this one must not be merged.</returns>
    public bool TryDecide(StoreDigest? digest, in FirstPeer peer, Instant now)
    {
        FirstPeer first = _first ??= peer;
        otherRuns.Learn(digest, peer.EventTime);
        bool sharesLineage = SharesLineage(digest);
        bool hasLineage = digest is { Lineages.Count: > 0 };
        bool isHome = sharesLineage || !IsRedirected;
        bool mayBeOther = !isHome && !_lacksLineage;
        if (mayBeOther && !hasLineage && !first.IsAlone && AwaitsOtherMembers())
        {
            return false;
        }

        if (mayBeOther && (hasLineage || IsStranger(first)))
        {
            Leave(now);
        }
        else if (!writer.HasPast && (JoinHash == 0 || IsRedirected))
        {
            // Events from a time alone are meant for a cluster only if the node was looking for it then.
            HideEarlierEvents();
        }
        else if (writer.HasPast)
        {
            otherRuns.SkipHandled(peer.EventTime, replays: peer.IsAskedToReplay && _isJoinRequested);
        }

        if (writer.HasPast && !isHome && first.IsAlone)
        {
            // The peer becomes a new member of this node's cluster, and has no use for the earlier events.
            unsent.LeaveEarlierToStores(_startPosition);
            replay.OnReturned(digest is null ? _startTime : peer.EventTime);
        }

        writer.EndWithholding(isReplayed: isHome && writer.HasPast);

        // A store of another lineage has other events, even at the same times.
        if (writer.HasPast && (sharesLineage || digest is null))
        {
            replay.OnReturned(_startTime);
        }

        // The configured addresses may lead to the cluster that the node has just left.
        RecordJoining(_isJoinRequested ? 0 : JoinHash);

        // The peer has not believed this node's digest. Members whose clocks are behind send events that it refuses.
        bool isAhead = !sharesLineage && peer.EventTime < eventState.TimeMin;
        ByteString name = digest?.Node ?? default;
        bool isBelieved = sharesLineage && members.Find(name.Span) is { Release.IsSupported: true };
        if (!isBelieved && (digest is not null || isAhead))
        {
            node.Later(at => Introduce(name, isAhead, at));
        }

        return true;
    }

    private bool SharesLineage(StoreDigest? digest) =>
        StoreLineages.SharedSince(writer.Lineages, digest?.Lineages ?? []) is not null;

    // The peer has no lineage, but another member may have one.
    private bool AwaitsOtherMembers()
    {
        if (!_hasAskedMembers && members.FindOthers(MayHaveStore).Count > 0)
        {
            _hasAskedMembers = true;
            requests.Begin();
        }

        return requests.ArePending || (_refusal is not null && WithholdsWork);

        static bool MayHaveStore(ClusterMember member) =>
            member is { Status: MemberStatus.Alive, Release.IsSupported: true };
    }

    // In a cluster without a lineage, only the members can show that the node has been there.
    private bool IsStranger(in FirstPeer first) => !first.IsAlone && !first.ListsThisNode
        && !(eventState.LastStay is { HasPeers: true } stay && stay.Shares(members, node.Name));

    private void RecordJoining(ulong hash) => writer.Run(opened => opened.SetJoining(hash));

    private void HideEarlierEvents()
    {
        // HashiCorp Serf forgets the events from a time alone too, and prints nothing.
        LogLevel level = writer.HasPast ? LogLevel.Info : LogLevel.Debug;
        eventState.LastStay = null;
        eventState.HasPast = false;
        eventState.TimeMin = Math.Max(eventState.TimeMin, _startTime);
        replay.OnMoved(eventState.TimeMin);
        writer.LeaveCluster(_startPosition, _startTime);
        unsent.SkipEarlierAgents(_startPosition);
        if (_startPosition > 0)
        {
            node.Log.Write(
                level,
                "serf: The events from before this start were not meant for this cluster, and are not passed on");
        }
    }

    private void Leave(Instant now)
    {
        HideEarlierEvents();

        // Work that goes along needs the records of what has been done already. So does a job's repeat.
        if (node.Observer.EarlierWork is null && !node.Options.TakesWorkAlong)
        {
            node.Observer.OnClusterChanged(_startTime, now);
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
/// <param name="IsAlone">It lists only itself.</param>
/// <param name="IsAskedToReplay">This node joins it, and wants its recent events.</param>
internal readonly record struct FirstPeer(ulong EventTime, bool ListsThisNode, bool IsAlone, bool IsAskedToReplay);

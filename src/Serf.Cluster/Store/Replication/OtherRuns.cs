using System;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Keeps a node from repeating events that it has handled with another store, or with none
/// (<c>docs/protocol/event-store.md#other-runs-of-a-node</c>). Peers remember the store of each member's last run.
/// </summary>
/// <param name="store">Read here for the last time, before it is handed over.</param>
internal sealed class OtherRuns(
    NodeContext node, EventStore store, UserEventState eventState, StoreWriter writer, IMemberView members)
{
    private readonly ulong _startTime = store.TimeMax + 1;
    private readonly bool _isStale = store.IsStale;
    private readonly bool _wasClosed = store.WasClosed;
    private readonly bool _hadId = store.Id != 0;

    // By the first peer, the time before which another run may have handled the events; 0 if there was none.
    private ulong? _otherRunEnd;

    public ulong StoreId { get; } = store.Id != 0 ? store.Id : node.RunId;

    /// <summary>The time after the last event that the snapshot knows of.</summary>
    public ulong SnapshotEnd { get; set; }

    public void Start() => writer.Run(opened => opened.Begin(StoreId));

    /// <summary>What this node tells a member about the member's last run; null if it knows nothing.</summary>
    public static LastRun? LastRunOf(ClusterMember? member)
    {
        if (member is null)
        {
            return null;
        }

        // A member from a snapshot has no versions, because this node has not seen it.
        bool hadNoStore = member.LacksStore || (!member.Release.IsKnown && member.Versions != default);
        if (!hadNoStore && member.StoreId == 0)
        {
            return null;
        }

        ulong endedAt = member.Status is MemberStatus.Failed or MemberStatus.Left ? member.SilentAt : 0;
        return hadNoStore ? new LastRun(0, 0, endedAt) : new LastRun(member.StoreId, member.StoreSeenAt, endedAt);
    }

    /// <summary>A peer has shown its store.</summary>
    public void Record(StoreDigest digest, ulong clusterTime)
    {
        if (members.Find(digest.Node.Span) is { } member)
        {
            member.StoreId = digest.StoreId;
            member.StoreSeenAt = Math.Max(eventState.Clock.Time, clusterTime);
        }
    }

    /// <summary>Only the first call counts, because later peers may have heard of this agent.</summary>
    public void Learn(StoreDigest? digest, ulong clusterTime) => _otherRunEnd ??= EndOfOtherRun(digest, clusterTime);

    /// <summary>The node is back in its cluster.</summary>
    /// <param name="replays">A client asks for a replay, and so accepts that recent events run again.</param>
    public void SkipHandled(ulong clusterTime, bool replays)
    {
        // After a power failure, the snapshot may be ahead only because the store has lost its last events.
        if (SnapshotEnd > _startTime && (_wasClosed || _otherRunEnd > 0))
        {
            SkipUntil(Math.Min(SnapshotEnd, Math.Max(clusterTime, eventState.Clock.Time)));
            return;
        }

        ulong end = _isStale ? clusterTime : _otherRunEnd ?? 0;
        end = Math.Min(end, UserEventState.ArrivalTime(clusterTime, replays));
        if (end > _startTime)
        {
            // Nothing shows which of them have run.
            eventState.Missed.AddUnfound(_startTime, end);
            node.Log.Write(
                LogLevel.Warn,
                $"serf: Skipping the user events from time {_startTime} to {end - 1}, which this node may have "
                + "handled without this event store");
        }

        if (end > _startTime || _isStale)
        {
            SkipUntil(end);
        }
    }

    private ulong EndOfOtherRun(StoreDigest? digest, ulong clusterTime)
    {
        if (digest?.LastRun is { StoreId: not 0 } stored)
        {
            // If this store has later events, it has been in use since the peer saw the other.
            bool isOther = _hadId && stored.StoreId != StoreId && stored.SeenAt >= _startTime;
            return isOther ? EndOf(stored) : 0;
        }

        // Peers take a node that hides its release for HashiCorp Serf.
        if (members.Find(node.Name.Span) is not { SharesWork: true })
        {
            return 0;
        }

        bool wasOriginal = node.Swim.OwnMetaAtPeer is { } meta && !ProgramRelease.In(meta).IsKnown;
        bool hadNoStore = wasOriginal || digest is { SawNoStore: true };
        if (!hadNoStore)
        {
            return 0;
        }

        // Such a run has written the snapshot, if there is one, and that is more exact.
        return node.Snapshot is not null ? SnapshotEnd : EndOf(digest?.LastRun ?? default);

        ulong EndOf(LastRun run) => run.EndedAt == 0 ? clusterTime : run.EndedAt;
    }

    private void SkipUntil(ulong end)
    {
        eventState.TimeMin = Math.Max(eventState.TimeMin, Math.Max(end, 1));
        eventState.LastStay = eventState.LastStay?.Until(eventState.TimeMin - 1);
        writer.Arrive(eventState.TimeMin);
    }
}

/// <summary>What a node remembers of a member's last run. The times are those of its event clock.</summary>
/// <param name="StoreId">0 if the member had no store.</param>
/// <param name="SeenAt">When that store was last seen.</param>
/// <param name="EndedAt">When the member failed or left; 0 if the node has not noticed that.</param>
internal readonly record struct LastRun(ulong StoreId, ulong SeenAt, ulong EndedAt);

using System;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Fails a join with a replay that cannot be whole. A store runs no event again, and takes none from before the
/// node's first join. In another cluster, it takes none from before the time that it has reached.
/// </summary>
/// <param name="since">See <see cref="EventStore.Since"/>.</param>
internal sealed class ReplayCheck(UserEventState eventState, DigestRequests requests, ulong since)
{
    private ulong _cutoff = since;
    private ulong _earliest = ulong.MaxValue;
    private bool _hasMoved;
    private bool _hasLeftOut;

    /// <summary>The original does not replay the events before this time either.</summary>
    public ulong SnapshotEnd { get; set; }

    /// <summary>The node has met nobody yet, or has left out events that are still among the recent ones.</summary>
    public bool MayBeShort => !eventState.IsContacted || (_hasLeftOut && eventState.PeerFloor < _cutoff);

    public void OnMoved(ulong cutoff)
    {
        _hasMoved = true;
        _cutoff = cutoff;
    }

    /// <summary>Call this for each exchange until the store has decided. A later one may have fewer events.</summary>
    public void OnPeerEvents(ulong earliest) => _earliest = Math.Min(_earliest, earliest);

    /// <summary>The node is back in its cluster, and runs none of the events before this time again.</summary>
    public void OnReturned(ulong missedFrom)
    {
        // The original repeats them only if no snapshot has an event time. A snapshot may lag behind the store.
        if (SnapshotEnd <= 1)
        {
            _cutoff = Math.Max(_cutoff, missedFrom);
        }
    }

    /// <summary>The store has decided, in an exchange that does not skip old events.</summary>
    public void OnReplay(ulong clusterTime)
    {
        ulong wanted = Math.Max(UserEventState.ArrivalTime(clusterTime, replays: true), SnapshotEnd);
        _hasLeftOut = Math.Max(wanted, _earliest) < Math.Min(clusterTime, _cutoff);
    }

    /// <param name="isRequested">A client has asked for the join, not the configuration.</param>
    /// <returns>The end of a join, which waits until the store has decided.</returns>
    public CallCompleted Guard(CallCompleted onCompleted, bool isRequested) => (error, count, now) =>
        requests.RunAfter(at => onCompleted(error ?? ErrorOf(count, isRequested), count, at), now);

    private string? ErrorOf(int count, bool isRequested)
    {
        if (count == 0)
        {
            return null;
        }

        if (!eventState.IsContacted)
        {
            return "the members have stopped answering before the replay. Join again";
        }

        // With a snapshot, the setting asks only for what a returning node has missed.
        if (!isRequested && !_hasMoved)
        {
            return null;
        }

        if (_hasLeftOut)
        {
            return $"the node has joined, but cannot replay the events before Lamport time {_cutoff}, which its "
                + "event store has passed. To run them, start the agent with -replay and no snapshot, and repeat this "
                + "join. For missed events alone, use -replay for neither";
        }

        return null;
    }
}

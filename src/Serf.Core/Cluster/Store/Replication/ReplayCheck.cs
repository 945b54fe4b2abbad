using System;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Fails a join with a replay that cannot be whole. A default store takes no event from before the node's first join,
/// and in another cluster none from before the time that it has reached.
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

    /// <summary>The replay has left out events, and they are still among the recent ones.</summary>
    public bool IsShort => _hasLeftOut && eventState.PeerFloor < _cutoff;

    public void OnMoved(ulong cutoff)
    {
        _hasMoved = true;
        _cutoff = cutoff;
    }

    /// <summary>Call this for each exchange until the store has decided. A later one may have fewer events.</summary>
    public void OnPeerEvents(ulong earliest) => _earliest = Math.Min(_earliest, earliest);

    /// <summary>The store has decided, in a join with a replay.</summary>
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
            return $"the node has joined, but cannot replay the events before Lamport time {_cutoff}, where its "
                + "event store begins. Start the agent with -replay and no snapshot";
        }

        return null;
    }
}

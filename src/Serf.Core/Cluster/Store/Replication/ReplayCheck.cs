using System;
using Serf.Primitives;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Fails a join with a replay that cannot be whole. A default store keeps the node's event clock in another cluster,
/// and takes no event before that time.
/// </summary>
internal sealed class ReplayCheck(UserEventState eventState, DigestRequests requests)
{
    private ulong _hiddenFrom;
    private ulong _hiddenUntil;
    private ulong _earliest = ulong.MaxValue;
    private bool _hasLeftOut;

    /// <summary>The replay has left out events, and they are still among the recent ones.</summary>
    public bool IsShort => _hasLeftOut && eventState.PeerFloor < _hiddenUntil;

    /// <summary>Call this before the cutoff is raised. What a snapshot leaves out, the original does too.</summary>
    public void OnStoreHides(ulong until)
    {
        _hiddenFrom = eventState.TimeMin;
        _hiddenUntil = until;
    }

    /// <summary>Call this for each exchange until the store has decided. A later one may have fewer events.</summary>
    public void OnPeerEvents(ulong earliest) => _earliest = Math.Min(_earliest, earliest);

    /// <summary>The node wants the cluster's events from the first time, and before the second.</summary>
    public void OnArrival(ulong from, ulong until) =>
        _hasLeftOut = Math.Max(Math.Max(from, _earliest), _hiddenFrom) < Math.Min(until, _hiddenUntil);

    /// <returns>The end of a join, which waits until the store has decided.</returns>
    public CallCompleted Guard(CallCompleted onCompleted) => (error, count, now) =>
        requests.RunAfter(at => onCompleted(error ?? ErrorOf(count), count, at), now);

    private string? ErrorOf(int count)
    {
        if (count == 0)
        {
            return null;
        }

        if (!eventState.IsContacted)
        {
            return "the members have stopped answering before the replay. Join again";
        }

        if (_hasLeftOut)
        {
            return $"the node has joined, but cannot replay the events before Lamport time {_hiddenUntil}, which its "
                + "event store had reached outside this cluster. Start the agent with -replay and no snapshot";
        }

        return null;
    }
}

using Serf.Cluster.Gossip;
using Serf.Primitives;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Exchanges states with some members if the first peer has no store, so that <see cref="ClusterReturn"/> gets a
/// digest. The node does not know yet which members have one.
/// </summary>
internal sealed class DigestRequests(NodeContext node, UserEventState eventState, PeerClient peers)
{
    private const int CountMax = 32;
    private const int LastCountMax = 3;

    private int _openCount;

    /// <summary>An exchange without a digest must not decide yet.</summary>
    public bool ArePending { get; private set; }

    public void Begin()
    {
        ArePending = true;
        node.Later(Send);
    }

    private void Send(Instant now)
    {
        _openCount = peers.CompareWithSome(CountMax, isWhole: true, now, (_, at) =>
        {
            _openCount--;
            EndIfAnswered(at);
        });
        EndIfAnswered(now);
    }

    private void EndIfAnswered(Instant now)
    {
        if (_openCount > 0)
        {
            return;
        }

        // If no member has sent a digest, the next exchange decides without one.
        ArePending = false;
        if (!eventState.IsContacted)
        {
            peers.CompareWithSome(LastCountMax, isWhole: true, now, static (_, _) => { });
        }
    }
}

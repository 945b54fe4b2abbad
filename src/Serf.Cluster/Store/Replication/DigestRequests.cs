using System;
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
    private bool _isRunning;
    private Action<Instant>? _onEnded;

    /// <summary>An exchange without a digest must not decide yet.</summary>
    public bool ArePending { get; private set; }

    public void Begin()
    {
        if (_isRunning)
        {
            return;
        }

        ArePending = true;
        _isRunning = true;
        node.Later(at => Send(CountMax, at));
    }

    /// <summary>Runs the action when all requests are answered or have failed; at once if there are none.</summary>
    public void RunAfter(Action<Instant> action, Instant now)
    {
        if (_isRunning)
        {
            _onEnded += action;
        }
        else
        {
            action(now);
        }
    }

    private void Send(int countMax, Instant now)
    {
        _openCount = peers.CompareWithSome(countMax, isWhole: true, now, (_, at) =>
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
        bool wasFirstRound = ArePending;
        ArePending = false;
        if (wasFirstRound && !eventState.IsContacted)
        {
            Send(LastCountMax, now);
            return;
        }

        _isRunning = false;
        _onEnded?.Invoke(now);
        _onEnded = null;
    }
}

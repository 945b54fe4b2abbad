using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Reconnect;

/// <summary>
/// Looks for failed members and lost peers, so that the parts of a cluster find each other after a partition
/// (<c>docs/protocol/absence.md#finding-lost-members</c>). In each round a node tries only a few of them:
/// the cluster as a whole then tries each of them about once per round.
/// </summary>
internal sealed class Reconnector(
    NodeContext node, IMemberView members, LostPeers lost, JoinDialer dialer, PeerClient peers)
    : NodePart(node)
{
    /// <summary>
    /// Gone nodes that one node tries to reach at the same time, and in one round: a few connections.
    /// </summary>
    public const int ReconnectCountMax = 8;

    // The most overdue peers come first.
    private readonly List<ClusterMember> _due = [];
    private double _credit;

    public void Start(Instant now)
    {
        // The nodes of a cluster start at different points, so that their attempts do not coincide.
        _credit = Node.Random.NextDouble();
        DueAt = ReconnectSchedule.NextRound(Node, now);
    }

    public override void Advance(Instant now)
    {
        DueAt = ReconnectSchedule.NextRound(Node, now);
        int gone = members.Failed.Count + lost.Count;
        if (!Node.IsAlive || gone == 0)
        {
            return;
        }

        double share = FindDue(gone, now);
        int searcherCount = Math.Max(1, members.Count - members.Failed.Count - members.Left.Count);
        _credit = Math.Min(_credit + (share / searcherCount), ReconnectCountMax);
        int free = ReconnectCountMax - dialer.CountOf(DialKind.Gone);
        for (int index = 0; index < _due.Count && index < free && _credit >= 1; index++)
        {
            _credit--;
            Dial(_due[index], now);
        }
    }

    /// <summary>Joins a failed member, if the retry budget allows it.</summary>
    public void Reconnect(ClusterMember peer, Instant now)
    {
        if (Node.Requests.MayDial(now))
        {
            Node.Log.Write(LogLevel.Info, $"serf: attempting reconnect to {peer.Name} {peer.Address}");
            dialer.Dial(DialKind.Gone, peer.Address, now);
        }
    }

    /// <summary>Puts the peers that are most overdue into <see cref="_due"/>.</summary>
    /// <returns>How many attempts the whole cluster should make in this round.</returns>
    private double FindDue(int gone, Instant now)
    {
        bool isAlone = !members.HasOtherAlive;
        int failed = members.Failed.Count;
        double share = 0;
        _due.Clear();

        // Peers that are equally due are taken in order, from a different starting point in each round.
        int start = Node.Random.Next(gone);
        for (int step = 0; step < gone; step++)
        {
            int index = (start + step) % gone;
            ClusterMember peer = index < failed ? members.Failed[index] : lost.All[index - failed];
            share += 1 / PauseOf(peer);
            if (!peer.IsPinged && !dialer.IsDialling(peer.Address))
            {
                double overdueRatio = OverdueRatioOf(peer);
                int position = _due.FindIndex(other => OverdueRatioOf(other) < overdueRatio);
                _due.Insert(position < 0 ? _due.Count : position, peer);
                if (_due.Count > ReconnectCountMax)
                {
                    _due.RemoveAt(ReconnectCountMax);
                }
            }
        }

        return share;

        double OverdueRatioOf(ClusterMember peer) => (now - peer.TriedAt).TotalSeconds / PauseOf(peer);

        // The cluster looks for a peer once in this many rounds. The number grows the longer the peer is
        // gone.
        double PauseOf(ClusterMember peer) => isAlone ? 1 : Math.Clamp(
            (now - peer.LeaveTime) / (ReconnectSchedule.RoundOf(Node.Options) * ReconnectSchedule.DelayGrowth),
            1,
            ReconnectSchedule.DelayRoundsMax);
    }

    private void Dial(ClusterMember peer, Instant now)
    {
        peer.TriedAt = now;
        if (members.HasAliveAt(peer.Address))
        {
            // Another node has the address now, or the peer has another name. It would answer and exchange
            // its whole state with every node that tries, again and again.
            if (peer.IsErased)
            {
                lost.Forget(peer.Name.Span);
            }
        }
        else if (peer.IsErased)
        {
            Ping(peer, now);
        }
        else
        {
            Reconnect(peer, now);
        }
    }

    // After a long time the address may belong to a node of another cluster, which must not be drawn into
    // this one. That node does not answer a ping for another name.
    private void Ping(ClusterMember peer, Instant now) =>
        peer.IsPinged = peers.Ping(peer.Name, peer.Address, now, (isAnswered, at) =>
        {
            peer.IsPinged = false;
            if (isAnswered && Node.IsAlive && lost.Find(peer.Name.Span) == peer
                && !dialer.IsDialling(peer.Address) && Node.Requests.MayDial(at))
            {
                Node.Log.Write(LogLevel.Info, $"serf: lost node is back: {peer.Name} {peer.Address}");
                dialer.Dial(DialKind.Gone, peer.Address, at);
            }
        });
}

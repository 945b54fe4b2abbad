using System;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Reconnect;

/// <summary>
/// Pings failed members between the rounds of <see cref="Reconnector"/>. A packet is cheap enough to send
/// every second, and a member that answers is joined at once. A member therefore returns almost as soon as it
/// is reachable again. Lost peers are not pinged here: their addresses may belong to unrelated nodes by now,
/// and the original logs every ping for another name.
/// </summary>
internal sealed class FailedMemberPinger(
    NodeContext node, IMemberView members, Reconnector reconnector, JoinDialer dialer, PeerClient peers)
    : NodePart(node)
{
    // The pause between two pings to a member is 1/30 of the time for which it has been gone ...
    private const double GoneForEachDelay = 30;

    // ... but at most this many intervals.
    private const double DelayMax = 60;

    private Instant _dueAt;
    private int _openCount;

    public override Instant Deadline => members.Failed.Count > 0 ? _dueAt : Instant.Never;

    public override void Advance(Instant now)
    {
        TimeSpan interval = ReconnectSchedule.PingIntervalOf(Node);
        _dueAt = now + ReconnectSchedule.Jittered(Node, interval);
        int failed = members.Failed.Count;
        int searcherCount = Math.Max(1, members.Count - failed - members.Left.Count);
        int start = Node.Random.Next(failed);
        for (int step = 0; step < failed && _openCount < Reconnector.ReconnectCountMax; step++)
        {
            // All nodes together ping each failed member about once per pause.
            ClusterMember member = members.Failed[(start + step) % failed];
            double pause = Math.Clamp(
                (now - member.LeaveTime) / (interval * GoneForEachDelay), 1, DelayMax);
            if (Node.Random.NextDouble() * searcherCount * pause < 1
                && !dialer.IsDialling(member.Address) && !members.HasAliveAt(member.Address)
                && Node.Requests.MayRepair(now))
            {
                Ping(member, now);
            }
        }
    }

    private void Ping(ClusterMember member, Instant now)
    {
        bool isSent = peers.Ping(member.Name, member.Address, now, (isAnswered, at) =>
        {
            _openCount--;
            if (isAnswered && Node.IsAlive && member.Status == MemberStatus.Failed && !member.IsErased
                && !dialer.IsDialling(member.Address))
            {
                reconnector.Reconnect(member, at);
            }
        });
        _openCount += isSent ? 1 : 0;
    }
}

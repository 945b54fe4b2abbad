using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Reconnect;

/// <summary>The parts that look for failed members, for the peers of the last run, and for the seeds.</summary>
internal sealed class ReconnectParts
{
    private readonly Reconnector _reconnector;

    public ReconnectParts(NodeContext node, IMemberView members, MembershipParts membership, PeerClient peers)
    {
        JoinDialer dialer = new(node, peers, membership.Tracker, membership.Intents);
        _reconnector = new Reconnector(node, members, membership.Absent.Lost, dialer, peers);
        Rejoiner = new SnapshotRejoiner(node, members, membership.Absent, dialer, peers);
        Seeds = new SeedReconnector(node, members, dialer);
        Parts = [_reconnector, new FailedMemberPinger(node, members, _reconnector, dialer, peers), Rejoiner, Seeds];
    }

    public SnapshotRejoiner Rejoiner { get; }

    public SeedReconnector Seeds { get; }

    /// <summary>The parts with timers.</summary>
    public NodePart[] Parts { get; }

    /// <param name="knownPeers">The peers in the snapshot; null without one.</param>
    public void Start(IReadOnlyList<KnownPeer>? knownPeers, Instant now)
    {
        _reconnector.Start(now);
        Seeds.Start(now);
        if (knownPeers is { Count: > 0 })
        {
            Rejoiner.Begin(knownPeers, now);
        }
    }
}

using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Reconnect;

/// <summary>
/// Rejoins the peers from the node's last run (<c>docs/protocol/cluster.md#snapshot-replay</c>). The first
/// one that answers is enough. The node retries forever, unless other members turn up meanwhile.
/// </summary>
internal sealed class SnapshotRejoiner(NodeContext node, IMemberView members, AbsentMembers absent, JoinDialer dialer)
    : NodePart(node)
{
    private static readonly TimeSpan _delayMin = TimeSpan.FromSeconds(5);

    private KnownPeer[] _peers = [];
    private int _next;
    private bool _isRepeated;
    private int _roundCount;

    /// <summary>Some peers have not been tried yet, so the cluster may still be there.</summary>
    public bool IsFirstRound => _peers.Length > 0 && !_isRepeated;

    /// <summary>Begins after the gossip layer has started.</summary>
    public void Begin(IReadOnlyList<KnownPeer> peers, Instant now)
    {
        // All peers are considered lost until they are members again, because the peer that answers may not
        // know the remaining peers.
        List<KnownPeer> others = [];
        foreach (KnownPeer peer in peers)
        {
            if (peer.Name == Node.Name || peer.Address.IsNone || peer.Address == Node.Swim.Address)
            {
                continue;
            }

            others.Add(peer);
            absent.LookFor(peer, now);
        }

        _peers = [.. others];
        _next = 0;
        _isRepeated = false;
        _roundCount = 0;
        Node.Random.Shuffle<KnownPeer>(_peers);
        Advance(now);
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (!Node.IsAlive || (_isRepeated && members.HasOtherAlive))
        {
            _peers = [];
        }

        if (_peers.Length == 0)
        {
            return;
        }

        // In the first round the peers are tried one at a time. The original does the same, and then gives
        // up.
        int free = (_isRepeated ? Reconnector.ReconnectCountMax : 1) - dialer.CountOf(DialKind.Rejoin);
        for (; free > 0 && _next < _peers.Length; free--)
        {
            KnownPeer peer = _peers[_next++];
            Node.Log.Write(
                _isRepeated ? LogLevel.Debug : LogLevel.Info,
                $"serf: Attempting re-join to previously known node: {Shown(peer)}");
            dialer.Dial(
                DialKind.Rejoin, peer.Address, now, (error, _, at) => End(peer, error is null, at));
        }

        if (dialer.CountOf(DialKind.Rejoin) == 0)
        {
            Repeat(now);
        }
    }

    private static string Shown(in KnownPeer peer) =>
        peer.Name.IsEmpty ? peer.Address.ToString() : $"{peer.Name}: {peer.Address}";

    private void Repeat(Instant now)
    {
        if (!_isRepeated)
        {
            Node.Log.Write(LogLevel.Warn, "serf: Failed to re-join any previously known node");
        }

        _isRepeated = true;
        _next = 0;
        Node.Random.Shuffle<KnownPeer>(_peers);
        TimeSpan longest = ReconnectSchedule.AtLeast(_delayMin, ReconnectSchedule.RoundOf(Node.Options));
        DueAt = now + ReconnectSchedule.Jittered(Node, new Backoff(_delayMin, longest).DelayAfter(_roundCount++));
    }

    private void End(in KnownPeer peer, bool hasAnswered, Instant now)
    {
        if (_peers.Length == 0)
        {
            return;
        }

        if (hasAnswered)
        {
            Node.Log.Write(LogLevel.Info, $"serf: Re-joined to previously known node: {Shown(peer)}");
            _peers = [];
            return;
        }

        Advance(now);
    }
}

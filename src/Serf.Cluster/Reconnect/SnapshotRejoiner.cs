using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Reconnect;

/// <summary>
/// Rejoins the peers from the node's last run (<c>docs/protocol/absence.md#rejoining</c>). While the node is
/// alone it dials them, more and more at a time, and retries for ever. Then it pings the last peers that are still
/// missing, because nodes that start together may have formed several clusters.
/// </summary>
internal sealed class SnapshotRejoiner(
    NodeContext node, IMemberView members, AbsentMembers absent, JoinDialer dialer, PeerClient peers)
    : NodePart(node)
{
    // A silent address holds its dial for ten seconds. Former peers have dials of their own, and cannot use up
    // those of the last peers.
    private const int LastPeerDialCountMax = 128;
    private const int FormerPeerDialCountMax = 16;

    // A peer that has accepted the connection sends its whole state, unless it hangs.
    private const int ConnectedCountMax = 3;

    private const int WaveGrowth = 4;
    private const int PingsPerWave = 16;
    private const int PingsPerPeer = 3;

    private static readonly TimeSpan _waveInterval = TimeSpan.FromMilliseconds(200);

    // The node's own network may come up a moment after the node.
    private static readonly TimeSpan _lastPeerDelayMin = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _formerPeerDelayMin = TimeSpan.FromSeconds(5);

    private readonly Group _last = new(LastPeerDialCountMax, _lastPeerDelayMin);
    private readonly Group _former = new(FormerPeerDialCountMax, _formerPeerDelayMin);

    // The group whose first round is logged. A long list of former peers would hide the last ones.
    private Group? _logged;
    private int _waveSize = 1;
    private bool _hasRejoined;
    private bool _isRenamed;

    /// <summary>The node has met nobody, and some of its last peers have neither answered nor failed to.</summary>
    public bool IsFirstRound => _last.UntriedCount > 0 && !absent.HasMetMember;

    private int ConnectedCount => dialer.ConnectedCountOf(DialKind.Rejoin);

    /// <summary>Begins after the gossip layer has started.</summary>
    /// <param name="known">In the snapshot's order, in which the latest failure comes last.</param>
    public void Begin(IReadOnlyList<KnownPeer> known, Instant now)
    {
        List<Peer> ordered = InOrder(known);

        // All peers are considered lost until they are members again, because the peer that answers may not
        // know the remaining peers. Lost peers are listed oldest first.
        for (int index = Math.Min(ordered.Count, LostPeers.LostPeerCountMax) - 1; index >= 0; index--)
        {
            absent.LookFor(ordered[index].Known, now);
        }

        foreach (Peer peer in ordered)
        {
            peer.Group.Waiting.Enqueue(peer);
            peer.Group.UntriedCount++;
        }

        _logged = _last.UntriedCount > 0 ? _last : _former;
        Advance(now);
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (!Node.IsAlive)
        {
            return;
        }

        _hasRejoined |= members.HasOtherAlive;
        _isRenamed |= absent.FormerNames.Count > 0;
        if (_hasRejoined)
        {
            _former.Waiting.Clear();
            PingMissing(now);
        }
        else
        {
            int connected = ConnectedCount;
            DialSome(connected == 0 ? _waveSize : connected < ConnectedCountMax ? 1 : 0, now);
            _waveSize = Math.Min(_waveSize * WaveGrowth, LastPeerDialCountMax);
        }

        DueAt = Instant.Max(now + _waveInterval, Instant.Min(_last.DueAt, _former.DueAt));
    }

    private static string Shown(in KnownPeer peer) =>
        peer.Name.IsEmpty ? peer.Address.ToString() : $"{peer.Name}: {peer.Address}";

    private List<Peer> InOrder(IReadOnlyList<KnownPeer> known)
    {
        List<Peer> live = [], ephemeral = [], stopped = [], failed = [], unheard = [];
        for (int index = known.Count - 1; index >= 0; index--)
        {
            KnownPeer peer = known[index];
            if (peer.Name == Node.Name || peer.Address.IsNone || peer.Address == Node.Swim.Address
                || absent.IsRetired(peer.Name))
            {
                continue;
            }

            // The file of members knows better: a peer that has vanished while this node was down stays alive in the
            // snapshot.
            if (!peer.HasFailed && !absent.AreLastPeersStored && !members.HasOtherAlive)
            {
                absent.ExpectLastPeer(peer.Name);
            }

            bool isLast = absent.IsLastPeer(peer.Name);
            List<Peer> rank = !isLast ? (peer.HasFailed ? failed : unheard)
                : peer.HasFailed ? stopped
                : absent.DescriptionOf(peer.Name) is { Lifetime: NodeLifetime.Ephemeral } ? ephemeral
                : live;
            rank.Add(new Peer(peer, isLast ? _last : _former));
        }

        return [.. Shuffled(live), .. Shuffled(ephemeral), .. stopped, .. failed, .. unheard];
    }

    // Nodes that restart together must not all dial the same peer.
    private Peer[] Shuffled(List<Peer> rank)
    {
        Peer[] shuffled = [.. rank];
        Node.Random.Shuffle<Peer>(shuffled);
        return shuffled;
    }

    private void DialSome(int count, Instant now)
    {
        for (; count > 0 && (_last.Take(now) ?? _former.Take(now)) is { } peer; count--)
        {
            if (absent.IsRetired(peer.Known.Name))
            {
                peer.Group.UntriedCount -= peer.FailureCount == 0 ? 1 : 0;
                continue;
            }

            Node.Log.Write(
                peer.FailureCount == 0 && peer.Group == _logged ? LogLevel.Info : LogLevel.Debug,
                $"serf: Attempting re-join to previously known node: {Shown(peer.Known)}");
            Dial(peer, now);
        }
    }

    private void Dial(Peer peer, Instant now)
    {
        peer.Group.OpenCount++;
        dialer.Dial(DialKind.Rejoin, peer.Known.Address, now, (error, _, at) =>
        {
            peer.Group.OpenCount--;
            if (error is null)
            {
                Node.Log.Write(LogLevel.Info, $"serf: Re-joined to previously known node: {Shown(peer.Known)}");
            }
            else
            {
                Node.Later(end => Node.Effects.RejoinFailed(peer.Known.Address, error, end));
            }

            End(peer, at);
        });
    }

    private void End(Peer peer, Instant now)
    {
        _hasRejoined |= members.HasOtherAlive;
        Group group = peer.Group;
        bool endsFirstRound = peer.FailureCount == 0 && --group.UntriedCount == 0;
        if (endsFirstRound && !_hasRejoined && group == _logged)
        {
            Node.Log.Write(LogLevel.Warn, "serf: Failed to re-join any previously known node");
        }

        TimeSpan longest = ReconnectSchedule.AtLeast(_formerPeerDelayMin, ReconnectSchedule.RoundOf(Node.Options));
        TimeSpan delay = new Backoff(group.DelayMin, longest).DelayAfter(peer.FailureCount++);
        peer.DueAt = now + ReconnectSchedule.Jittered(Node, delay);
        group.Waiting.Enqueue(peer);
        DueAt = Instant.Min(DueAt, now + _waveInterval);

        // A refusal takes no time, and neither should the step to the next peer.
        if (peer.FailureCount == 1 && !_hasRejoined && Node.IsAlive && ConnectedCount == 0)
        {
            DialSome(1, now);
        }
    }

    // A node of another cluster may have the address by now. It does not answer a ping for another name. But the
    // peers of a renamed node may have new names too.
    private void PingMissing(Instant now)
    {
        int pingCount = 0;
        for (int left = _last.Waiting.Count; left > 0; left--)
        {
            Peer peer = _last.Waiting.Dequeue();
            if (!IsMissing(peer) || peer.PingCount == PingsPerPeer)
            {
                continue;
            }

            // The peer may have waited long for its next dial.
            peer.DueAt = peer.PingCount == 0 ? now : peer.DueAt;
            if (peer.DueAt <= now && pingCount++ < PingsPerWave)
            {
                peer.DueAt = now + (_lastPeerDelayMin * ++peer.PingCount);
                _ = peers.Ping(_isRenamed ? default : peer.Known.Name, peer.Known.Address, now, (isAnswered, at) =>
                {
                    if (isAnswered)
                    {
                        JoinMissing(peer, at);
                    }
                });
            }

            _last.Waiting.Enqueue(peer);
        }
    }

    // One join brings all members of the other cluster.
    private void JoinMissing(Peer peer, Instant now)
    {
        if (Node.IsAlive && IsMissing(peer) && dialer.CountOf(DialKind.Gone) == 0
            && !dialer.IsDialling(peer.Known.Address))
        {
            dialer.Dial(DialKind.Gone, peer.Known.Address, now);
        }
    }

    private bool IsMissing(Peer peer) =>
        absent.Lost.Find(peer.Known.Name.Span) is not null && !members.HasAliveAt(peer.Known.Address);

    private sealed class Peer(KnownPeer known, Group group)
    {
        public KnownPeer Known => known;

        public Group Group => group;

        public Instant DueAt { get; set; }

        public int FailureCount { get; set; }

        public int PingCount { get; set; }
    }

    /// <summary>Peers that take turns.</summary>
    private sealed class Group(int openCountMax, TimeSpan delayMin)
    {
        public Queue<Peer> Waiting { get; } = new();

        public TimeSpan DelayMin => delayMin;

        public int OpenCount { get; set; }

        /// <summary>Peers whose first dial has not ended.</summary>
        public int UntriedCount { get; set; }

        public Instant DueAt =>
            OpenCount < openCountMax && Waiting.TryPeek(out Peer? next) ? next.DueAt : Instant.Never;

        public Peer? Take(Instant now) => DueAt <= now ? Waiting.Dequeue() : null;
    }
}

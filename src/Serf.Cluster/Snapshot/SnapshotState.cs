using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Coordinates;
using Serf.Primitives;

namespace Serf.Cluster.Snapshot;

/// <summary>The content of a snapshot, as <see cref="SnapshotReader"/> has read it.</summary>
internal sealed class SnapshotState
{
    /// <summary>Last time of the member clock; 0 for none, as with the next two.</summary>
    public ulong MemberTime { get; internal set; }

    public ulong EventTime { get; internal set; }

    public ulong QueryTime { get; internal set; }

    /// <summary>
    /// The node's own coordinate: the last one that could be read, with unchecked numbers. Null for none.
    /// </summary>
    public Coordinate? Coordinate { get; internal set; }

    /// <summary>Bytes that were read.</summary>
    public long Size { get; internal set; }

    /// <summary>Lines that could not be used.</summary>
    public long WarningCount { get; internal set; }

    /// <summary>The last line has no newline, so appended text would continue it.</summary>
    public bool HasTornTail { get; internal set; }

    /// <summary>
    /// The file must be written again before lines are appended. A newline would turn the torn line into a
    /// valid one that may be wrong. Alternatively, an editor has changed the encoding or the line endings,
    /// and new lines would not match.
    /// </summary>
    public bool MustRewrite { get; internal set; }

    internal SnapshotPeers Peers { get; private set; } = new();

    /// <summary>
    /// All user events up to <see cref="EventTime"/> were received or deliberately skipped.
    /// </summary>
    internal bool HasEventTime { get; set; }

    /// <summary>The last stay that ended with a recorded leave; null for none.</summary>
    internal PreviousMembership? LeftStay { get; private set; }

    /// <summary>The last stay in a cluster, however it ended; null for none.</summary>
    internal PreviousMembership? LastStay => HasEventTime && Peers.Count > 1
        ? new PreviousMembership([.. Peers.Alive, .. Peers.Failed], EventTime)
        : LeftStay;

    /// <summary>
    /// The nodes to join again: first those that were alive, then the failed ones, oldest first.
    /// </summary>
    public IReadOnlyList<KnownPeer> KnownPeers()
    {
        List<KnownPeer> known = [];
        foreach (SnapshotPeer peer in (List<SnapshotPeer>)[.. Peers.Alive, .. Peers.Failed])
        {
            if (peer.TryGetAddress(out NodeAddress address))
            {
                known.Add(new KnownPeer(peer.Name, address, peer.HasFailed));
            }
        }

        return known;
    }

    /// <summary>The node has left and begins again with small times.</summary>
    internal void EndStay()
    {
        LeftStay = LastStay;
        Peers = new SnapshotPeers();
        MemberTime = 0;
        EventTime = 0;
        QueryTime = 0;
        HasEventTime = false;
    }

    /// <summary>Records a time up to which the node needs no user events.</summary>
    internal void Witness(ulong time)
    {
        if (Peers.Count == 0)
        {
            // The node has not started again since it left, so the event came while it was leaving.
            LeftStay = LeftStay?.Until(time);
            return;
        }

        EventTime = ulong.Max(EventTime, time);
        HasEventTime = true;
    }
}

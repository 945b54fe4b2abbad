using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Snapshot;

/// <summary>
/// An earlier stay of the node in a cluster, as its snapshot records it. When the node comes back to that
/// cluster, it gets the user events that were sent meanwhile
/// (<c>docs/protocol/events.md#return-after-a-leave</c>).
/// </summary>
/// <param name="Peers">The members at the end of the stay; empty if they are not known.</param>
/// <param name="EventTime">The node needs no events up to this time; 0 if the cluster had none.</param>
internal sealed record PreviousMembership(List<SnapshotPeer> Peers, ulong EventTime)
{
    public bool HasPeers => Peers.Count > 0;

    /// <summary>The same stay, after the node has received events up to this time.</summary>
    internal PreviousMembership Until(ulong time) => this with { EventTime = ulong.Max(EventTime, time) };

    /// <summary>
    /// At least one other member from that stay is a member now, or the members of that stay are not known.
    /// </summary>
    internal bool Shares(IMemberView members, ByteString self) =>
        !HasPeers || Peers.Exists(peer => peer.Name != self && members.Find(peer.Name.Span) is not null);

    /// <summary>Writes the lines from which <see cref="SnapshotReader"/> reads this stay again.</summary>
    internal void WriteTo(ByteBuffer destination)
    {
        SnapshotLines.WritePeers(destination, SnapshotLines.Alive, Peers);
        SnapshotLines.WriteTime(destination, SnapshotLines.HeardTime, EventTime);
        destination.Write(SnapshotLines.Leave);
    }
}

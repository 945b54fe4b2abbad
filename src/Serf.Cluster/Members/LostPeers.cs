using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Members;

/// <summary>
/// Members that failed and were reaped, the longest lost first. No list shows them, but the node still looks
/// for them. At most <see cref="LostPeerCountMax"/>; the oldest makes room for a new one.
/// </summary>
internal sealed class LostPeers(ClusterMemberTable members)
{
    /// <summary>
    /// Reaped members that a node still looks for: more than will fail permanently before an operator removes
    /// them.
    /// </summary>
    public const int LostPeerCountMax = 1024;

    private readonly List<ClusterMember> _peers = [];

    // Each leave intent about an unknown name searches here, and one packet may bring thousands of them.
    private readonly Dictionary<ByteString, ClusterMember> _byName = new(ByteString.Comparer);

    public IReadOnlyList<ClusterMember> All => _peers;

    public int Count => _peers.Count;

    public bool IsFull => _peers.Count >= LostPeerCountMax;

    public ClusterMember? Find(ReadOnlySpan<byte> name) =>
        _byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out ClusterMember? peer)
            ? peer
            : null;

    /// <summary>
    /// Adds a peer that can be looked for: it has a name and an address, and is not a member.
    /// </summary>
    /// <param name="own">The address of this node, which is not looked for.</param>
    public void Add(ClusterMember peer, in NodeAddress own)
    {
        if (peer.Name.Length is 0 or > Limits.NameSizeMax || peer.Address.IsNone || peer.Address == own
            || members.Find(peer.Name.Span) is not null)
        {
            return;
        }

        Forget(peer.Name.Span);
        if (IsFull)
        {
            Forget(_peers[0].Name.Span);
        }

        _peers.Add(peer);
        _byName.Add(peer.Name, peer);

        // The sums count the peer as failed, so that a node that knows of its leave sends that intent.
        members.Sums.Add(peer.Name, MemberStatus.Failed, peer.StatusTime);
    }

    /// <returns>False if the peer is not among the lost peers.</returns>
    public bool Forget(ReadOnlySpan<byte> name)
    {
        if (!_byName.GetAlternateLookup<ReadOnlySpan<byte>>().Remove(name, out _, out ClusterMember? peer))
        {
            return false;
        }

        members.Sums.Remove(peer.Name, MemberStatus.Failed, peer.StatusTime);
        return _peers.Remove(peer);
    }

    /// <summary>Asserts the index and the limit, and that no peer is a member.</summary>
    public void Verify()
    {
        Invariant.Holds(_peers.Count == _byName.Count && Count <= LostPeerCountMax);
        foreach (ClusterMember peer in _peers)
        {
            Invariant.Holds(Find(peer.Name.Span) == peer);
            Invariant.Holds(members.Find(peer.Name.Span) is null, "a member is no lost peer");
        }
    }
}

using System.Collections.Generic;
using Serf.Cluster.Members;

namespace Serf.Cluster.Gossip;

/// <summary>
/// This node's parent and children in the tree of one long event. The tree is laid out like a heap: the sender has
/// position 0, and each member has its distance from the sender in the ring.
/// </summary>
internal sealed class LongEventBranch
{
    // A node calls all of its children at once.
    private const int ChildCountMax = LongEventSender.TargetCount;

    private readonly LongEventPlace _place;
    private readonly int _memberCount;
    private readonly List<ClusterMember> _unconfirmed;

    /// <param name="place">That of this node, within the ring.</param>
    /// <param name="self">The index of this node in the ring.</param>
    public LongEventBranch(in LongEventPlace place, List<ClusterMember> ring, int self)
    {
        (_place, _memberCount) = (place, ring.Count);
        int root = self + ring.Count - place.Position;
        if (place.Position > 0)
        {
            Parent = ring[(root + ((place.Position - 1) / ChildCountMax)) % ring.Count];
        }

        int first = FirstChildOf(place.Position);
        for (int position = first; position < first + ChildCountMax && position < ring.Count; position++)
        {
            Children.Add(ring[(root + position) % ring.Count]);
        }

        _unconfirmed = [.. Children];
    }

    public ulong Token => _place.Token;

    /// <summary>Null on the event's sender.</summary>
    public ClusterMember? Parent { get; }

    public List<ClusterMember> Children { get; } = [];

    public LongEventPlace PlaceOf(ClusterMember child) =>
        _place with { Position = FirstChildOf(_place.Position) + Children.IndexOf(child) };

    public bool IsLeaf(ClusterMember child) => FirstChildOf(PlaceOf(child).Position) >= _memberCount;

    /// <summary>The child has the event, and so have all members below it.</summary>
    /// <returns>Whether it was the last child to say so.</returns>
    public bool Confirm(ClusterMember child) => _unconfirmed.Remove(child) && _unconfirmed.Count == 0;

    private static int FirstChildOf(int position) => (position * ChildCountMax) + 1;
}

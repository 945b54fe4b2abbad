namespace Serf.Swim.Gossip;

/// <summary>The members that the packet being filled is for.</summary>
/// <param name="SentBits">The <see cref="Membership.SwimMember.SentBit"/>s of one or more eager members. By default 0,
/// for any other member: it gets what the original would send.</param>
/// <param name="NeighbourPlace">The <see cref="Membership.SwimMember.RingPosition"/> if the member is this node's <see
/// cref="Eager.EagerNeighbour"/>, and else 0.</param>
internal readonly record struct GossipTarget(ulong SentBits, ulong NeighbourPlace = 0)
{
    public bool IsEager => SentBits != 0;
}

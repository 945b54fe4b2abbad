using System;
using Serf.Primitives;
using Serf.Swim.PushPull;

namespace Serf.Swim.Membership;

/// <summary>
/// Brings back members that were unreachable (<c>docs/protocol/absence.md#new-and-returning-members</c>).
/// </summary>
internal sealed class RejoinSync(
    SwimContext node, LocalClaims own, ClaimVerifier verifier, OutgoingPacket packet, PushPullScheduler exchanges)
{
    /// <summary>
    /// The approximate number of nodes that send a returned member a packet of alive claims. In a smaller
    /// cluster all nodes do. If all did in a large one, the packets for each member would grow with the
    /// cluster.
    /// </summary>
    public const int NotifierCount = 32;

    /// <summary>
    /// Claims in the packet for a returned member: about as many as a gossip packet can carry.
    /// </summary>
    public const int ReturnClaimCountMax = 16;

    /// <summary>
    /// Returned members per second to which a node sends a packet of alive claims, each member once. Half of
    /// a large cluster returns over several seconds. A forger who makes members fail and return causes no
    /// more packets than this.
    /// </summary>
    public const int ReturnedCountMax = 32;

    private readonly OncePerWindow _informed = new(ReturnedCountMax);
    private readonly OncePerWindow _takenBack = new(ReturnedCountMax);

    /// <summary>Sends one packet with claims to a member that has just returned. After a partition, gossip
    /// alone would often leave a member out until its next state exchange.</summary>
    public void SendMembers(SwimMember member, Instant now)
    {
        MemberTable members = node.Members;
        if (node.Random.Next(members.Count) >= NotifierCount
            || !_informed.Allows(member.Name, now) || !node.Requests.MayRepair(now))
        {
            return;
        }

        packet.Begin(member);
        packet.TryAdd(node.EncodeAlive(node.Self));
        int start = node.Random.Next(members.Count);
        for (int step = 0; step < members.Count && packet.PartCount < ReturnClaimCountMax; step++)
        {
            SwimMember other = members[(start + step) % members.Count];
            if (other.State == MemberState.Alive && !ReferenceEquals(other, member)
                && !ReferenceEquals(other, node.Self))
            {
                packet.TryAdd(node.EncodeAlive(other));
            }
        }

        packet.Send();
    }

    /// <summary>
    /// A dead member pings this node, and does not know that the cluster considers it dead. A node at another
    /// address may be a forger's victim, and is sent only a packet no larger than the ping. So is a member
    /// that has left: it ignores the packet, unless it has restarted and the leave was of its earlier life.
    /// The packet also replaces an exchange that the retry budget refuses.
    /// </summary>
    public void Readmit(SwimMember member, in NodeAddress address, Instant now)
    {
        bool isThere = member.Address == address && member.State == MemberState.Dead;
        if (!(isThere || address.HasSameIp(node.Packet.Source)) || !_takenBack.Allows(member.Name, now))
        {
            return;
        }

        if (isThere && exchanges.MayRepair(now))
        {
            exchanges.Begin(member.Name, address, now);
        }
        else
        {
            verifier.ProvokeRefutation(member, address);
        }
    }

    /// <summary>
    /// A peer pings this node, which knows no other members: this node restarted so quickly that nobody
    /// missed it.
    /// </summary>
    public void SyncWithUnknownPinger(ReadOnlySpan<byte> name, in NodeAddress address, Instant now)
    {
        if (!own.IsLeaving && !name.IsEmpty && !node.IsSelf(name) && address.HasSameIp(node.Packet.Source)
            && _takenBack.Allows(node.Self.Name, now) && exchanges.MayRepair(now))
        {
            exchanges.Begin(default, address, now);
        }
    }
}

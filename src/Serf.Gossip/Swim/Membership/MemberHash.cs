using System;
using System.Buffers.Binary;
using Serf.Primitives;

namespace Serf.Swim.Membership;

/// <summary>
/// The hash of a member's record, by which nodes find out whose records differ
/// (<c>docs/protocol/gossip.md#exchange-by-difference</c>). It covers only facts that a state exchange
/// could change at the other node.
/// </summary>
internal static class MemberHash
{
    private const int TextPlace = 0;
    private const int AddressPlace = 8;
    private const int PortPlace = 24;
    private const int IncarnationPlace = 26;
    private const int VersionsPlace = 30;
    private const int SuspectPlace = VersionsPlace + NodeVersions.Size;
    private const int Size = SuspectPlace + 1;

    /// <returns>
    /// 0 for a member that is gone. Its record is not news to a peer that does not know the member. A peer
    /// that considers the member alive has a different hash, and notices the difference.
    /// </returns>
    public static ulong Of(SwimMember member)
    {
        if (member.IsGone)
        {
            return 0;
        }

        Span<byte> facts = stackalloc byte[Size];
        facts.Clear();
        ulong text = BucketChecksums.HashOf(member.Name.Span, member.Meta);
        BinaryPrimitives.WriteUInt64LittleEndian(facts[TextPlace..], text);

        // Both forms of an IPv4 address are equal.
        member.Address.Mapped().WriteIp(facts[AddressPlace..]);
        BinaryPrimitives.WriteUInt16LittleEndian(facts[PortPlace..], member.Address.Port);
        BinaryPrimitives.WriteUInt32LittleEndian(facts[IncarnationPlace..], member.Incarnation);
        member.Versions.Write(facts[VersionsPlace..]);
        facts[SuspectPlace] = (byte)(member.State == MemberState.Suspect ? 1 : 0);
        return BucketChecksums.HashOf(facts);
    }
}

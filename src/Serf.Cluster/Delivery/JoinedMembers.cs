using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Cluster.Delivery;

/// <summary>
/// The file of <see cref="MissedDepartures"/> (<c>docs/protocol/absence.md#members-that-went-meanwhile</c>).
/// </summary>
internal static class JoinedMembers
{
    public const string FileName = "joined";

    public static ChecksumFormat Format { get; } = new(
        version: 1, Limits.StoreFileSizeMax, "Handlers do not hear which members went while this agent was down");

    /// <param name="members">It is sorted by name.</param>
    public static byte[] Encode(List<MemberInfo> members)
    {
        members.Sort(static (one, other) => one.Name.CompareTo(other.Name));
        using ByteBuffer body = new();
        foreach (MemberInfo member in members.GetRange(0, Math.Min(members.Count, Limits.PersistedMemberCountMax)))
        {
            Varint.WriteText(member.Name.Span, body);
            GoneMember.WriteAddress(member.Address, body);
            GoneMember.WriteTags(member.Tags, body);
        }

        return body.Written.ToArray();
    }

    /// <summary>Reads up to the first entry that is not valid.</summary>
    public static List<MemberInfo> Decode(ReadOnlySpan<byte> body)
    {
        List<MemberInfo> members = [];
        VarintReader parts = new(body);
        while (!parts.Rest.IsEmpty && members.Count < Limits.PersistedMemberCountMax)
        {
            ByteString name = ByteString.Copy(parts.Text());
            NodeAddress address = GoneMember.ReadAddress(ref parts);
            if (GoneMember.ReadTags(ref parts) is not { } tags)
            {
                break;
            }

            members.Add(new MemberInfo(name, address, tags, MemberStatus.Alive, default));
        }

        return members;
    }
}

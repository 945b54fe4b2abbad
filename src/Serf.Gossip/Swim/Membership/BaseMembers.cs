using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Swim.Membership;

/// <summary>A cluster that any number of <see cref="MemberTable"/>s share, for simulations of more nodes than
/// memory has tables for. Each table keeps only the members that it has changed.</summary>
internal sealed class BaseMembers
{
    private readonly Dictionary<ByteString, SwimMember> _names = new(ByteString.Comparer);

    /// <param name="members">
    /// Alive, and with different names. The array must not be modified afterwards.
    /// </param>
    public BaseMembers(SwimMember[] members)
    {
        List = members;
        foreach (SwimMember member in members)
        {
            _names.Add(member.Name, member);
            member.CountedHash = MemberHash.Of(member);
        }
    }

    public SwimMember[] List { get; }

    public SwimMember? Find(ReadOnlySpan<byte> name) =>
        _names.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out SwimMember? member) ? member : null;
}

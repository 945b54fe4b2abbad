using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster;

// Nodes that the member list lacks: only peers list them, or they were pruned.
internal sealed partial class SerfNode
{
    /// <summary>Remembers the members across restarts. Call this once, before the start.</summary>
    /// <param name="content">The file; empty if there is none.</param>
    public void KeepMembers(ReadOnlySpan<byte> content, MemberFileWrite write, Instant now) =>
        _membership.Persisted.Load(content, write, now);

    /// <summary>
    /// Members that failed before this node's start. Other members list them, and the snapshot has their
    /// addresses.
    /// </summary>
    public List<MemberInfo> FailedBefore(Instant now)
    {
        List<MemberInfo> members = [];
        foreach (ByteString name in _membership.EarlyIntents.UnverifiedMembers(now + -RecentIntents.JoinTime))
        {
            if (_membership.Lost.Find(name.Span) is { } peer && !_members.HasAliveAt(peer.Address)
                && now - peer.LeaveTime <= Options.ReconnectTimeout
                && !_membership.EarlyIntents.IsGoneLongerThan(name, Options.ReconnectTimeout, now))
            {
                members.Add(DescribeUnseen(name));
            }
        }

        return members;
    }

    /// <summary>All nodes that an event can be for: the members, and those that only peers list.</summary>
    public List<MemberInfo> MembersOfCluster(Instant now) =>
    [
        .. _node.Swim.Options.EagerGossip ? Members() : Members().ConvertAll(MarkEarlier),
        .. _results.Selection.Unseen(now).ConvertAll(DescribeUnseen),
        .. _results.Selection.UnseenLeft().ConvertAll(
            name => DescribeUnseen(name) with { Status = MemberStatus.Left, Reason = "left" }),
    ];

    /// <inheritdoc cref="ForcedLeaves.Pruned"/>
    public List<MemberInfo> PrunedMembers() =>
        _node.ForcedLeaves.Pruned(_members).ConvertAll(
            name => DescribeUnseen(name) with { Status = MemberStatus.Left, Reason = "pruned" });

    private static MemberInfo MarkEarlier(MemberInfo member) =>
        member with { MistakesThisNode = member.Release is { IsKnown: true, IsAtLeast119: false } };

    private MemberInfo DescribeUnseen(ByteString name)
    {
        Tags? tags = _membership.EarlyIntents.Gone(name)?.Tags;
        NodeAddress address = _membership.Lost.Find(name.Span)?.Address ?? default;
        return new MemberInfo(name, address, tags ?? Tags.Empty, MemberStatus.Failed, default)
        {
            Reason = "failed before the start of this agent",
            HasUnknownTags = tags is null,
        };
    }
}

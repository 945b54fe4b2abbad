using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Primitives;

namespace Serf.Swim.Membership;

/// <summary>The members that may be drawn, each with the same probability.</summary>
internal enum PickRule : byte
{
    /// <summary>Alive, suspect, or dead for a short time only.</summary>
    Gossip,

    /// <summary>Alive.</summary>
    Alive,

    /// <summary>Eager, and alive or suspect.</summary>
    Eager,

    /// <summary>Eager, and alive, suspect, or dead for a short time only.</summary>
    EagerOrDead,
}

/// <summary>Draws members at random. This node is never among them.</summary>
internal sealed class MemberSampler(SwimContext node)
{
    private readonly List<SwimMember> _shuffled = [];

    /// <summary>Replaces the content of a list with up to <paramref name="count"/> members.</summary>
    /// <param name="picked">
    /// The caller's own list. Work with a drawn member may draw again, so a shared list would change under
    /// its reader.
    /// </param>
    /// <param name="except">Never drawn.</param>
    /// <returns><paramref name="picked"/>.</returns>
    public List<SwimMember> Pick(
        List<SwimMember> picked, int count, PickRule rule, Instant now, SwimMember? except = null)
    {
        picked.Clear();
        if (node.Members.Count >= 3L * count)
        {
            Draw(count, 0, rule, now, except, picked);
            return picked;
        }

        _shuffled.AddRange(node.Members.List);
        node.Random.Shuffle(CollectionsMarshal.AsSpan(_shuffled));
        foreach (SwimMember member in _shuffled)
        {
            if (picked.Count < count && MayPick(member, rule, now, except))
            {
                picked.Add(member);
            }
        }

        _shuffled.Clear();
        return picked;
    }

    /// <returns>The first living eager member of the ring that all nodes share; this node if there is no
    /// other.</returns>
    public SwimMember FirstOfRing(Instant now) => NextOfRing(0, member => ReferenceEquals(member, node.Self)
        || (member.IsEager && MayPick(member, PickRule.Alive, now, null)))!;

    /// <returns>The next member of the ring that matches; null for none. The one at the position itself comes
    /// last.</returns>
    public SwimMember? NextOfRing(ulong position, Predicate<SwimMember> matches)
    {
        SwimMember? found = null;
        ulong least = ulong.MaxValue;
        for (int index = 0; index < node.Members.Count; index++)
        {
            SwimMember member = node.Members[index];
            ulong distance = member.RingPosition - position - 1;
            if (distance <= least && matches(member))
            {
                least = distance;
                found = member;
            }
        }

        return found;
    }

    /// <summary>Adds eager members that are not in <paramref name="sentTo"/>, until there are <paramref
    /// name="count"/>.</summary>
    /// <returns>
    /// The <see cref="SwimMember.SentBit"/>s of all members that pass the rule; all bits in a large cluster.
    /// </returns>
    public ulong PickEager(int count, ulong sentTo, PickRule rule, Instant now, List<SwimMember> picked)
    {
        if (node.Members.IsLargeEagerCluster)
        {
            Draw(count, sentTo, rule, now, null, picked);
            return ulong.MaxValue;
        }

        ulong everybody = 0;
        int first = picked.Count;
        int seen = 0;
        for (int index = 0; index < node.Members.Count; index++)
        {
            SwimMember member = node.Members[index];
            if (!MayPick(member, rule, now, null))
            {
                continue;
            }

            everybody |= member.SentBit;
            if ((member.SentBit & sentTo) != 0)
            {
                continue;
            }

            // Reservoir sampling: each member seen so far is among the added ones with the same probability.
            seen++;
            if (picked.Count < count)
            {
                picked.Add(member);
            }
            else if (first + node.Random.Next(seen) is int position && position < count)
            {
                picked[position] = member;
            }
        }

        return everybody;
    }

    private void Draw(
        int count, ulong sentTo, PickRule rule, Instant now, SwimMember? except, List<SwimMember> picked)
    {
        MemberTable members = node.Members;
        for (long draw = 0; draw < 3L * members.Count && picked.Count < count; draw++)
        {
            SwimMember member = members[node.Random.Next(members.Count)];
            if ((member.SentBit & sentTo) == 0 && MayPick(member, rule, now, except)
                && !picked.Contains(member))
            {
                picked.Add(member);
            }
        }
    }

    private bool MayPick(SwimMember member, PickRule rule, Instant now, SwimMember? except) =>
        !ReferenceEquals(member, node.Self) && !ReferenceEquals(member, except)
        && !member.IsRefusing(now) && rule switch
        {
            PickRule.Alive => member.State == MemberState.Alive,
            PickRule.Eager => member.IsEager && !member.IsGone,
            _ => (member.IsEager || rule == PickRule.Gossip)
                && (!member.IsGone || (member.State == MemberState.Dead
                    && now - member.StateChange <= node.Options.GossipToTheDeadTime)),
        };
}

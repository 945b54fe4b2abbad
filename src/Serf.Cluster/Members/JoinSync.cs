using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Cluster.Members;

/// <summary>
/// Brings new and returned members up to date (<c>docs/protocol/absence.md#new-and-returning-members</c>).
/// A joining node receives the state of one peer, but receives gossip only once the other members know it. It
/// misses what is gossiped in between. Some peers therefore exchange state with it once more if there were
/// events at that moment. Members that are not eager are announced more slowly, so that they may miss changes
/// of members as well.
/// </summary>
/// <param name="verifyLeave">See <see cref="IntentTracker.VerifyLeave"/>.</param>
internal sealed class JoinSync(
    NodeContext node, IMemberView members, RecentMemberChanges changes, UserEventState events,
    Action<ClusterMember> verifyLeave)
    : NodePart(node)
{
    /// <summary>
    /// Nodes that joined a moment ago and may have missed events: when a cluster starts, all its nodes may
    /// join through one address.
    /// </summary>
    private const int NewcomerCountMax = 64;

    /// <summary>
    /// The approximate number of nodes that exchange states with a newcomer for this reason.
    /// </summary>
    private const int ExchangePeerCount = 3;

    /// <summary>
    /// Newcomers in one second with which a node exchanges states because they may have missed changes of
    /// members. When more arrive, as when a large cluster starts, the usual exchanges do the rest.
    /// </summary>
    public const int IntroductionCountMax = 8;

    // Time until all members know a new member, including members that are not eager.
    private static readonly TimeSpan _spreadTime = TimeSpan.FromSeconds(1);

    private readonly Queue<Newcomer> _newcomers = new();
    private readonly OncePerWindow _exchanges = new(IntroductionCountMax);

    public override Instant Deadline =>
        _newcomers.TryPeek(out Newcomer first) ? first.Due : Instant.Never;

    /// <summary>A node has become a member, or has come back.</summary>
    /// <param name="before">Its status until now; <see cref="MemberStatus.None"/> for an unknown
    /// node.</param>
    /// <param name="record">Its address and tags are still the old ones.</param>
    public void MemberJoined(SwimMember member, MemberStatus before, ClusterMember record, Instant now)
    {
        // The original does none of this. If there are eager members, only they update other members.
        bool mayMissUpdates = !member.IsEager && !Node.Swim.IsJoining;
        bool hasMissedUpdates = mayMissUpdates && member.Name != Node.Name && HasOtherUpdates(member.Name, now);
        if (before == MemberStatus.Failed || hasMissedUpdates)
        {
            Node.Swim.SendMembersTo(member, now);
        }

        bool isHelper = ChoosesToHelp(record, mayMissUpdates);
        if (isHelper && member.Name != Node.Name && _newcomers.Count < NewcomerCountMax)
        {
            _newcomers.Enqueue(new Newcomer(member.Name, now + _spreadTime, mayMissUpdates));
        }
    }

    public override void Advance(Instant now)
    {
        while (Deadline <= now)
        {
            // Skip a newcomer that is gone again.
            Newcomer newcomer = _newcomers.Dequeue();
            bool needsExchange = ChoosesExchange(newcomer, now);
            if (needsExchange && Node.Swim.Find(newcomer.Name.Span) is { State: MemberState.Alive } member)
            {
                if (Node.Requests.MayDial(now))
                {
                    Node.Swim.PushPull(member.Address, join: false, now);
                }
                else
                {
                    _newcomers.Enqueue(newcomer with { Due = now + _spreadTime, IsPostponed = true });
                }
            }

            // A peer that knew the join intent but not yet the living member has derived a later leave from
            // it.
            if (members.Find(newcomer.Name.Span) is { Status: MemberStatus.Leaving } record
                && !newcomer.IsPostponed && Node.IsHeard(record))
            {
                verifyLeave(record);
            }
        }
    }

    private bool ChoosesToHelp(ClusterMember record, bool mayMissUpdates)
    {
        if (record.Status == MemberStatus.Leaving || Node.Swim.IsAnswering)
        {
            return true;
        }

        int helperCount = mayMissUpdates && Node.Swim.EagerCount > 0 ? Node.Swim.EagerCount : Node.Swim.AliveCount;
        return Node.Random.Next(Math.Max(1, helperCount)) < ExchangePeerCount;
    }

    private bool ChoosesExchange(in Newcomer newcomer, Instant now)
    {
        if (newcomer.IsPostponed || now - events.LastAt < 2 * _spreadTime)
        {
            return true;
        }

        if (!newcomer.MayMissUpdates || !HasOtherUpdates(newcomer.Name, now))
        {
            return false;
        }

        return _exchanges.Allows(newcomer.Name, now);
    }

    private bool HasOtherUpdates(ByteString name, Instant now) => changes.HasOther(name, 2 * _spreadTime, now);

    /// <param name="Due">When all members know the newcomer.</param>
    /// <param name="MayMissUpdates">It may have missed changes of members, not only events.</param>
    /// <param name="IsPostponed">It needs an exchange, which the retry budget has refused.</param>
    private readonly record struct Newcomer(
        ByteString Name, Instant Due, bool MayMissUpdates, bool IsPostponed = false);
}

/// <summary>
/// When members last joined, went or changed. A node that joins at the same time may miss the change.
/// </summary>
internal sealed class RecentMemberChanges(NodeContext node)
{
    private ByteString _name;
    private Instant _at = Instant.LongAgo;

    // The newest change of any member other than _name.
    private Instant _otherAt = Instant.LongAgo;

    public void Record(ByteString name, Instant now)
    {
        // The members that a node learns of while it joins are not new to the rest of the cluster.
        if (node.Swim.IsJoining)
        {
            return;
        }

        if (name != _name)
        {
            _otherAt = _at;
        }

        _name = name;
        _at = now;
    }

    /// <summary>
    /// A member other than <paramref name="name"/> changed at most <paramref name="age"/> ago.
    /// </summary>
    public bool HasOther(ByteString name, TimeSpan age, Instant now) =>
        now - (name == _name ? _otherAt : _at) < age;
}

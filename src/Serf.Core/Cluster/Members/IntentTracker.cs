using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Cluster.Gossip;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// Join and leave intents (<c>docs/protocol/cluster.md#leave-intent</c>): the member clock, the intents of
/// other nodes, and those of this node. If two intents concern one member, the one with the higher Lamport
/// time wins.
/// </summary>
internal sealed class IntentTracker(
    NodeContext node, LamportClock clock, ClusterMemberTable members, RecentIntents early, LostPeers lost,
    Removals removals, RecentMemberChanges changes, MembershipTracker membership, BroadcastQueues broadcasts,
    PersistedMembers persisted)
    : NodePart(node)
{
    // Each state exchange that passes on a leave may raise its Lamport time by one. A repeated join must be
    // above all of these leaves.
    private const int RepeatedJoinDistance = 16;

    // The capacity that _leftTimes keeps between two state exchanges.
    private const int LeftTimesKept = 4096;

    private readonly List<StatusTime> _statuses = [];
    private readonly ByteBuffer _gone = new();
    private readonly ByteBuffer _goneFor = new();
    private readonly ByteBuffer _removed = new();
    private readonly ByteBuffer _removedSums = new();
    private readonly List<ByteString> _leftNames = [];
    private readonly Dictionary<ByteString, ulong> _leftTimes = new(ByteString.Comparer);

    public ulong Time => clock.Time;

    // While a state is being merged: the members that it lists as left, with their status times.
    private Dictionary<ByteString, ulong>.AlternateLookup<ReadOnlySpan<byte>> Left =>
        _leftTimes.GetAlternateLookup<ReadOnlySpan<byte>>();

    public void Start(Instant now) => DueAt = now + Node.Options.ReapInterval;

    /// <returns>Whether the intent is new, and must be gossiped further.</returns>
    public bool HandleLeave(in LeaveIntent intent, Instant now)
    {
        if (!Node.IsPlausible(intent.LamportTime, clock.Time, now))
        {
            return false;
        }

        Node.ForcedLeaves.HandleLeave(intent, now);
        return ApplyLeave(intent, at: now, now);
    }

    /// <returns>Whether the intent is new, and must be gossiped further.</returns>
    public bool HandleJoin(in JoinIntent intent, Instant now)
    {
        bool isNew = IsNew(
            IntentKind.Join, intent.Node, intent.LamportTime, now, out ClusterMember? record);
        if (isNew && intent.LamportTime > removals.TimeOf(intent.Node))
        {
            _ = removals.Forget(intent.Node);
            persisted.Record(intent.Node);
        }

        if (!isNew || record is null)
        {
            return isNew;
        }

        members.SetStatusTime(record, intent.LamportTime);
        membership.ApplyJoin(record, now);
        return true;
    }

    /// <summary>
    /// Announces again that this node is a member. A peer that lists it as left has derived a leave from the
    /// node's last intent, one step later, and other peers may have derived more. The new intent has a higher
    /// time than all of these leaves.
    /// </summary>
    public void RepeatJoin(Instant now)
    {
        ulong last = members.Find(Node.Name.Span)!.StatusTime;
        SendJoin(last == 0 ? clock.Time : Math.Max(clock.Time, last + RepeatedJoinDistance), now);
    }

    /// <summary>Applies a leave of this or another node here, and encodes it for the other members.</summary>
    /// <returns>The message. It is valid until the scratch memory is used again.</returns>
    public ReadOnlySpan<byte> MakeLeave(
        ReadOnlySpan<byte> name, bool prune, Instant now, bool isForced = false)
    {
        LeaveIntent intent = new()
        {
            LamportTime = clock.Increment(),
            Node = name,
            Prune = prune,
            Sender = isForced ? ForcedLeaves.Shortened(Node.Name.Span) : default,
        };
        _ = HandleLeave(intent, now);
        return Node.Encode(intent);
    }

    /// <summary>
    /// Sends a member a leave intent about itself, with a Lamport time one above its last. The member refutes
    /// the intent, or does leave. This is needed when a forced leave has the same Lamport time as the join
    /// that refutes another one. Nodes that heard the leave first ignore the join, and a state exchange
    /// cannot distinguish the two.
    /// </summary>
    public void VerifyLeave(ClusterMember member)
    {
        ulong last = Math.Max(member.StatusTime, removals.TimeOf(member.Name.Span) ?? 0);
        if (last < Limits.LamportTimeMax - 1)
        {
            LeaveIntent intent = new() { LamportTime = last + 1, Node = member.Name.Span };
            Node.Swim.SendUserMessage(member.Address, Node.Encode(intent), checksum: false);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = now + Node.Options.ReapInterval;

        // Other nodes remember a failed member for this long.
        early.Expire(now, Node.Options.RecentIntentTimeout, Node.Options.ReconnectTimeout);
        removals.Expire(now);
        VerifyLongLeaves(now);
        foreach (ClusterMember member in members.Left)
        {
            // The member announced its return but did not come.
            if (now - member.ReturnsSince > Node.Options.RecentIntentTimeout)
            {
                member.ReturnsSince = Instant.Never;
            }
        }
    }

    /// <summary>Adds the members' slice of a state exchange.</summary>
    /// <param name="buckets">A bit for each bucket of <see cref="BucketChecksums"/> whose members are added.</param>
    public void AddTo(ref SerfPushPull state, ulong buckets = ulong.MaxValue)
    {
        _statuses.Clear();
        _leftNames.Clear();
        for (int index = 0; index < members.Count && buckets != 0; index++)
        {
            ClusterMember member = members.All[index];
            if (IsIn(buckets, member.Name))
            {
                _statuses.Add(new(member.Name, member.StatusTime));
            }
        }

        foreach (ClusterMember member in members.Left)
        {
            // Peers would mistake the time of a join for that of a later leave, and would show the member as
            // leaving once it is back. They still learn from the gossip layer that it has left.
            if (member.ReturnsSince == Instant.Never && IsIn(buckets, member.Name))
            {
                _leftNames.Add(member.Name);
            }
        }

        _gone.Clear();
        _goneFor.Clear();
        for (int index = 0; index < members.Count && buckets != 0 && Node.Options.Release.IsKnown; index++)
        {
            // A member that an operator has given up is of no concern to anybody.
            ClusterMember member = members.All[index];
            bool isGone = member.Status == MemberStatus.Failed
                || member is { Status: MemberStatus.Left, GoneAt: > 0 };
            if (isGone && IsIn(buckets, member.Name))
            {
                new GoneMember(member.Tags, member.GoneAt).Write(member.Name, _gone);
                GoneMember.WriteAge(Node.Effects.WallTime - member.Since, _goneFor);
            }
        }

        // Perhaps no other node remembers these.
        foreach (PersistedMembers.Entry entry in buckets == 0 ? [] : persisted.Earlier)
        {
            if (IsIn(buckets, entry.Name))
            {
                _statuses.Add(new(entry.Name, entry.StatusTime));
                entry.Gone.Write(entry.Name, _gone);
                GoneMember.WriteAge(Node.Effects.WallTime - entry.At, _goneFor);
            }
        }

        _removed.Clear();
        removals.Write(_removed, Node.Swim.Now, buckets);
        state.Removed = _removed.Written;
        state.Gone = _gone.Written;
        state.GoneFor = _goneFor.Written;
        state.LamportTime = clock.Time;
        state.Statuses = CollectionsMarshal.AsSpan(_statuses);
        state.LeftMembers = CollectionsMarshal.AsSpan(_leftNames);
    }

    /// <summary>Adds what a peer needs for <see cref="CompareRemovals"/>.</summary>
    public void AddRemovalSums(ref SerfPushPull state)
    {
        _removedSums.Clear();
        removals.WriteSums(_removedSums);
        state.RemovedSums = _removedSums.Written;
    }

    /// <inheritdoc cref="Removals.Differing"/>
    public ulong CompareRemovals(ReadOnlySpan<byte> source) => removals.Differing(source);

    /// <summary>Merges the members' slice of a peer's state.</summary>
    public void Merge(in SerfPushPullView view, Instant now)
    {
        clock.WitnessClock(view.LamportTime);
        MergeRemovals(view, now);
        CollectLeft(view);
        MergeLeaves(view, now);
        MergeJoins(view, now);
        GoneMember.Read(view.Gone, view.GoneFor, early, now);
        _leftTimes.Clear();
        if (_leftTimes.Capacity > LeftTimesKept)
        {
            _leftTimes.TrimExcess(LeftTimesKept);
        }
    }

    private static bool IsIn(ulong buckets, ByteString name) =>
        buckets == ulong.MaxValue || (buckets != 0 && ((buckets >> BucketChecksums.BucketOf(name.Span)) & 1) != 0);

    /// <param name="record">The member; null if the node is not a member.</param>
    private bool IsNew(
        IntentKind kind, ReadOnlySpan<byte> name, ulong time, Instant now, out ClusterMember? record)
    {
        record = null;
        if (!Node.IsPlausible(time, clock.Time, now))
        {
            return false;
        }

        clock.Witness(time);
        record = members.Find(name);
        if (record is not null)
        {
            return time > record.StatusTime;
        }

        if (time <= removals.TimeOf(name))
        {
            return false;
        }

        if (kind == IntentKind.Leave && lost.Find(name) is { } peer && time > peer.StatusTime)
        {
            // Stop looking for a peer that left or that an operator removed.
            lost.Forget(name);
            Node.Snapshot?.Forget(peer.Name);
        }

        bool isNew = name.Length is > 0 and <= Limits.NameSizeMax && early.Offer(name, kind, time, now);
        if (isNew && kind == IntentKind.Leave)
        {
            Node.Observer.OnLeaveIntent(name, isMember: false, now);
            persisted.Record(name);
        }

        return isNew;
    }

    /// <param name="at">See <see cref="Removal.At"/>.</param>
    /// <returns>Whether the intent is new.</returns>
    private bool ApplyLeave(in LeaveIntent intent, Instant at, Instant now)
    {
        bool isRemoval = intent.Prune && Removes(intent.Node, intent.LamportTime);
        bool isNew = IsNew(IntentKind.Leave, intent.Node, intent.LamportTime, now, out ClusterMember? record);
        if (isRemoval && intent.LamportTime < clock.Time)
        {
            ByteString name = ByteString.Copy(intent.Node);
            _ = early.TryGet(name, IntentKind.Leave, out ulong leaveTime);
            removals.Add(new Removal(name, Math.Max(intent.LamportTime, record?.StatusTime ?? leaveTime), at));
            persisted.Record(intent.Node);
            isNew |= record is not null;
        }

        if (!isNew || record is null)
        {
            return isNew;
        }

        if (Node.IsAlive && record.Name == Node.Name)
        {
            Node.Log.Write(LogLevel.Debug, "serf: Refuting an older leave intent");
            SendJoin(clock.Time, now);
            return false;
        }

        // The time is kept even if the leave changes nothing else. Otherwise two leaves with different times
        // would be passed on forever.
        members.SetStatusTime(record, Math.Max(intent.LamportTime, record.StatusTime));
        membership.ApplyLeave(record, intent.Prune, now);
        Node.Observer.OnLeaveIntent(intent.Node, isMember: true, now);
        return true;
    }

    /// <summary>Whether a prune is news here, and the node has not announced its return since.</summary>
    private bool Removes(ReadOnlySpan<byte> name, ulong time)
    {
        if (name.Length is 0 or > Limits.NameSizeMax || Node.Name.Equals(name) || time <= removals.TimeOf(name))
        {
            return false;
        }

        if (members.Find(name) is { } record)
        {
            // State exchanges raise the time of a leave, perhaps beyond that of the prune.
            return time > record.StatusTime
                || (record.Status == MemberStatus.Left && record.ReturnsSince == Instant.Never);
        }

        bool hasJoined = early.TryGet(ByteString.Copy(name), IntentKind.Join, out ulong joinTime) && joinTime >= time;
        return !hasJoined && !(lost.Find(name)?.StatusTime >= time);
    }

    private void SendJoin(ulong time, Instant now)
    {
        JoinIntent intent = new() { LamportTime = time, Node = Node.Name.Span };
        _ = HandleJoin(intent, now);
        changes.Record(Node.Name, now);
        Node.Swim.ForgetSource();
        broadcasts.AddIntent(Node.Encode(intent), Node.Name.Span);
    }

    private void VerifyLongLeaves(Instant now)
    {
        TimeSpan longest = (Node.Options.BroadcastTimeout * 2) + Node.Options.LeavePropagateDelay;
        int asked = 0;
        for (int index = 0; index < members.Count && asked < Limits.VerificationCountMax; index++)
        {
            ClusterMember member = members.All[index];

            // HashiCorp Serf may return after its removal without a join intent.
            bool isInDoubt = member.Status == MemberStatus.Leaving
                ? now - member.LeaveTime > longest
                : member.Status == MemberStatus.Alive && removals.TimeOf(member.Name.Span) is not null;
            if (isInDoubt && member.Name != Node.Name && Node.IsHeard(member))
            {
                asked++;
                VerifyLeave(member);
            }
        }
    }

    private void MergeRemovals(in SerfPushPullView view, Instant now)
    {
        if (view.Removed.IsEmpty)
        {
            return;
        }

        foreach (Removal removal in removals.Read(view.Removed, TimeSpan.Zero, now))
        {
            LeaveIntent intent = new() { LamportTime = removal.Time, Node = removal.Name.Span, Prune = true };
            if (ApplyLeave(intent, removal.At, now)
                && members.Find(intent.Node) is { Status: MemberStatus.Leaving } record)
            {
                // The member may run, and never have heard of its removal.
                VerifyLeave(record);
            }
        }
    }

    private void CollectLeft(in SerfPushPullView view)
    {
        Dictionary<ByteString, ulong>.AlternateLookup<ReadOnlySpan<byte>> left = Left;
        int unverifiedMembers = 0;
        ListReader<TextElement> names = new(view.LeftMembers);
        while (names.TryNext(out TextElement member))
        {
            ReadOnlySpan<byte> name = member.Value;

            // A state may name a million nodes. Unknown nodes are accepted as long as there is room for their
            // intents.
            bool isKnown = members.Find(name) is not null || lost.Find(name) is not null;
            if (isKnown || Left.ContainsKey(name) || unverifiedMembers++ < Limits.RecentIntentCountMax)
            {
                left[name] = 0;
            }
        }

        ListReader<StatusTimeElement> statuses = new(view.Statuses);
        while (statuses.TryNext(out StatusTimeElement status))
        {
            if (Left.ContainsKey(status.Name))
            {
                left[status.Name] = status.Time;
            }
        }
    }

    // Leaves are merged before joins, so that a join does not first revive a member that left. The time of a
    // leave is not sent. The status time plus one is the lowest time that a node accepts if it only knows the
    // join.
    private void MergeLeaves(in SerfPushPullView view, Instant now)
    {
        ListReader<TextElement> names = new(view.LeftMembers);
        while (names.TryNext(out TextElement member))
        {
            ReadOnlySpan<byte> name = member.Value;

            // Two nodes that both know the leave would otherwise raise its time at every exchange.
            if (Left.TryGetValue(name, out ulong time) && time < Limits.LamportTimeMax
                && members.Find(name) is not { Status: MemberStatus.Left })
            {
                _ = HandleLeave(new LeaveIntent { LamportTime = time + 1, Node = name }, now);
            }
        }
    }

    private void MergeJoins(in SerfPushPullView view, Instant now)
    {
        bool refutes = false;
        ListReader<StatusTimeElement> statuses = new(view.Statuses);
        while (statuses.TryNext(out StatusTimeElement status))
        {
            if (!Left.ContainsKey(status.Name))
            {
                bool isNew = HandleJoin(new JoinIntent { LamportTime = status.Time, Node = status.Name }, now);
                refutes |= isNew && Node.IsAlive && Node.Name.Equals(status.Name);
            }
        }

        // This node knows all its own intents. A newer one was derived from the record of a peer that lists
        // the node as left, and peers that believe that leave show the node as leaving until they hear
        // something newer.
        if (refutes)
        {
            Node.Log.Write(LogLevel.Debug, "serf: Refuting an intent that this node did not send");
            RepeatJoin(now);
        }
    }
}

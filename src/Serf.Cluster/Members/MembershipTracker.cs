using System;
using System.Collections.Generic;
using Serf.Cluster.Delivery;
using Serf.Cluster.Gossip;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Membership;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// Keeps the members as the gossip layer reports them
/// (<c>docs/protocol/cluster.md#reports-of-the-gossip-layer</c>), and forgets those that are gone for too
/// long (<c>#reaping-members</c>).
/// </summary>
internal sealed class MembershipTracker(
    NodeContext node, ClusterMemberTable members, AbsentMembers absent, RecentMemberChanges changes,
    EventDispatcher dispatcher, BroadcastQueues broadcasts, UserEventState events, JoinSync joinSync)
    : NodePart(node)
{
    private readonly CommonTags _commonTags = new();
    private Instant _reapAt = Instant.Never;
    private Instant _pruneAt = Instant.Never;

    public override Instant Deadline => Instant.Min(_reapAt, _pruneAt);

    /// <summary>Joins so far, those of members that came back included.</summary>
    public long JoinCount { get; private set; }

    public void Start(Instant now) => _reapAt = now + Node.Options.ReapInterval;

    /// <summary>The gossip layer reports a member that is alive and was not before.</summary>
    public void Join(SwimMember member, Instant now)
    {
        JoinCount++;
        changes.Record(member.Name, now);
        Node.Metrics.Add(Metric.MemberJoined, 1);
        bool wasLost = absent.OnJoined(member.Name);
        broadcasts.DropMessagesWhileAlone();
        ClusterMember? record = members.Find(member.Name.Span);
        MemberStatus before = record?.Status ?? (wasLost ? MemberStatus.Failed : MemberStatus.None);
        bool isKnown = record is not null;
        ulong presentUntil = record is { Status: MemberStatus.Left, HasStopped: false }
            ? record.GoneAt
            : events.Clock.Time;
        if (record is null)
        {
            record = NewRecord(member.Name, now);
            members.Add(record);
        }
        else
        {
            Revive(record, now);
        }

        joinSync.MemberJoined(member, before, record, now);
        Node.Observer.OnMemberJoined(member.Name);
        Describe(record, member, isKnown ? presentUntil : null);
        record.HasStopped = record.Status == MemberStatus.Leaving && MayReturn(record);
        record.JoinedAt = now;
        record.Explain(Node.Effects.WallTime, "");
        Announce("EventMemberJoin", SerfEventKind.MemberJoin, record, now);
    }

    /// <summary>The gossip layer reports a member that is dead or has left.</summary>
    public void MarkGone(SwimMember member, Instant now)
    {
        if (members.Find(member.Name.Span) is not { } record)
        {
            return;
        }

        Node.Observer.OnMemberGone(record.Name, now);
        changes.Record(record.Name, now);
        if (record.Status is not (MemberStatus.Alive or MemberStatus.Leaving))
        {
            Node.Log.Write(
                LogLevel.Warn,
                $"serf: Bad state when leave: {record.Name} is {record.Status.Label()} already");
            return;
        }

        // If the gossip layer reports a leave, accept it even if the intent has not arrived.
        bool hasLeft = record.Status == MemberStatus.Leaving || member.State == MemberState.Left;
        if (record.Status == MemberStatus.Alive)
        {
            record.GoneAt = events.Clock.Time;
        }

        members.SetStatus(record, hasLeft ? MemberStatus.Left : MemberStatus.Failed);
        record.LeaveTime = now;
        record.TriedAt = now;
        if (hasLeft)
        {
            record.HasStopped = MayReturn(record);
            record.Explain(Node.Effects.WallTime, record.HasStopped ? ClusterMember.StoppedReason : "left");
        }
        else
        {
            record.FailedUntil = Instant.Never;
            record.Explain(Node.Effects.WallTime, member.GoneReason);
        }

        bool isRemoved = hasLeft ? absent.Removals.IsPruned(record.Name.Span) : absent.IsRetired(record.Name);
        if (isRemoved && record.PruneAt == Instant.Never)
        {
            // A peer that was behind has called it alive. Had it run, it would have refuted its removal.
            record.PruneAt = now;
            _pruneAt = now;
        }

        Node.Metrics.Add(hasLeft ? Metric.MemberLeft : Metric.MemberFailed, 1);
        Announce(
            hasLeft ? "EventMemberLeave" : "EventMemberFailed",
            hasLeft ? SerfEventKind.MemberLeave : SerfEventKind.MemberFailed,
            record,
            now);
    }

    /// <summary>The gossip layer reports new metadata or a new address.</summary>
    public void Update(SwimMember member, Instant now)
    {
        if (members.Find(member.Name.Span) is { } record)
        {
            changes.Record(record.Name, now);
            Node.Metrics.Add(Metric.MemberUpdated, 1);
            Describe(record, member, events.Clock.Time);
            Node.Log.Write(LogLevel.Info, $"serf: EventMemberUpdate: {record.Name}");
            dispatcher.Emit(SerfEventKind.MemberUpdate, record, now);
        }
    }

    /// <summary>
    /// A leave intent has arrived: an alive member becomes leaving, and a failed member becomes left.
    /// </summary>
    /// <param name="isFinal">See <see cref="LeaveIntent.IsFinal"/>.</param>
    public void ApplyLeave(ClusterMember record, bool isFinal, bool prune, Instant now)
    {
        bool hadStopped = record.HasStopped;
        record.ReturnsSince = Instant.Never;
        bool wasGoneForGood = record.Status == MemberStatus.Left && !hadStopped;
        record.HasStopped = !isFinal && !wasGoneForGood && MayReturn(record);
        if (record.Status == MemberStatus.Alive)
        {
            members.SetStatus(record, MemberStatus.Leaving);
            record.GoneAt = events.Clock.Time;
            record.LeaveTime = now;
        }
        else if (record.Status == MemberStatus.Failed)
        {
            members.SetStatus(record, MemberStatus.Left);
            if (record.HasStopped)
            {
                record.Explain(record.Since, ClusterMember.StoppedReason);
            }
            else
            {
                record.GoneAt = 0;
                record.Explain(Node.Effects.WallTime, "given up after it had failed");
            }

            Announce("EventMemberLeave (forced)", SerfEventKind.MemberLeave, record, now);
        }
        else if (record.Status == MemberStatus.Left && hadStopped && !record.HasStopped)
        {
            record.GoneAt = 0;
            record.Explain(Node.Effects.WallTime, "retired");
        }

        // The node itself keeps gossiping until it is shut down, and needs its own record until then.
        if (!prune || record.Name == Node.Name)
        {
            return;
        }

        if (record.Status == MemberStatus.Leaving)
        {
            SchedulePrune(record, now);
        }
        else
        {
            PruneNow(record, now);
        }
    }

    /// <summary>A retired member has returned and stopped, and this node has missed both.</summary>
    public void ApplyStop(ClusterMember record, Instant since, Instant now)
    {
        record.HasStopped = true;
        record.LeaveTime = Instant.Max(record.LeaveTime, since);
        record.Explain(absent.WallTimeOf(record.LeaveTime, now), ClusterMember.StoppedReason);
    }

    /// <summary>A join intent has arrived: a member that was leaving stays.</summary>
    public void ApplyJoin(ClusterMember record, Instant now)
    {
        if (record.Status == MemberStatus.Leaving)
        {
            members.SetStatus(record, MemberStatus.Alive);
            record.PruneAt = Instant.Never;
        }

        record.ReturnsSince = record.Status == MemberStatus.Left ? now : Instant.Never;
    }

    /// <summary>Somebody has removed a server that the table lacks, and that the application has not seen go.</summary>
    public void ReapOverdue(MemberInfo server, Instant now)
    {
        MemberInfo left = server with { Status = MemberStatus.Left, IsExpected = false, IsOverdue = false };
        if (server.Status == MemberStatus.Failed)
        {
            dispatcher.TellApplication(SerfEventKind.MemberLeave, left, now);
        }

        Node.Log.Write(LogLevel.Info, $"serf: EventMemberReap (forced): {server.Name} {server.Address.IpText()}");
        dispatcher.TellApplication(SerfEventKind.MemberReap, left, now);
    }

    public override void Advance(Instant now)
    {
        if (_pruneAt <= now)
        {
            PruneDue(now);
        }

        if (_reapAt <= now)
        {
            _reapAt = now + Node.Options.ReapInterval;
            Reap(members.Failed, now);
            Reap(members.Left, now);
        }
    }

    public override void Verify()
    {
        members.Verify(absent.Lost.All);
        absent.Verify();
        foreach (ClusterMember member in members.Unordered())
        {
            bool isPresent = member.Status is MemberStatus.Alive or MemberStatus.Leaving;
            Invariant.Holds(isPresent == Node.IsHeard(member), "a member is gone exactly if the gossip layer says so");
            Invariant.Holds(!member.HasStopped || !absent.IsRetired(member.Name), "a removed member has not stopped");
            Invariant.Holds(_pruneAt <= Instant.Max(member.PruneAt, Node.Swim.Now), "the timer covers each prune");
        }
    }

    private bool MayReturn(ClusterMember record)
    {
        if (record.Name == Node.Name && Node.IsRetiring)
        {
            return false;
        }

        return record.Lifetime == NodeLifetime.Lasting && !absent.IsRetired(record.Name);
    }

    private ClusterMember NewRecord(ByteString name, Instant now)
    {
        RecentIntents early = absent.Intents;

        // Peers knew a member that returns from a failure long before this node does.
        bool isBack = absent.LastDescriptionOf(name) is not null
            || early.WasNamedBefore(name, now + -RecentIntents.JoinTime);
        ClusterMember record = new(name) { KnownAt = isBack ? 0 : events.NextSentTime };
        record.SetStatus(MemberStatus.Alive);
        if (early.TryGet(name, IntentKind.Join, out ulong joinTime))
        {
            record.StatusTime = joinTime;
        }

        if (early.TryGet(name, IntentKind.Leave, out ulong leaveTime))
        {
            record.StatusTime = leaveTime;
            record.SetStatus(MemberStatus.Leaving);
            record.LeaveTime = now;
        }

        if (early.FailedWith(name) is { } tags)
        {
            record.KeepTags(tags, events.Clock.Time);
        }

        record.TaggedAt = isBack ? events.Clock.Time : 0;
        early.Forget(name);
        return record;
    }

    // The member is back, regardless of intents: they are older than this evidence. Keep the status time, so
    // that the intents are refused if they arrive again.
    private void Revive(ClusterMember record, Instant now)
    {
        if (record.Status == MemberStatus.Failed && now - record.LeaveTime < Node.Options.FlapTimeout)
        {
            Node.Metrics.Add(Metric.MemberFlapped, 1);
        }

        _ = absent.Removals.Forget(record.Name.Span);
        members.SetStatus(record, MemberStatus.Alive);
        record.LeaveTime = default;
        record.FailedUntil = Instant.Min(record.FailedUntil, now);
        record.PruneAt = Instant.Never;
        record.ReturnsSince = Instant.Never;
    }

    /// <param name="until">See <see cref="FormerTags.Until"/>; null for a new record.</param>
    private void Describe(ClusterMember record, SwimMember member, ulong? until)
    {
        // A damaged map still yields the tags before the damage.
        _ = TagsCodec.Read(member.Meta, out Tags tags);
        record.Lifetime = LifetimeTag.TakeFrom(ref tags, out _);
        record.Signers = SignerSummary.TakeFrom(ref tags);
        if (!tags.IsSameAs(record.Tags))
        {
            if (until is { } end)
            {
                record.KeepTags(record.Tags, end);
            }

            record.TaggedAt = events.Clock.Time;
        }

        record.Describe(member.Address, _commonTags.Share(tags, member.Meta, Node.Tags), member.Versions, member.Meta);
    }

    private void Announce(string title, SerfEventKind kind, ClusterMember record, Instant now)
    {
        Node.Log.Write(LogLevel.Info, $"serf: {title}: {record.Name} {record.Address.IpText()}");
        dispatcher.Emit(kind, record, now);
    }

    private void Reap(IReadOnlyList<ClusterMember> gone, Instant now)
    {
        for (int index = 0; index < gone.Count;)
        {
            ClusterMember record = gone[index];
            if (now - record.LeaveTime <= absent.ReapTimeoutOf(record) || record.Name == Node.Name)
            {
                index++;
                continue;
            }

            if (record.IsExpected && absent.StaysUntilRemoved(record.Lifetime))
            {
                StopWaitingFor(record, now);
            }
            else
            {
                Node.Log.Write(LogLevel.Info, $"serf: EventMemberReap: {record.Name}");
                Erase(record, now);
            }

            if (record.Status == MemberStatus.Failed || record.HasStopped)
            {
                absent.Lost.Add(record, Node.Swim.Address);
            }
        }
    }

    // For the parts of this node, it is reaped like any other member. Only the application is not told.
    private void StopWaitingFor(ClusterMember record, Instant now)
    {
        Node.Log.Write(
            LogLevel.Warn, $"serf: {record.Name} is still missing. If it is gone for good, run 'serf force-leave'");
        members.Remove(record);
        Node.Observer.OnMemberGone(record.Name, now);
        Node.Observer.OnMemberEvent(SerfEventKind.MemberReap, record, now);
        absent.KeepMissing(record, now);
    }

    private void Erase(ClusterMember record, Instant now)
    {
        Invariant.Holds(record.Name != Node.Name, "a node keeps its own record");
        members.Remove(record);
        Node.Observer.OnMemberGone(record.Name, now);
        dispatcher.Emit(SerfEventKind.MemberReap, record, now);
    }

    // A member that is leaving is erased only when its leave had time to arrive everywhere.
    private void SchedulePrune(ClusterMember record, Instant now)
    {
        TimeSpan delay = Node.Options.BroadcastTimeout + Node.Options.LeavePropagateDelay;
        if (delay == TimeSpan.Zero)
        {
            PruneNow(record, now);
            return;
        }

        // A repeated request does not postpone the first.
        if (record.PruneAt <= now || record.PruneAt > now + delay)
        {
            record.PruneAt = now + delay;
        }

        _pruneAt = Instant.Min(_pruneAt, record.PruneAt);
    }

    private void PruneNow(ClusterMember record, Instant now)
    {
        Node.Log.Write(
            LogLevel.Info, $"serf: EventMemberReap (forced): {record.Name} {record.Address.IpText()}");
        Erase(record, now);
    }

    private void PruneDue(Instant now)
    {
        _pruneAt = Instant.Never;
        for (int index = members.Count - 1; index >= 0; index--)
        {
            ClusterMember record = members.All[index];
            if (record.PruneAt > now)
            {
                _pruneAt = Instant.Min(_pruneAt, record.PruneAt);
            }
            else if (record.Status == MemberStatus.Leaving && Node.IsHeard(record))
            {
                // The gossip layer would never announce the member again, so it must stay until it is gone
                // there too.
                SchedulePrune(record, now);
            }
            else if (record.Status is MemberStatus.Leaving or MemberStatus.Left)
            {
                PruneNow(record, now);
            }
            else if (record.Status == MemberStatus.Failed && absent.IsRetired(record.Name))
            {
                record.PruneAt = Instant.Never;
                ApplyLeave(record, isFinal: true, absent.Removals.IsPruned(record.Name.Span), now);
            }
            else
            {
                record.PruneAt = Instant.Never;
            }
        }
    }
}

/// <summary>
/// Saves memory: members with equal tags share one object. Usually a whole cluster has a few different sets
/// of tags. Two sets that hash to the same slot evict each other, and are then stored more than once.
/// </summary>
internal sealed class CommonTags
{
    private const int PlaceCount = 64;

    private readonly Tags?[] _places = new Tags?[PlaceCount];

    /// <param name="tags">Tags that were just decoded and have no other user.</param>
    /// <param name="meta">The metadata with these tags.</param>
    /// <param name="own">The tags of this node. Other members often have some of them, too.</param>
    public Tags Share(Tags tags, ReadOnlySpan<byte> meta, Tags own)
    {
        HashCode hash = default;
        hash.AddBytes(meta);
        ref Tags? common = ref _places[(uint)hash.ToHashCode() % PlaceCount];
        if (common is null || !ReferenceEquals(tags.SharingWith(common), common))
        {
            common = tags.SharingWith(own);
        }

        return common;
    }
}

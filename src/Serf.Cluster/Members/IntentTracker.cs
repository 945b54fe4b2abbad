using System;
using Serf.Cluster.Gossip;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// Join and leave intents (<c>docs/protocol/cluster.md#leave-intent</c>): the member clock, the intents of
/// other nodes, and those of this node. If two intents concern one member, the one with the higher Lamport
/// time wins.
/// </summary>
internal sealed class IntentTracker(
    NodeContext node, LamportClock clock, ClusterMemberTable members, AbsentMembers absent,
    RecentMemberChanges changes, MembershipTracker membership, BroadcastQueues broadcasts, PersistedMembers persisted)
    : NodePart(node)
{
    // Each state exchange that passes on a leave may raise its Lamport time by one. A repeated join must be
    // above all of these leaves, and so must a stop that follows a retirement.
    public const int DerivedLeaveDistance = 16;

    // On a busy machine, a forced leave from another node may be faster than an earlier signal to stop.
    private static readonly TimeSpan _signalTime = TimeSpan.FromSeconds(1);

    private RefutedLeave? _refuted;
    private Instant _stopBeganAt = Instant.Never;

    public ulong Time => clock.Time;

    public void Start(Instant now) => DueAt = now + Node.Options.ReapInterval;

    /// <returns>Whether the intent is new, and must be gossiped further.</returns>
    public bool HandleLeave(in LeaveIntent intent, Instant now)
    {
        if (!Node.IsPlausible(intent.LamportTime, clock.Time, now))
        {
            return false;
        }

        Node.ForcedLeaves.HandleLeave(intent, now);
        if (ForcedLeaves.IsForced(intent) && Node.IsAlive && Node.Name.Equals(intent.Node)
            && intent.LamportTime > members.Find(intent.Node)?.StatusTime)
        {
            _refuted = new RefutedLeave(ByteString.Copy(ForcedLeaves.Shortened(intent.Sender)), intent.Prune, now);
        }

        return ApplyLeave(intent, at: now, now);
    }

    /// <summary>The node will end, but stays a member until its work is done.</summary>
    public void BeginStop(Instant now) => _stopBeganAt = Instant.Min(_stopBeganAt, now);

    /// <summary>
    /// Whether this node, which ends now, has refuted a forced leave during its stop or just before. The refutation
    /// must not outlast the node, or the operator who has removed it would find it failed, or expected back.
    /// </summary>
    public bool OwesForcedLeave(Instant now) =>
        _refuted is not null && Instant.Min(_stopBeganAt, now) <= _refuted.At + _signalTime;

    /// <returns>Whether the intent is new, and must be gossiped further.</returns>
    public bool HandleJoin(in JoinIntent intent, Instant now)
    {
        bool isNew = IsNew(IntentKind.Join, intent.Node, intent.LamportTime, now, out ClusterMember? record);
        if (isNew && intent.LamportTime > absent.Removals.TimeOf(intent.Node))
        {
            _ = absent.Removals.Forget(intent.Node);
            persisted.Record();
        }

        if (!isNew || record is null)
        {
            return isNew;
        }

        members.SetStatusTime(record, intent.LamportTime);
        record.JoinHeardAt = now;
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
        SendJoin(last == 0 ? clock.Time : Math.Max(clock.Time, last + DerivedLeaveDistance), now);
    }

    /// <summary>Applies this node's leave here, and encodes it for the other members.</summary>
    /// <returns>The message. It is valid until the scratch memory is used again.</returns>
    public ReadOnlySpan<byte> MakeOwnLeave(Instant now)
    {
        NodeLifetime lifetime = Node.Options.Lifetime;
        if (lifetime == NodeLifetime.Lasting && !Node.IsRetiring)
        {
            clock.Skip(DerivedLeaveDistance);
        }

        // Nobody waits for a short-lived node, so its retirement need not be remembered.
        LeaveIntent intent = new()
        {
            LamportTime = clock.Increment(),
            Node = Node.Name.Span,
            Retires = Node.IsRetiring && lifetime != NodeLifetime.Ephemeral,
        };
        if (OwesForcedLeave(now))
        {
            intent = intent with { Sender = _refuted!.Sender.Span, Prune = _refuted.Prunes, Retires = false };
        }

        _ = HandleLeave(intent, now);
        persisted.Record();
        return Node.Encode(intent);
    }

    /// <summary>Applies a forced leave here, and encodes it for the other members.</summary>
    /// <inheritdoc cref="MakeOwnLeave" path="/returns"/>
    public ReadOnlySpan<byte> MakeForcedLeave(ReadOnlySpan<byte> name, bool prune, Instant now)
    {
        // Under its former name this node may have sent a join and a stop that a power failure has made it forget.
        bool isOwn = absent.FormerNames.Count > 0 && absent.FormerNames.Contains(ByteString.Copy(name));
        if (isOwn)
        {
            clock.Skip(3 * DerivedLeaveDistance);
        }

        LeaveIntent intent = new()
        {
            LamportTime = clock.Increment(),
            Node = name,
            Prune = prune,
            Sender = ForcedLeaves.Shortened(Node.Name.Span),
            Retires = isOwn,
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
        ulong last = Math.Max(member.StatusTime, absent.Removals.TimeOf(member.Name.Span) ?? 0);
        if (last < Limits.LamportTimeMax - 1)
        {
            LeaveIntent intent = new() { LamportTime = last + 1, Node = member.Name.Span };
            Node.Swim.SendUserMessage(member.Address, Node.Encode(intent), checksum: false);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = now + Node.Options.ReapInterval;
        absent.Expire(now);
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

    /// <param name="at">See <see cref="Removal.At"/>.</param>
    /// <returns>Whether the intent is new.</returns>
    public bool ApplyLeave(in LeaveIntent intent, Instant at, Instant now)
    {
        // Most intents are repetitions, which must not allocate.
        ByteString name = members.Find(intent.Node)?.Name ?? absent.Intents.NameOf(intent.Node);
        if (name.IsEmpty && intent.IsFinal && intent.Node.Length <= Limits.NameSizeMax)
        {
            name = ByteString.Copy(intent.Node);
        }

        if (!intent.IsFinal && UnseenLasting(name) is { } last)
        {
            return ApplyUnseenStop(name, last, intent.LamportTime, now);
        }

        bool isRemoval = intent.IsFinal && Removes(name, intent.LamportTime, intent.Prune);
        MemberInfo? overdue = isRemoval ? absent.Unreaped(name, now) : null;
        bool isNew = IsNew(IntentKind.Leave, intent.Node, intent.LamportTime, now, out ClusterMember? record);
        if (isRemoval && intent.LamportTime < clock.Time)
        {
            _ = absent.Intents.TryGet(name, IntentKind.Leave, out ulong leaveTime);
            _ = absent.Intents.TryGet(name, IntentKind.Join, out ulong stopTime);
            ulong time = Math.Max(intent.LamportTime, record?.StatusTime ?? Math.Max(leaveTime, stopTime));
            absent.Removals.Add(new Removal(name, time, at, intent.Prune));
            persisted.Record();
            if (record is not null)
            {
                // The member may have a later status time, which state exchanges have derived from this leave.
                isNew = true;
            }

            // A member that is still heard may refute its removal. The snapshot follows its events.
            if (record is not { Status: MemberStatus.Alive or MemberStatus.Leaving })
            {
                absent.Dismiss(name);
            }

            if (overdue is not null)
            {
                membership.ReapOverdue(overdue, now);
            }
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
        membership.ApplyLeave(record, intent.IsFinal, intent.Prune, now);
        Node.Observer.OnLeaveIntent(intent.Node, isMember: true, now);
        return true;
    }

    /// <summary>A peer lists a lasting node as left. That ends a removal from before the node's last run.</summary>
    /// <returns>False if the leave is the node's retirement.</returns>
    public bool IsStopCurrent(GoneMember.Report report, ulong time)
    {
        if (absent.Removals.TimeOf(report.Name.Span) is not { } removedAt)
        {
            return true;
        }

        if (time < removedAt + DerivedLeaveDistance || time >= clock.Time)
        {
            return false;
        }

        _ = absent.Removals.Forget(report.Name.Span);
        persisted.Record();
        if (members.Find(report.Name.Span) is { Status: MemberStatus.Left } record)
        {
            members.SetStatusTime(record, Math.Max(time, record.StatusTime));
            membership.ApplyStop(record, report.Since ?? Node.Swim.Now, Node.Swim.Now);
        }

        return true;
    }

    /// <summary>A peer that cannot tell a stop from a retirement lists a node as left.</summary>
    /// <returns>False unless the node is lasting, and this node has not seen it alive.</returns>
    public bool TryMarkStopped(ReadOnlySpan<byte> name)
    {
        GoneMember? last = UnseenLasting(absent.Intents.NameOf(name));
        if (last is not null)
        {
            absent.Intents.Describe(name, last with { HasStopped = true }, since: null);
        }

        return last is not null;
    }

    /// <summary>A peer has said how a node went that this node has not seen alive.</summary>
    public void Describe(GoneMember.Report report, Instant now)
    {
        bool wasKnown = absent.DescriptionOf(report.Name) is not null;
        absent.Intents.Describe(report.Name.Span, report.Gone, report.Since);
        absent.LookFor(report, now);
        if (wasKnown || members.Find(report.Name.Span) is not null)
        {
            return;
        }

        if (absent.Of(report.Name, now) == Presence.Expected || absent.IsOverdue(report.Name, now))
        {
            persisted.Record();
        }
    }

    // Otherwise the node's next intent, such as a forced leave, would be ignored.
    public override void Verify()
    {
        Invariant.Holds(absent.Removals.TimeMax is not { } time || time < clock.Time, "the clock is past all removals");
        foreach (ClusterMember member in members.Unordered())
        {
            Invariant.Holds(member.StatusTime < clock.Time, "the clock is past all status times");
        }
    }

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

        if (time <= absent.Removals.TimeOf(name))
        {
            return false;
        }

        if (kind == IntentKind.Leave && absent.Lost.Find(name) is { } peer && time > peer.StatusTime)
        {
            absent.Dismiss(peer.Name);
        }

        if (name.Length is 0 or > Limits.NameSizeMax)
        {
            return false;
        }

        bool isNew = absent.Intents.Offer(name, kind, time, now);
        if (isNew && kind == IntentKind.Leave)
        {
            Node.Observer.OnLeaveIntent(name, isMember: false, now);
            persisted.Record();
        }

        return isNew;
    }

    // The leave of a lasting node that this node has not seen alive is kept as its status time.
    private bool ApplyUnseenStop(ByteString name, GoneMember last, ulong time, Instant now)
    {
        bool isNew = IsNew(IntentKind.Join, name.Span, time, now, out _);
        if (isNew)
        {
            Describe(new GoneMember.Report(name, last with { HasStopped = true }, now), now);
        }

        return isNew;
    }

    private GoneMember? UnseenLasting(ByteString name)
    {
        if (members.Find(name.Span) is not null || absent.Intents.LifetimeOf(name) != NodeLifetime.Lasting)
        {
            return null;
        }

        if (absent.IsRetired(name) || absent.Intents.FailedWith(name) is not { } tags)
        {
            return null;
        }

        return absent.DescriptionOf(name) ?? new GoneMember(tags, 0) { Lifetime = NodeLifetime.Lasting };
    }

    /// <summary>Whether a final leave is news here, and the node has not announced its return since.</summary>
    private bool Removes(ByteString name, ulong time, bool prune)
    {
        bool isKnown = prune && !absent.Removals.IsPruned(name.Span)
            ? time < absent.Removals.TimeOf(name.Span)
            : time <= absent.Removals.TimeOf(name.Span);
        if (name.IsEmpty || name == Node.Name || isKnown)
        {
            return false;
        }

        if (members.Find(name.Span) is { } record)
        {
            return RemovesMember(record, time);
        }

        ulong distance = absent.DescriptionOf(name) is { HasStopped: true } ? DerivedLeaveDistance : 1UL;
        if (absent.Intents.TryGet(name, IntentKind.Join, out ulong last) && last >= time + distance)
        {
            return false;
        }

        return absent.Lost.Find(name.Span) is not { } peer || peer.StatusTime < time + distance;
    }

    private static bool RemovesMember(ClusterMember record, ulong time)
    {
        if (time > record.StatusTime)
        {
            return true;
        }

        // While the member is still leaving, state exchanges pass the removal's own time on as that of a join.
        if (record.Status == MemberStatus.Failed)
        {
            return time == record.StatusTime;
        }

        if (record.Status != MemberStatus.Left)
        {
            return false;
        }

        // State exchanges raise the time of a leave, perhaps beyond that of the removal.
        if (record.HasStopped)
        {
            return record.StatusTime < time + DerivedLeaveDistance;
        }

        return record.ReturnsSince == Instant.Never;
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

            bool isInDoubt = member.Status switch
            {
                MemberStatus.Leaving => now - member.LeaveTime > longest,

                // HashiCorp Serf may return after its removal without a join intent.
                MemberStatus.Alive => absent.IsRetired(member.Name),
                _ => false,
            };
            if (isInDoubt && member.Name != Node.Name && Node.IsHeard(member))
            {
                asked++;
                VerifyLeave(member);
            }
        }
    }

    /// <summary>The last forced leave about this node.</summary>
    private sealed record RefutedLeave(ByteString Sender, bool Prunes, Instant At);
}

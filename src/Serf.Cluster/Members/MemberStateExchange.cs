using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Membership;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>The members' slice of a state exchange: status times, absent members and removals.</summary>
internal sealed class MemberStateExchange(
    NodeContext node, LamportClock clock, ClusterMemberTable members, AbsentMembers absent, IntentTracker intents)
{
    // The capacity that _leftTimes keeps between two state exchanges.
    private const int LeftTimesKept = 4096;

    private readonly List<StatusTime> _statuses = [];
    private readonly ByteBuffer _gone = new();
    private readonly ByteBuffer _goneFor = new();
    private readonly ByteBuffer _goneFrom = new();
    private readonly ByteBuffer _removed = new();
    private readonly ByteBuffer _removedSums = new();
    private readonly List<ByteString> _leftNames = [];
    private readonly Dictionary<ByteString, ulong> _leftTimes = new(ByteString.Comparer);

    // While a state is being merged: the members that it lists as left, with their status times.
    private Dictionary<ByteString, ulong>.AlternateLookup<ReadOnlySpan<byte>> Left =>
        _leftTimes.GetAlternateLookup<ReadOnlySpan<byte>>();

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
                // Peers would take a later time for a return.
                ulong time = Math.Min(member.StatusTime, absent.Removals.TimeOf(member.Name.Span) ?? ulong.MaxValue);
                _statuses.Add(new(member.Name, time));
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

        AddAbsent(buckets);
        _removed.Clear();
        absent.Removals.Write(_removed, node.Swim.Now, buckets);
        state.Removed = _removed.Written;
        state.Gone = _gone.Written;
        state.GoneFor = _goneFor.Written;
        state.GoneFrom = _goneFrom.Written;
        state.Uptime = absent.Uptime.ValueAt(node.Swim.Now);
        state.LamportTime = clock.Time;
        state.Statuses = CollectionsMarshal.AsSpan(_statuses);
        state.LeftMembers = CollectionsMarshal.AsSpan(_leftNames);
    }

    /// <summary>Adds what a peer needs for <see cref="CompareRemovals"/>.</summary>
    public void AddRemovalSums(ref SerfPushPull state)
    {
        _removedSums.Clear();
        absent.Removals.WriteSums(_removedSums);
        state.RemovedSums = _removedSums.Written;
    }

    /// <inheritdoc cref="Removals.Differing"/>
    public ulong CompareRemovals(ReadOnlySpan<byte> source) => absent.Removals.Differing(source);

    /// <summary>Merges the members' slice of a peer's state.</summary>
    public void Merge(in SerfPushPullView view, Instant now)
    {
        clock.WitnessClock(view.LamportTime);
        TimeSpan lag = absent.Uptime.Witness(view.Uptime, hasAbsences: !view.Gone.IsEmpty, now);
        MergeRemovals(view, lag, now);
        CollectLeft(view);
        List<GoneMember.Report> absences = GoneMember.Read(view, now + -lag).ConvertAll(Review);
        MergeLeaves(view, now);
        MergeJoins(view, absences, now);
        absences.ForEach(one => intents.Describe(one, now));
        _leftTimes.Clear();
        if (_leftTimes.Capacity > LeftTimesKept)
        {
            _leftTimes.TrimExcess(LeftTimesKept);
        }
    }

    // The first two cases save the hash.
    private static bool IsIn(ulong buckets, ByteString name) => buckets switch
    {
        0 => false,
        ulong.MaxValue => true,
        _ => ((buckets >> BucketChecksums.BucketOf(name.Span)) & 1) != 0,
    };

    private bool NeedsDescription(ClusterMember member)
    {
        // A member that an operator has given up is of no concern to anybody.
        if (member.Status == MemberStatus.Failed
            || member is { Status: MemberStatus.Left, GoneAt: > 0 } or { HasStopped: true })
        {
            return true;
        }

        // A peer that does not know a suspect or leaving member never learns its metadata.
        return member.Lifetime == NodeLifetime.Ephemeral
            && node.Swim.Find(member.Name.Span) is not { State: MemberState.Alive };
    }

    private void AddAbsent(ulong buckets)
    {
        _gone.Clear();
        _goneFor.Clear();
        _goneFrom.Clear();
        if (buckets == 0)
        {
            return;
        }

        Instant now = node.Swim.Now;
        foreach (ClusterMember member in members.All)
        {
            if (NeedsDescription(member) && IsIn(buckets, member.Name))
            {
                GoneMember.Of(member).Write(member.Name, _gone);
                bool isAbsent = member.Status is MemberStatus.Failed or MemberStatus.Left;
                GoneMember.WriteAge(isAbsent ? (long)(now - member.LeaveTime).TotalMilliseconds : 0, _goneFor);
                GoneMember.WriteAddress(member.Address, _goneFrom);
            }
        }

        foreach (ByteString name in absent.Described(now))
        {
            if (IsIn(buckets, name) && absent.Intents.GoneSince(name) is { } since)
            {
                _ = absent.Intents.TryGet(name, IntentKind.Join, out ulong time);
                _statuses.Add(new(name, time));
                absent.DescriptionOf(name)!.Write(name, _gone);
                GoneMember.WriteAge((long)(now - since).TotalMilliseconds, _goneFor);
                GoneMember.WriteAddress(absent.Lost.Find(name.Span)?.Address ?? default, _goneFrom);
            }
        }
    }

    // Tells a stop from other leaves. A report describes a stopped member as lasting and left.
    private GoneMember.Report Review(GoneMember.Report report)
    {
        if (report.Gone.Lifetime != NodeLifetime.Lasting || !_leftTimes.TryGetValue(report.Name, out ulong time))
        {
            return report;
        }

        if (!intents.IsStopCurrent(report, time))
        {
            return report with { Gone = new GoneMember(report.Gone.Tags, report.Gone.GoneAt) };
        }

        // Like a failed node, an unknown one is then known by its status time.
        if (members.Find(report.Name.Span) is null)
        {
            _leftTimes.Remove(report.Name);
        }

        return report with { Gone = report.Gone with { HasStopped = true } };
    }

    private void MergeRemovals(in SerfPushPullView view, TimeSpan lag, Instant now)
    {
        if (view.Removed.IsEmpty)
        {
            return;
        }

        foreach (Removal removal in absent.Removals.Read(view.Removed, lag, now))
        {
            LeaveIntent intent = new()
            {
                LamportTime = TimeOf(removal),
                Node = removal.Name.Span,
                Prune = removal.IsPruned,
                Retires = true,
            };
            if (intents.ApplyLeave(intent, removal.At, now)
                && members.Find(intent.Node) is { Status: MemberStatus.Leaving } record)
            {
                // The member may run, and never have heard of its removal.
                intents.VerifyLeave(record);
            }
        }
    }

    // A join from before a removal does not end it, although a partition may have given the join the higher time.
    private ulong TimeOf(Removal removal)
    {
        if (removal.Name == node.Name || members.Find(removal.Name.Span) is not { } member)
        {
            return removal.Time;
        }

        return member.JoinHeardAt < removal.At ? Math.Max(removal.Time, member.StatusTime + 1) : removal.Time;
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
            bool isKnown = members.Find(name) is not null || absent.Lost.Find(name) is not null;
            if (isKnown || Left.ContainsKey(name))
            {
                left[name] = 0;
            }
            else if (unverifiedMembers < Limits.RecentIntentCountMax)
            {
                unverifiedMembers++;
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

            if (!Left.TryGetValue(name, out ulong time) || time >= Limits.LamportTimeMax || KnowsLeaveOf(name))
            {
                continue;
            }

            if (!intents.TryMarkStopped(name))
            {
                _ = intents.HandleLeave(new LeaveIntent { LamportTime = time + 1, Node = name }, now);
            }
        }
    }

    // Two nodes that both know a leave would otherwise raise its time at every exchange.
    private bool KnowsLeaveOf(ReadOnlySpan<byte> name) => members.Find(name)?.Status switch
    {
        MemberStatus.Left => true,
        MemberStatus.Leaving or null => absent.Removals.TimeOf(name) is not null,
        _ => false,
    };

    // The status time of a leaving member looks like that of a join. It ends a removal only with other evidence.
    private bool MayBeLeave(ReadOnlySpan<byte> name, ulong time, List<GoneMember.Report> absences)
    {
        if (absent.Removals.TimeOf(name) is not { } removedAt || time <= removedAt
            || time >= removedAt + IntentTracker.DerivedLeaveDistance
            || members.Find(name) is { Status: MemberStatus.Alive or MemberStatus.Leaving })
        {
            return false;
        }

        ByteString removed = ByteString.Copy(name);
        return !absences.Exists(one => one.Name == removed && !one.Gone.HasStopped);
    }

    // The time of a stop would otherwise stay as that of a join, and end the node's retirement on all members.
    private void KeepLaterStop(ByteString name, ulong time, List<GoneMember.Report> absences)
    {
        if (absent.DescriptionOf(name) is { HasStopped: true }
            && absent.Intents.TryGet(name, IntentKind.Join, out ulong stopTime) && time < stopTime)
        {
            absences.RemoveAll(one => one.Name == name && !one.Gone.HasStopped);
        }
    }

    private void MergeJoins(in SerfPushPullView view, List<GoneMember.Report> absences, Instant now)
    {
        bool refutes = false;
        ListReader<StatusTimeElement> statuses = new(view.Statuses);
        while (statuses.TryNext(out StatusTimeElement status))
        {
            if (!Left.ContainsKey(status.Name) && !MayBeLeave(status.Name, status.Time, absences))
            {
                bool isNew = intents.HandleJoin(new JoinIntent { LamportTime = status.Time, Node = status.Name }, now);
                refutes |= isNew && node.IsAlive && node.Name.Equals(status.Name);
                if (!isNew && absences.Count > 0 && members.Find(status.Name) is null)
                {
                    KeepLaterStop(ByteString.Copy(status.Name), status.Time, absences);
                }
            }
        }

        // This node knows all its own intents. A newer one was derived from the record of a peer that lists
        // the node as left, and peers that believe that leave show the node as leaving until they hear
        // something newer.
        if (refutes)
        {
            node.Log.Write(LogLevel.Debug, "serf: Refuting an intent that this node did not send");
            intents.RepeatJoin(now);
        }
    }
}

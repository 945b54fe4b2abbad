using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Cluster.Events;
using Serf.Cluster.Members;
using Serf.Cluster.Snapshot;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.PushPull;

/// <summary>
/// The events' slice of a state exchange (<c>docs/protocol/cluster.md#replayed-events</c>): recent events for
/// the peer, and the peer's events for this node.
/// </summary>
internal sealed class EventReplay(
    NodeContext node, UserEventState eventState, UserEventProcessor processor, EarlyEvents early, EventGapDetector gaps,
    IMemberView members, LostPeers lost, StoredDelivery? stored)
{
    /// <summary>
    /// Buckets of one push/pull that are sorted at a time: all that a node with this program sends.
    /// </summary>
    private const int SortCountMax = Limits.EventTimeCount + 1;

    // The exchange with which the node has joined, if its store has waited for another one.
    private (ulong ClusterTime, bool? IgnoresOld)? _firstExchange;

    // The node has arrived through a tentative digest. The next one has the lineages that begin with that arrival.
    private bool _awaitsLineages;

    public bool HasStore => stored is not null;

    /// <summary>
    /// The node answers a peer that joins it, and that comes alone or from a cluster without events. A peer
    /// that lists this node knows it from an earlier life, and has waited for it.
    /// </summary>
    private bool IsPeerNew => WireCodec.TryReadState(node.Swim.AnsweredState, out SerfPushPullView view)
        && LamportClock.Believed(view.EventTime) <= eventState.Clock.Time
        && CountOthers(view.Statuses) is { } others && (others <= 1 || view.EventTime <= 1);

    /// <summary>The member that this node contacts; null if this node has no event store.</summary>
    private ClusterMember? DialledMember => stored is not null && node.Swim.DialledPeer is { } address
        && members.FindOthers(member => member.Address == address) is [{ } dialled, ..]
            ? dialled
            : null;

    /// <summary>Adds only the events of these times.</summary>
    public void AddOnly(ref SerfPushPull state, List<ulong> times)
    {
        List<EventBucket?> sent = [];
        foreach (ulong time in times)
        {
            eventState.Buffer.CopyTo(sent, time);
        }

        Add(sent, ref state);
    }

    /// <param name="isJoin">One side joins the other.</param>
    public void AddTo(ref SerfPushPull state, bool isJoin)
    {
        if (!eventState.IsContacted)
        {
            early.Meet(isJoined: IsPeerNew);
        }

        if (stored is { Return.IsOpen: true })
        {
            stored.Return.BeforeState();
        }

        // In a join, the peer may be a member that was away for a long time. This node then has failed or
        // lost members, and sends the full history. Otherwise it sends only the last times, which is as much
        // as peers accept, or the times that the peer asks for.
        List<EventBucket?> sent = [];
        bool mayHealPartition = isJoin && (members.Failed.Count > 0 || lost.Count > 0);
        ulong from = eventState.PeerFloor;
        if (node.Swim.IsAnswering)
        {
            from = Math.Min(from, gaps.ReadRequest(node.Swim.AnsweredState));
        }
        else if (WantedFrom(isJoin) is { } wanted)
        {
            sent.Add(new EventBucket(wanted));
        }
        else
        {
            gaps.AddRequest(sent, from);
        }

        ClusterMember? dialled = DialledMember;
        from = mayHealPartition && dialled is not { KeepsEvents: true } ? 0 : from;

        // Gossip may have brought single events from before this node joined. A peer that returns would conclude from
        // them that the state has all that it has missed, and deliver them ahead of those that it lacks. A store brings
        // them back after a restart. Without one, a later join may have raised the cutoff above a past that is whole.
        from = Math.Max(from, stored is null ? eventState.EmptyBefore : eventState.TimeMin);
        from = Math.Max(from, eventState.ExpiredBefore);
        eventState.Buffer.CopyTo(sent, from, eventState.Clock.Time, FetchedByPeerFrom(dialled));
        Add(sent, ref state);
    }

    /// <param name="ignoresOld">
    /// Whether the exchange belongs to a join that skips old events; null if it is not part of a join that
    /// the host asked for.
    /// </param>
    /// <param name="isInside">The join targets the cluster that this node is already in.</param>
    public void Merge(in SerfPushPullView view, bool? ignoresOld, bool isInside, Instant now)
    {
        ulong clusterTime = LamportClock.Believed(view.EventTime);
        StoreDigest? digest = ReadDigest(view, now);

        // The gossip layer does not recognise an exchange with this node itself if its address is translated.
        if (digest?.Node == node.Name)
        {
            return;
        }

        if (digest is not null)
        {
            stored!.Learn(digest, clusterTime, now);
        }

        if (stored is { Return.IsOpen: true })
        {
            stored.Replay.OnPeerEvents(EarliestOf(view, digest));
            bool? skipsOld = _firstExchange?.IgnoresOld ?? ignoresOld;
            FirstPeer peer = new(
                clusterTime, ListsThisNode(view), IsAlone: CountOthers(view.Statuses) <= 1, skipsOld == false);
            if (!stored.Return.TryDecide(digest, peer, now))
            {
                _firstExchange ??= (clusterTime, ignoresOld);
                return;
            }

            // A peer that reconnects may be faster than the join that a client asks for.
            if (skipsOld != true)
            {
                stored.Replay.OnReplay(_firstExchange?.ClusterTime ?? clusterTime);
            }
        }

        // The peer may be about to forget a past that it does not share with this node.
        if (digest is { IsTentative: true } && !stored!.CatchUp.SharesPastWith(digest))
        {
            digest.Lineages.Clear();
            digest.Sums.Clear();
            digest.Floor = clusterTime;
        }

        Merge(view, digest, ignoresOld, isInside, now);
        stored?.Search.Record(digest, now);
    }

    // A new store begins where the snapshot's last stay has ended. A leave has reset the snapshot's own time.
    private void BeginStoreAt(ulong missedFrom, in SerfPushPullView view, StoreDigest? digest, bool replays)
    {
        if (!replays)
        {
            eventState.TimeMin = Math.Max(eventState.TimeMin, missedFrom);
        }
        else if (missedFrom >= digest?.WholeFrom)
        {
            // Even then, it takes from the peer's store only what it has missed.
            stored!.Replay.OnPeerEvents(EarliestOf(view, digest));
            stored.Replay.OnReturned(missedFrom);
            stored.Replay.OnReplay(LamportClock.Believed(view.EventTime));
        }
    }

    private void Merge(in SerfPushPullView view, StoreDigest? digest, bool? ignoresOld, bool isInside, Instant now)
    {
        ulong before = eventState.Clock.Time;
        eventState.Clock.WitnessClock(view.EventTime);
        ulong clusterTime = LamportClock.Believed(view.EventTime);
        bool isFirst = !eventState.IsContacted;
        eventState.IsContacted = true;
        eventState.ContactedAt = isFirst ? eventState.Clock.Time : eventState.ContactedAt;
        PreviousMembership? stay = isFirst ? eventState.LastStay : null;
        eventState.MissedFrom ??= FindReturn(view, isFirst, before, digest, now);
        bool isNewcomer = isFirst && eventState.MissedFrom is null && !HasPast;
        if (isNewcomer)
        {
            Arrive(view, digest, ignoresOld, now);
        }
        else if (isFirst && stored is { Writer.HasPast: false } && eventState.MissedFrom is { } from)
        {
            BeginStoreAt(from, view, digest, replays: ignoresOld == false);
        }

        if (isFirst && stored is not null)
        {
            stored.Arrive(before, clusterTime, digest, now);
            early.Forget();
        }

        bool leavesOut =
            ignoresOld == true && !isInside && !isNewcomer && stored is not { Writer.HasPast: true };
        if (leavesOut && IsStillNewTo(digest))
        {
            RaiseStoredCutoff(digest!, clusterTime, now);
        }

        if (stored is not null && MergeFromStore(view, digest, (before, clusterTime), isFirst, now))
        {
            gaps.Check(now);
            return;
        }

        ulong? missedFrom = eventState.MissedFrom;
        if (leavesOut)
        {
            eventState.TimeMin = Math.Max(eventState.TimeMin, missedFrom ?? clusterTime);
        }

        if (leavesOut || clusterTime <= 1)
        {
            node.Snapshot?.RecordArrival(Math.Max(eventState.TimeMin, 1) - 1, now);
        }

        WarnOfRepeats(stay, view.Events);
        ulong earliest = EarliestIn(view.Events);
        bool seemedComplete = !isFirst && gaps.IsCompleteThrough(earliest);
        if (Replay(view.Events, ulong.MaxValue, now) == earliest && seemedComplete)
        {
            gaps.RecordHidden(earliest, clusterTime);
        }

        stored?.CatchUp.EndReplay(isCaughtUp: true, now);
        eventState.MissedFrom = null;
        early.Send(clusterTime);

        if (isNewcomer || missedFrom is not null || (isFirst && eventState.TimeMin <= 1))
        {
            gaps.Reset(missedFrom);
        }

        gaps.RecordReplay(earliest, before, now);
    }

    /// <summary>A node without a past in this cluster decides with which event it begins.</summary>
    private void Arrive(in SerfPushPullView view, StoreDigest? digest, bool? ignoresOld, Instant now)
    {
        (ulong joinedAt, bool? skipsOld) = _firstExchange ?? (LamportClock.Believed(view.EventTime), ignoresOld);
        bool replays = !(skipsOld ?? !node.Options.ReplaysOnJoin);
        eventState.TimeMin = Math.Max(eventState.TimeMin, UserEventState.ArrivalTime(joinedAt, replays));
        if (!replays)
        {
            stored?.Cutoff.Arrive(digest, now);
        }

        eventState.EmptyBefore = eventState.TimeMin;
        eventState.NewSince = ListsThisNode(view) ? 0 : eventState.TimeMin;
        node.Snapshot?.RecordArrival(Math.Max(eventState.TimeMin, 1) - 1, now);
    }

    /// <summary>
    /// The node has met only other new nodes so far, so a join to this store may raise its cutoff. They send copies of
    /// the events that it then refuses. The members of any other cluster would not, and it may lack some of theirs.
    /// </summary>
    private bool IsStillNewTo(StoreDigest? digest) => digest is not null && eventState.MissedFrom is null
        && StoreLineages.IsYounger(stored!.Writer.Lineages, digest.Lineages, stored.Writer.Ages);

    private void RaiseStoredCutoff(StoreDigest digest, ulong time, Instant now)
    {
        stored!.Cutoff.Arrive(digest, now);
        eventState.TimeMin = Math.Max(eventState.TimeMin, time);
        stored.Writer.Arrive(Math.Max(eventState.TimeMin, 1));
        node.Snapshot?.RecordArrival(Math.Max(eventState.TimeMin, 1) - 1, now);
    }

    // As in the original, a leave resets the snapshot's event time, and a replay then includes known events.
    private void WarnOfRepeats(PreviousMembership? stay, ReadOnlySpan<byte> events)
    {
        if (stay is not null && stored is null && Math.Max(eventState.TimeMin, eventState.Floor) <= stay.EventTime
            && EarliestIn(events) <= stay.EventTime && stay.Shares(members, node.Name))
        {
            node.Log.Write(
                LogLevel.Warn,
                "serf: Replaying user events from before this node left, so their handlers may run again. "
                + "To receive only missed events, turn off replay_on_join or set rejoin_after_leave");
        }
    }

    // The node replaces a machine of the same name, which may have failed earlier events.
    private bool ListsThisNode(in SerfPushPullView view)
    {
        ListReader<StatusTimeElement> statuses = new(view.Statuses);
        while (statuses.TryNext(out StatusTimeElement status))
        {
            if (node.Name.Equals(status.Name))
            {
                return true;
            }
        }

        return false;
    }

    /// <returns>
    /// The time from which the peer fetches the events from this node's store, and ignores
    /// those in the state: see <see cref="MergeFromStore"/>. The highest number if it does not.
    /// </returns>
    private ulong FetchedByPeerFrom(ClusterMember? dialled) =>
        stored is not null && (WireCodec.TryReadState(node.Swim.AnsweredState, out SerfPushPullView view)
            ? StoreDigest.Read(view.Store) is not null
            : dialled is { AnnouncesStore: true })
            ? StoreDigest.WholeFromOf(stored.Writer.Lineages, stored.Writer.Floor)
            : ulong.MaxValue;

    private void Add(List<EventBucket?> sent, ref SerfPushPull state)
    {
        state.Store = stored is null ? default : stored.WriteDigest(DialledMember);
        state.EventTime = Math.Max(early.ClockWithout, stored?.Return.ClockMin ?? 0);
        state.Events = CollectionsMarshal.AsSpan(sent);
    }

    /// <summary>
    /// The node has a past that matters here. A snapshot without an event store matters even if its members
    /// are gone: as in the original, only events up to the snapshot's time are old.
    /// </summary>
    private bool HasPast => stored is null ? eventState.HasPast : stored.Writer.HasPast;

    /// <returns>Null if one of the two nodes has no store.</returns>
    private StoreDigest? ReadDigest(in SerfPushPullView view, Instant now) =>
        stored is not null && StoreDigest.Read(view.Store) is { } digest
        && node.IsPlausible(digest.TimeMax, view.EventTime, now) ? digest : null;

    /// <returns>The first time whose events this node wants from a peer that it contacts; null if the last
    /// ones are enough.</returns>
    private ulong? WantedFrom(bool isJoin)
    {
        bool mayHaveMissed = isJoin && stored is not { Writer.HasPast: true };
        return eventState.MissedFrom ?? (mayHaveMissed ? eventState.LastStay?.EventTime + 1 : null);
    }

    /// <summary>Finds out whether the node was a member of this cluster before its start.</summary>
    /// <param name="digest">The peer's event store.</param>
    /// <returns>The time of the first event that it has missed; null in another cluster.</returns>
    private ulong? FindReturn(in SerfPushPullView view, bool isFirst, ulong before, StoreDigest? digest, Instant now)
    {
        ulong clusterTime = LamportClock.Believed(view.EventTime);
        if (eventState.LastStay is not { } stay || clusterTime <= stay.EventTime + 1)
        {
            return null;
        }

        eventState.LastStay = null;

        // If the clock passed the old time among the current members, it was restarted with them.
        bool isAnew = !isFirst && before > stay.EventTime + 1;

        bool isUnverified = !stay.HasPeers && digest is not null && IsOfOtherCluster(view, digest, isFirst);
        eventState.ResumedStay = !isAnew && !isUnverified && stay.Shares(members, node.Name) ? stay : null;
        if (eventState.ResumedStay is not null)
        {
            stored?.Search.Begin(stay.EventTime + 1, clusterTime - 1, now);
        }

        return eventState.ResumedStay?.EventTime + 1;
    }

    /// <summary>By its store, this node was not in the peer's cluster.</summary>
    private bool IsOfOtherCluster(in SerfPushPullView view, StoreDigest digest, bool isFirst)
    {
        if (stored!.CatchUp.SharesPastWith(digest) || (isFirst && ListsThisNode(view)))
        {
            return false;
        }

        // The same addresses lead to the same cluster, unless the node has only been looking for it.
        return !isFirst || stored.Return.IsRedirected || (stored.Writer.Lineages.Count > 0
            && StoreLineages.IsYounger(stored.Writer.Lineages, digest.Lineages, stored.Writer.Ages));
    }

    /// <returns>True if the recent events in the state are not needed: the store gets them and older ones in
    /// order.</returns>
    private bool MergeFromStore(
        in SerfPushPullView view,
        StoreDigest? digest,
        (ulong Before, ulong Cluster) times,
        bool isFirst,
        Instant now)
    {
        CatchUp catchUp = stored!.CatchUp;
        ulong earliest = EarliestIn(view.Events);
        if (digest is null)
        {
            return !catchUp.BeginReplay(peer: null, earliest, now);
        }

        ulong storedFrom = Math.Min(digest.WholeFrom, times.Cluster);
        if (eventState.MissedFrom < storedFrom)
        {
            // The peer acquired its store while this node was away, or has dropped the first missed events.
            if (!catchUp.BeginReplay(digest, earliest, now))
            {
                return true;
            }

            _ = Replay(view.Events, storedFrom, now);
            catchUp.EndReplay(isCaughtUp: false, now);

            // The state had all that the peer's store lacks, so only the stored events are still missing.
            if (earliest <= eventState.MissedFrom)
            {
                eventState.MissedFrom = storedFrom;
            }
        }

        bool isArrival = isFirst ? !HasPast && !stored.Unsent.ArePast : _awaitsLineages;
        _awaitsLineages = isArrival && digest.IsTentative && digest.Lineages.Count == 0;
        catchUp.HandleDigest(digest, times.Before, times.Cluster, isArrival, now);
        stored.Provisional.Check(now);
        if (!isFirst && digest.BroughtTime > times.Before)
        {
            gaps.Skip(times.Before, digest.BroughtTime);
        }

        if (!catchUp.IsFetching)
        {
            gaps.RecordEqualStore(digest.WholeFrom, now);
        }

        return true;
    }

    /// <returns>How many members a state lists; null if this node is among them.</returns>
    private int? CountOthers(ReadOnlySpan<byte> statuses)
    {
        int count = 0;
        ListReader<StatusTimeElement> members = new(statuses);
        while (members.TryNext(out StatusTimeElement member))
        {
            if (node.Name.Equals(member.Name))
            {
                return null;
            }

            count++;
        }

        return count;
    }

    /// <returns>The earliest time at which the peer's state or store may have an event.</returns>
    private static ulong EarliestOf(in SerfPushPullView view, StoreDigest? digest)
    {
        ulong earliest = EarliestIn(view.Events);
        if (digest is { TimeMax: > 0 } && digest.TimeMax >= digest.WholeFrom)
        {
            return Math.Min(earliest, digest.WholeFrom);
        }

        return earliest;
    }

    /// <returns>The earliest time with an event.</returns>
    private static ulong EarliestIn(ReadOnlySpan<byte> events)
    {
        ulong earliest = ulong.MaxValue;
        ListReader<EventBucketElement> buckets = new(events);
        while (buckets.TryNext(out EventBucketElement bucket))
        {
            bool isEmpty = !new ListReader<EventEntryElement>(bucket.Entries).TryNext(out _);
            earliest = isEmpty ? earliest : Math.Min(earliest, bucket.Time);
        }

        return earliest;
    }

    /// <summary>Accepts the events of a state exchange, oldest first, whatever their order in it.</summary>
    /// <param name="end">The first time whose events are left out.</param>
    /// <returns>The earliest time with a new event; <see cref="ulong.MaxValue"/> for none.</returns>
    private ulong Replay(ReadOnlySpan<byte> events, ulong end, Instant now)
    {
        ulong earliest = ulong.MaxValue;
        ulong floor = Math.Max(eventState.Floor, eventState.TimeMin);
        List<Arrival> received = [];
        ListReader<EventBucketElement> buckets = new(events);
        while (buckets.TryNext(out EventBucketElement bucket))
        {
            // Events below the floor have been delivered, or were already counted as missed.
            if (bucket.Time < floor || bucket.Time >= end || !events.Overlaps(bucket.Entries, out int start))
            {
                continue;
            }

            received.Add(new Arrival(bucket.Time, start, bucket.Entries.Length));
            if (received.Count == SortCountMax)
            {
                earliest = Math.Min(earliest, Accept(received, events, now));
            }
        }

        return Math.Min(earliest, Accept(received, events, now));
    }

    private ulong Accept(List<Arrival> received, ReadOnlySpan<byte> events, Instant now)
    {
        ulong earliest = ulong.MaxValue;
        received.Sort(Arrival.ByTime);
        foreach (Arrival bucket in received)
        {
            ListReader<EventEntryElement> entries = new(events.Slice(bucket.Start, bucket.Size));
            while (entries.TryNext(out EventEntryElement entry))
            {
                UserEventMessage serfEvent = new()
                {
                    LamportTime = bucket.Time,
                    Name = entry.Name,
                    Payload = entry.Payload,
                };
                earliest = processor.AcceptReplayed(serfEvent, now) ? Math.Min(earliest, bucket.Time) : earliest;
            }
        }

        received.Clear();
        return earliest;
    }
}

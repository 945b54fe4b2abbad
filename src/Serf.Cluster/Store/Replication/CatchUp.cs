using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Fetches the events that this node has missed from the stores of other members
/// (<c>docs/protocol/event-store.md#replication</c>). Each state exchange reveals which blocks of Lamport
/// times differ. While the node is far behind, live events wait, so that handlers get everything in order.
/// </summary>
internal sealed class CatchUp(
    NodeContext node,
    UserEventState eventState,
    StoreWriter writer,
    ReorderBuffer reorderBuffer,
    EventFetcher fetcher,
    UnsentEvents unsent,
    IMemberView members)
    : NodePart(node)
{
    /// <summary>
    /// Blocks of events that differ from a peer's permanently, for example because this node refuses some
    /// events, or was down during jobs that the peer has compacted.
    /// </summary>
    private const int SettledCountMax = 8192;

    // How long a node that is behind waits for a state exchange. After that it continues without the events
    // that it may have missed.
    private static readonly TimeSpan _contactTimeout = TimeSpan.FromSeconds(5);

    // How often the log shows the progress of a catch-up.
    private static readonly TimeSpan _reportInterval = TimeSpan.FromSeconds(2);

    // If the last event arrived more recently than this, the newest blocks are usually not compared: gossip
    // may still deliver the events in which they differ.
    private static readonly TimeSpan _gossipTime = TimeSpan.FromSeconds(2);

    // How often the newest blocks are compared while events keep arriving. They always differ then.
    private static readonly TimeSpan _busyInterval = TimeSpan.FromMinutes(5);

    // If this many events wait for earlier ones, a whole range is missing. The newest blocks are then
    // compared at once.
    private const int StretchCountMin = 32;

    // Pieces that may wait for the disk, which can be slower than the peer. With two, both work at the same time.
    private const int UnwrittenCountMax = 2;

    // How many other members are asked if a peer is silent, or its events do not reach back far enough.
    private const int TryCountMax = 3;

    private readonly WaitingEvents _held = new(WaitingEvents.ByTime);
    private readonly List<Action<Instant>> _waitingCalls = [];

    // The Lamport time from which each was fetched. Another peer with the same sum may share more of the block.
    private readonly Dictionary<(ulong Block, ulong Sum), ulong> _settled = [];
    private StoreTransfer? _transfer;

    // While members are asked for the first missed events: the store that has reached back furthest so far.
    private (StoreDigest Peer, ulong Since)? _fullest;
    private Instant _comparedAt = Instant.Never;
    private Instant _giveUpAt = Instant.Never;
    private Instant _reportAt = Instant.Never;
    private int _tryCount;
    private ulong _fetchedBefore;

    /// <summary>Live events wait until the node has received what it missed.</summary>
    public bool IsBehind => eventState.IsCatchingUp;

    /// <summary>A peer was asked for events, and has not sent them all yet.</summary>
    public bool IsFetching => _transfer is not null;

    /// <summary>
    /// The node is accepting the recent events in a peer's state. Unlike live events, they are not held back.
    /// </summary>
    public bool IsReplaying { get; private set; }

    /// <summary>Lamport times whose events were missed, because no peer still has them.</summary>
    public ulong LostCount { get; private set; }

    public override Instant Deadline => _giveUpAt;

    private ulong FullestFrom => _fullest is { } fullest ? FirstTimeOf(fullest.Peer, fullest.Since) : ulong.MaxValue;

    public void Start(Instant now)
    {
        writer.Start(now);
        if (eventState.HasPast || Node.Options.ExpectsPeers)
        {
            FallBehind(now);
        }
    }

    /// <summary>Runs a call of the host at once, or when the node has caught up.</summary>
    /// <returns>False if too many calls wait. This one does not run then.</returns>
    public bool TryRunWhenCurrent(Action<Instant> call, Instant now)
    {
        if (!IsBehind)
        {
            call(now);
            return true;
        }

        if (_waitingCalls.Count >= Limits.StoreWaitingCountMax)
        {
            return false;
        }

        _waitingCalls.Add(call);
        return true;
    }

    /// <summary>Holds back a live event while the node is behind.</summary>
    public void Hold(UserEvent userEvent)
    {
        _held.Add((userEvent, default));
        if (_held.Count > Limits.StoreHeldCountMax)
        {
            // The oldest event has long been in the peers' stores, and will be fetched from there with the
            // missed events.
            _held.Remove(_held.Min);
        }
    }

    /// <summary>This node's summary of its store, for a state exchange.</summary>
    /// <param name="peer">The store of the peer whose state it answers; null for none.</param>
    public StoreDigest NewDigest(StoreDigest? peer)
    {
        SerfPushPullView view = default;
        bool isAnswer = Node.Swim.IsAnswering && WireCodec.TryReadState(Node.Swim.AnsweredState, out view);

        // A peer that withholds work would take a new lineage for that of another cluster.
        if (writer.Lineages.Count == 0 && isAnswer && peer is null or { Lineages.Count: 0, WithholdsWork: false })
        {
            // Neither this store nor the store of the peer that contacts it has a lineage. This node
            // therefore begins one, from the earliest event that it accepts. If it has no past, it adopts the
            // peer's cluster.
            ulong since = eventState.IsContacted || eventState.HasPast
                ? eventState.TimeMin
                : UserEventState.ArrivalTime(LamportClock.Believed(view.EventTime), Node.Options.ReplaysOnJoin);

            // This node was told to join a cluster, and has never met it.
            bool isProvisional = Node.Options.ExpectsPeers && !eventState.IsContacted && !writer.HasPast
                && eventState.LastStay is not { HasPeers: true };
            ulong random = Node.Random.NextUInt64();
            ulong id = isProvisional ? StoreLineage.ProvisionalId(Node.Effects.WallTime, random) : random;
            writer.SetLineages([new StoreLineage(id, since)]);
        }

        StoreDigest digest = new() { Node = Node.Name, Floor = writer.OfferedFloor, KeptSum = Node.Observer.StateSum };
        foreach (StoreLineage lineage in writer.Lineages)
        {
            digest.Lineages.Add(lineage);
            if (writer.Ages.AgeOf(lineage.Id) is { } age)
            {
                digest.Ages[lineage.Id] = age;
            }
        }

        int count = writer.Sums.IndexFrom(BlockChecksums.BlockOf(unsent.HiddenFrom));
        for (int index = 0; index < count; index++)
        {
            digest.Sums.Add(writer.Sums.At(index));
        }

        return digest;
    }

    /// <summary>The next digest is compared in full, although events keep arriving.</summary>
    public void CompareAll() => _comparedAt = Instant.Never;

    public bool SharesPastWith(StoreDigest peer) =>
        StoreLineages.SharedSince(writer.Lineages, peer.Lineages) is not null;

    /// <summary>Compares the store of a peer with this node's, and fetches what is missing.</summary>
    /// <param name="before">The event clock before the exchange.</param>
    /// <param name="clusterTime">The peer's event clock.</param>
    /// <param name="isArrival">A node without a past meets its first peer.</param>
    public void HandleDigest(StoreDigest peer, ulong before, ulong clusterTime, bool isArrival, Instant now)
    {
        ulong? common = StoreLineages.SharedSince(writer.Lineages, peer.Lineages);
        ulong since = AdoptLineages(peer, common, Math.Max(before, clusterTime), isArrival, out ulong joinedSince);
        if (members.Find(peer.Node.Span) is { } member)
        {
            member.KeepsEvents = true;
            member.SharedSince = joinedSince;
        }

        if (_transfer is { } current && !MayReplace(current, now))
        {
            return;
        }

        _transfer = null;

        // A node that returns may have stopped waiting for its first peer. It must still find out what is lost.
        bool isFarBehind = clusterTime > Math.Max(before, peer.BroughtTime) + BlockChecksums.BlockSize;
        if (common is not null && (isFarBehind || eventState.MissedFrom is not null))
        {
            FallBehind(now);
        }

        if (LeavesGap(peer, since) && writer.HasPast && TurnToAnother(peer, FirstTimeOf(peer, since), now))
        {
            return;
        }

        Fetch(peer, since, sharesPast: common is not null, now);
    }

    /// <summary>A peer has sent events in its state that its store lacks, or has no store.</summary>
    /// <param name="peer">Its store; null for none.</param>
    /// <param name="earliest">The earliest Lamport time with an event in the state.</param>
    /// <returns>False if these events must wait, because another peer may have older ones.</returns>
    public bool BeginReplay(StoreDigest? peer, ulong earliest, Instant now)
    {
        bool isWhole = eventState.MissedFrom is not { } missed || earliest <= missed;
        if (_transfer is not null)
        {
            IsReplaying = isWhole && !IsBehind;
        }
        else if (isWhole)
        {
            IsReplaying = true;
        }
        else
        {
            IsReplaying = !TurnToAnother(peer, Math.Min(earliest, peer?.WholeFrom ?? ulong.MaxValue), now);
        }

        return IsReplaying;
    }

    /// <summary>
    /// Releases the waiting live events that precede a later event in the state being replayed.
    /// </summary>
    public void ReleaseUntil(ulong time, Instant now)
    {
        while (_held.Count > 0 && _held.First is { } first && first.LamportTime <= time)
        {
            // Gossip may bring events from before the arrival of a new node while it has not met a peer yet.
            _held.Remove(_held.Min);
            if (first.LamportTime >= eventState.TimeMin)
            {
                reorderBuffer.Add(first, now);
            }
        }
    }

    /// <param name="isCaughtUp">
    /// The node need not ask for more. If it was behind, the live events are released now.
    /// </param>
    public void EndReplay(bool isCaughtUp, Instant now)
    {
        IsReplaying = false;
        if (isCaughtUp && _transfer is null)
        {
            Finish(now);
        }
    }

    public override void Advance(Instant now)
    {
        _giveUpAt = Instant.Never;
        if (_transfer is { } transfer)
        {
            _transfer = null;
            bool isOtherAsked = AskAnother(now);
            string next = isOtherAsked ? ". Asking another member" : "";
            Node.Log.Write(LogLevel.Warn, $"serf: {transfer.Peer.Node} sends no events{next}");
            if (isOtherAsked)
            {
                return;
            }
        }

        Finish(now);
    }

    public override void Verify()
    {
        Invariant.Holds(_held.Count <= Limits.StoreHeldCountMax);
        if (IsBehind)
        {
            Invariant.Holds(IsFetching || _giveUpAt != Instant.Never, "a node that is behind fetches, or will give up");
        }
        else
        {
            Invariant.Holds(_held.Count == 0 && _waitingCalls.Count == 0, "nothing waits for a node that is current");
        }

        if (_transfer is { } transfer)
        {
            transfer.Verify();
            Invariant.Holds(transfer.UnwrittenCount is >= 0 and <= UnwrittenCountMax);
            Invariant.Holds(
                transfer.IsAsked || transfer.UnwrittenCount > 0 || _giveUpAt != Instant.Never,
                "a transfer waits for the peer, for the disk, or for its end");
        }
    }

    // If events wait for an earlier one of their sender, another peer takes the place of a silent one.
    private bool MayReplace(StoreTransfer current, Instant now) =>
        !IsBehind && reorderBuffer.Count > 0 && now >= current.StalledAt && !fetcher.IsFlowing(now);

    /// <param name="present">The event clock after the exchange.</param>
    /// <param name="joinedSince">The Lamport time from which both stores have a common past now.</param>
    /// <returns>The Lamport time from which this node wants the peer's events.</returns>
    private ulong AdoptLineages(StoreDigest peer, ulong? common, ulong present, bool isArrival, out ulong joinedSince)
    {
        // A member from before this node's restart is not of another cluster, however late their stores meet.
        ulong? absentFrom = eventState.ResumedStay is { } stay && stay.Peers.Exists(one => one.Name == peer.Node)
            ? stay.EventTime + 1
            : null;
        bool isNew = writer.Lineages.Count == 0 || isArrival;
        ulong since = common ?? eventState.MissedFrom ?? (isNew ? eventState.TimeMin : absentFrom ?? present);

        // A node that has come back is about to fetch what it missed, and has no event of those times. The lineage
        // must include them, or the node could not ask again after a failed transfer.
        bool isReturn = _transfer is null && writer.TimeMax < eventState.MissedFrom;

        // The past of another cluster is kept separate. On arrival a node has only events that it has sent
        // itself.
        bool isApart = common is null && !isArrival && !isReturn && writer.TimeMax > 0;
        joinedSince = isApart ? absentFrom ?? present : since;
        if (StoreLineages.Join(writer.Lineages, peer.Lineages, joinedSince) is { } joined)
        {
            writer.SetLineages(joined);
        }

        return since;
    }

    // Either store has dropped earlier events, or this node refuses them.
    private ulong FloorWith(StoreDigest peer) => Math.Max(eventState.TimeMin, Math.Max(peer.Floor, writer.Floor));

    /// <param name="since">The Lamport time from which this node wants the peer's events.</param>
    private ulong FirstTimeOf(StoreDigest peer, ulong since) => Math.Max(since, FloorWith(peer));

    // A peer that joined the cluster later lacks events that other members have.
    private ulong WantedFrom(StoreDigest peer, ulong since) =>
        StoreLineages.OwnSince(writer.Lineages, peer.Lineages) ?? since;

    /// <inheritdoc cref="ReorderBuffer.FetchedFrom"/>
    private ulong AwaitedFrom(StoreDigest peer, ulong since)
    {
        // The peer's cluster does not know of this one yet. Its members may then send copies of their earlier events.
        if (peer.Lineages.Count > 0 && writer.Lineages.Exists(own => !peer.Lineages.Exists(one => one.Id == own.Id)))
        {
            return FloorWith(peer);
        }

        return Math.Max(WantedFrom(peer, since), FloorWith(peer));
    }

    private ulong MissingFrom(StoreDigest peer, ulong since) => Math.Max(
        Math.Max(eventState.MissedFrom ?? (writer.TimeMax + 1), WantedFrom(peer, since)),
        eventState.TimeMin);

    private bool LeavesGap(StoreDigest peer, ulong since) =>
        IsBehind && FirstTimeOf(peer, since) > MissingFrom(peer, since);

    /// <inheritdoc cref="FirstTimeOf"/>
    private void Fetch(StoreDigest peer, ulong since, bool sharesPast, Instant now)
    {
        _fullest = null;
        ulong from = FirstTimeOf(peer, since);
        if (sharesPast && LeavesGap(peer, since))
        {
            RecordLoss(MissingFrom(peer, since), from);
        }

        reorderBuffer.FetchedFrom = AwaitedFrom(peer, since);
        StoreTransfer transfer = new(peer) { TakenFrom = from };
        FindDifferences(transfer, writer.HasDamage ? Math.Max(peer.Floor, writer.Floor) : from, now);
        if (transfer.Ranges.Count == 0 || writer.IsRejected)
        {
            Finish(now);
            return;
        }

        _transfer = transfer;
        _reportAt = now + _reportInterval;
        AskForNext(now);
    }

    private void FallBehind(Instant now)
    {
        if (!IsBehind)
        {
            eventState.IsCatchingUp = true;
            _tryCount = 0;
            _fetchedBefore = writer.FetchedCount;
            _giveUpAt = now + _contactTimeout;
        }
    }

    private void FindDifferences(StoreTransfer transfer, ulong from, Instant now)
    {
        List<(ulong Block, ulong Sum)> sums = transfer.Peer.Sums;
        bool comparesRecent = ComparesRecentBlocks(now);
        if (comparesRecent)
        {
            _comparedAt = now;
        }

        for (int index = 0; index < sums.Count; index++)
        {
            (ulong block, ulong sum) = sums[index];
            bool isRecent = index >= sums.Count - 2;
            if (isRecent && !comparesRecent)
            {
                continue;
            }

            ulong start = Math.Max(from, block * BlockChecksums.BlockSize);
            if (block < BlockChecksums.BlockOf(from) || !MayLackEvents(block, sum, start))
            {
                continue;
            }

            ulong end = index == sums.Count - 1 ? ulong.MaxValue : (block + 1) * BlockChecksums.BlockSize;
            transfer.Add(start, end);
            transfer.Blocks.Add((block, sum));
        }
    }

    private bool ComparesRecentBlocks(Instant now)
    {
        // This node knows that it lacks events.
        if (IsBehind || writer.HasDamage || reorderBuffer.Count >= StretchCountMin)
        {
            return true;
        }

        if (now - eventState.LastAt > _gossipTime)
        {
            return true;
        }

        return _comparedAt == Instant.Never || now - _comparedAt > _busyInterval;
    }

    /// <param name="sum">The peer's sum of the block.</param>
    /// <param name="start">The first Lamport time of the block that this node wants from the peer.</param>
    private bool MayLackEvents(ulong block, ulong sum, ulong start)
    {
        if (sum == 0 || sum == writer.Sums.SumOf(block))
        {
            return false;
        }

        // Fetching the block has not removed this difference before, but a damaged file needs its events again.
        bool isSettled = _settled.TryGetValue((block, sum), out ulong fetchedFrom) && fetchedFrom <= start;
        return !isSettled || writer.HasDamage;
    }

    private void AskForNext(Instant now)
    {
        StoreTransfer transfer = _transfer!;
        Invariant.Holds(!transfer.IsAsked, "a transfer asks for one piece at a time");
        if (members.Find(transfer.Peer.Node.Span) is not { } member)
        {
            _giveUpAt = now;
            return;
        }

        (ulong from, ulong to) = transfer.Ranges[0];
        transfer.IsAsked = true;
        transfer.StalledAt = now + Node.Requests.StallTimeoutOf(member.Address);
        _giveUpAt = Instant.Never;
        RangeRequest request = new(member, from, to)
        {
            TakenFrom = transfer.TakenFrom,

            // The peer's disk may be slow, and only a few other members are tried.
            WorkTime = Node.Swim.Options.TcpTimeout / 2,
            OnTaken = (taken, at) => EndPiece(transfer, taken.Next, at),
            OnFailed = at =>
            {
                if (_transfer == transfer)
                {
                    _giveUpAt = at;
                }
            },
        };
        fetcher.Ask(request, now);
    }

    // The events of a piece wait for the disk.
    private void EndPiece(StoreTransfer transfer, ulong next, Instant now)
    {
        if (_transfer != transfer)
        {
            return;
        }

        if (!transfer.TryAdvance(next))
        {
            // The peer is faulty, and would answer the next request in the same way.
            _giveUpAt = now;
            return;
        }

        transfer.IsAsked = false;
        transfer.UnwrittenCount++;
        writer.Follow((error, at) =>
        {
            transfer.UnwrittenCount--;
            Continue(transfer, error, at);
        });
        Continue(transfer, error: null, now);
    }

    private void Continue(StoreTransfer transfer, string? error, Instant now)
    {
        if (_transfer != transfer)
        {
            return;
        }

        if (error is not null)
        {
            // The disk may be full. The next state exchange starts over.
            Node.ThrottledLog.Write(now, LogLevel.Err, $"serf: Event store: missed events not written: {error}");
            _transfer = null;
            _giveUpAt = Instant.Never;
            Finish(now);
            return;
        }

        int unwrittenCountMax = transfer.Ranges.Count > 0 ? UnwrittenCountMax : 1;
        if (transfer.IsAsked || transfer.UnwrittenCount >= unwrittenCountMax)
        {
            return;
        }

        if (transfer.Ranges.Count > 0)
        {
            if (now >= _reportAt)
            {
                _reportAt = now + _reportInterval;
                Node.Log.Write(
                    LogLevel.Info,
                    $"serf: Catching up on user events from {transfer.Peer.Node}: "
                    + $"{writer.FetchedCount - _fetchedBefore} so far, "
                    + $"next is time {transfer.Ranges[0].From} of {eventState.Clock.Time - 1}");
            }

            AskForNext(now);
            return;
        }

        ForgetDroppedBlocks();
        foreach ((ulong block, ulong sum) in transfer.Blocks)
        {
            // If too many events wait for earlier ones, they are dropped, and the peer must be asked again.
            if (sum != writer.Sums.SumOf(block) && reorderBuffer.Count == 0
                && _settled.Count < SettledCountMax)
            {
                _settled[(block, sum)] = transfer.TakenFrom;
            }
        }

        _transfer = null;
        Finish(now);
    }

    // They would keep later blocks from being settled, which would then be fetched at each state exchange.
    private void ForgetDroppedBlocks()
    {
        foreach ((ulong block, ulong sum) in _settled.Keys)
        {
            if (block < BlockChecksums.BlockOf(writer.Floor))
            {
                _settled.Remove((block, sum));
            }
        }
    }

    // Ends a catch-up, even one that found no peer, and releases the live events that were held back.
    private void Finish(Instant now)
    {
        _tryCount = 0;
        _fullest = null;
        reorderBuffer.FetchedFrom = 0;
        if (eventState.IsContacted)
        {
            eventState.MissedFrom = null;
        }

        if (!IsBehind)
        {
            return;
        }

        _giveUpAt = Instant.Never;
        ulong count = writer.FetchedCount - _fetchedBefore;
        if (count > 0)
        {
            Node.Log.Write(LogLevel.Info, $"serf: Caught up on {count} missed user events");
        }

        eventState.IsCatchingUp = false;
        ReleaseUntil(ulong.MaxValue, now);
        List<Action<Instant>> calls = [.. _waitingCalls];
        _waitingCalls.Clear();
        calls.ForEach(call => call(now));
    }

    private void RecordLoss(ulong from, ulong to)
    {
        LostCount += to - from;
        eventState.Missed.Add(from, to);
        Node.Log.Write(
            LogLevel.Warn,
            $"serf: user events were missed: no member still has the events from time {from} "
            + $"to {to - 1}");
    }

    /// <summary>A peer lacks the first missed events, so the node looks for a member that has more.</summary>
    /// <param name="peer">Its store; null for none.</param>
    /// <param name="from">The earliest Lamport time whose events it has.</param>
    /// <returns>False if there is none, and the node has to make do with this peer.</returns>
    private bool TurnToAnother(StoreDigest? peer, ulong from, Instant now)
    {
        if (peer is not null && StoreLineages.SharedSince(writer.Lineages, peer.Lineages) is { } since
            && FirstTimeOf(peer, since) < FullestFrom)
        {
            _fullest = (peer, since);
        }

        if (AskAnother(now))
        {
            return true;
        }

        // What this peer lacks would count as lost, or come after later events of its sender.
        if (_fullest is { } fullest && FullestFrom < from)
        {
            Fetch(fullest.Peer, fullest.Since, sharesPast: true, now);
            return true;
        }

        return false;
    }

    /// <summary>
    /// Exchanges states with another member, because a peer was silent or its events do not reach back far
    /// enough.
    /// </summary>
    /// <returns>False if there is no other member, or enough were asked.</returns>
    private bool AskAnother(Instant now)
    {
        List<ClusterMember> others = members.FindOthers(
            static member => member is { Status: MemberStatus.Alive, MayKeepEvents: true, LacksStore: false });
        if (others.Exists(static member => member.AnnouncesStore))
        {
            others.RemoveAll(static member => !member.AnnouncesStore);
        }

        if (_tryCount >= TryCountMax || others.Count == 0)
        {
            return false;
        }

        Node.Swim.PushPull(others[Node.Random.Next(others.Count)].Address, join: false, now);
        _tryCount++;
        _giveUpAt = now + _contactTimeout;
        return true;
    }
}

using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Anti-entropy for the job table: fetches the blocks in which a member's table differs
/// (<c>docs/protocol/queue.md#comparing-tables</c>). That is how new members get the open jobs and the
/// completions, and how lost updates are repaired.
/// </summary>
/// <param name="unsent">Null without an event store.</param>
/// <param name="handover">Null without an event store.</param>
/// <param name="onFetched">Runs when a member's table has been fetched.</param>
/// <param name="onAsked">Runs when a member has asked for a part of this node's table, or has stored all of it.</param>
internal sealed class JobAntiEntropy(
    NodeContext node, UserEventState eventState, QueuePeers peers, PeerTransfers transfers, JobTable table,
    JobClassifier classifier, JobUpdater updater, EventWithdrawals withdrawals, UnsentEvents? unsent,
    WaitingEventHandover? handover, Action<Instant> onFetched,
    Action<QueuePeer, TableSection, IncomingCall?, Instant> onAsked)
    : NodePart(node)
{
    /// <summary>Members whose tables wait to be fetched. Any further table is much like theirs.</summary>
    private const int CandidateCountMax = 3;

    // No further hello may come, so a fetch of waiting events that fails is repeated.
    private const int CopyAttemptCountMax = 5;

    // Tables always differ while jobs come and go.
    private static readonly TimeSpan _delay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _shortDelay = TimeSpan.FromMilliseconds(20);

    // Members whose tables are still to be fetched. The first one is next.
    private readonly List<QueuePeer> _candidates = [];
    private Transfer? _transfer;

    // A new node gets the latest completions as updates. Their blocks then equal a member's, but lack the EndedDelays.
    private bool _wantsAllTombstones = table.Completions.Count == 0;

    /// <summary>Since its start, this node has had all that was in some member's table.</summary>
    public bool HasCompared { get; private set; }

    public bool IsFetching => _transfer is not null || _candidates.Count > 0;

    // Until then this node's early events may get other IDs.
    private bool IsSettled => eventState.IsContacted && (unsent is null || unsent.HiddenFrom == ulong.MaxValue);

    // The sums do not cover the names that are handled, or their withdrawn times.
    private bool NeedsAnyTable => !classifier.IsInformed || classifier.AwaitsTableSince != Instant.Never;

    public void HandleHello(JobHello hello, QueuePeer peer, Instant now)
    {
        peer.CopyAttemptsLeft = handover is not null && hello.Has(HelloTraits.HasWaiting) ? CopyAttemptCountMax : 0;
        if (peer.CopyAttemptsLeft > 0 && _transfer is null && DueAt == Instant.Never)
        {
            DueAt = now;
        }

        bool handsOver = hello.Has(HelloTraits.HandsOver);
        bool differs = hello.Sum != table.Sum && hello.Sum != 0;
        if (hello.Sum == table.Sum)
        {
            HasCompared = true;
            peer.ComparedAt = now;
        }

        if (!handsOver && !differs && !NeedsAnyTable)
        {
            return;
        }

        // A fetch that began earlier may miss the last jobs of a node that stops.
        peer.HandsOver |= handsOver;
        _candidates.Remove(peer);
        _candidates.Insert(handsOver ? 0 : _candidates.Count, peer);
        if (_candidates.Count > CandidateCountMax)
        {
            _candidates.RemoveAt(_candidates.Count - 1);
        }

        // A running fetch ends first. Only a member that stops cuts the pause after a fetch short.
        bool isPausing = DueAt != Instant.Never && !handsOver;
        if (_transfer is null && !isPausing)
        {
            DueAt = now;
        }
    }

    /// <summary>Fetches the table of the next live member that has not been compared since that time.</summary>
    /// <returns>That member; null if none is left.</returns>
    public QueuePeer? CompareNext(Instant since, Instant now)
    {
        QueuePeer? next = peers.Others.Find(peer => peer.ComparedAt < since && MayHaveJobs(peer));
        if (next is { Hello: not null } && _transfer is null && MayFetchFrom(next))
        {
            Ask(TransferFrom(next, now), now);
        }

        return next;

        // An agent that has stopped answers no more, and has handed its jobs over.
        static bool MayHaveJobs(QueuePeer peer) =>
            peer.Hello?.Has(HelloTraits.HasStore) != false && peer.StoppedAt == Instant.Never;
    }

    /// <summary>A member is gone. It is asked only if it sends another hello.</summary>
    public void Forget(ByteString member, Instant now)
    {
        _candidates.RemoveAll(peer => peer.Member.Name == member);
        handover?.Forget(member);
        if (_transfer is { Peer.Member: { Status: MemberStatus.Failed } source } && source.Name == member)
        {
            transfers.Cancel(_transfer.Fetch!);
            _transfer = null;
            DueAt = now;
        }
    }

    /// <summary>Answers a member.</summary>
    /// <param name="call">Null if the response needs a connection of its own.</param>
    public void HandleRequest(JobTableRequest request, QueuePeer peer, IncomingCall? call, Instant now)
    {
        if (!IsSettled)
        {
            return;
        }

        onAsked(peer, request.Section, call, now);
        if (request.Section == TableSection.Stored)
        {
            return;
        }

        if (request.Section == TableSection.Waiting && handover is not null)
        {
            int sizeMax = (call?.Header ?? CallHeader.Plain).PieceSize;
            handover.Read(
                peer.Member.Name, request, sizeMax,
                (piece, next, at) => Respond(new(request.Token, next, [], piece), at), now);
            return;
        }

        request.Queues.ForEach(entry => classifier.Merge(entry, now));
        using ByteBuffer records = new();
        bool isInTable = request.Section is TableSection.Tombstones or TableSection.Jobs;
        EventId? rest = isInTable ? Copy(request, call?.Header, records) : null;
        if (request.Section == TableSection.Tombstones && rest is null)
        {
            withdrawals.WriteAll(records, now);
        }

        List<QueueEntry> queues = request.Section == TableSection.Tombstones ? Entries() : [];
        Respond(new JobTableResponse(request.Token, rest, queues, records.Written.ToArray()), now);

        void Respond(JobTableResponse response, Instant at)
        {
            if (call is null)
            {
                peers.Stream(peer, response, at);
            }
            else
            {
                call.Respond(Node.Name, response);
            }
        }
    }

    public void HandleResponse(JobTableResponse piece, QueuePeer peer, Instant now)
    {
        if (_transfer is not { } transfer || transfer.Peer != peer || transfer.Token != piece.Token)
        {
            return;
        }

        transfers.Complete(transfer.Fetch!);
        piece.Queues.ForEach(entry => classifier.Merge(entry, now));
        Add(piece.Records, transfer, now);
        if (piece.Next is { } next && EventId.Compare(next, transfer.From) > 0)
        {
            Ask(transfer with { From = next }, now);
        }
        else if (transfer.Section == TableSection.Tombstones)
        {
            Ask(transfer with { Section = TableSection.Jobs, From = default }, now);
        }
        else if (transfer.Section == TableSection.Jobs && (transfer.IsHandover || transfer.CopiedHello is not null)
            && handover is not null)
        {
            handover.FindWanted(peer.Hello?.Waiting ?? default, AskForWaiting, now);
        }
        else
        {
            Finish(transfer, now);
        }

        // The member may have failed while this node read its store.
        void AskForWaiting(WaitingEventHandover.Wanted wanted, Instant at)
        {
            if (_transfer == transfer)
            {
                Ask(transfer with { Section = TableSection.Waiting, From = default, Wanted = wanted }, at);
            }
        }
    }

    public override void Advance(Instant now)
    {
        bool hasCopyFailed = _transfer is { CopiedHello: not null };
        _transfer = null;
        DueAt = Instant.Never;

        // A member that has ceased to share work has no hello any more, and would not answer.
        _candidates.RemoveAll(static peer => peer.Hello is null);
        if (_candidates.Count > 0 && !MayFetchFrom(_candidates[0]))
        {
            DueAt = now + _shortDelay;
            return;
        }

        // Busy tables always differ, so the copies come first. But a member that stops cannot wait, and one that does
        // not answer must not hold up the others.
        if (hasCopyFailed || _candidates.Exists(static peer => peer.HandsOver))
        {
            DueAt = now + _delay;
        }
        else
        {
            FetchCopies(now);
        }

        while (_transfer is null && _candidates is [{ Hello: { } hello } peer, ..])
        {
            _candidates.RemoveAt(0);
            HasCompared |= hello.Sum == table.Sum;
            if (peer.HandsOver || hello.Sum != table.Sum || NeedsAnyTable)
            {
                Ask(TransferFrom(peer, now), now);
                peer.HandsOver = false;
            }
        }
    }

    public override void Verify()
    {
        Invariant.Holds(_candidates.Count <= CandidateCountMax);
        if (_candidates.Count > 0)
        {
            Invariant.Holds(_transfer is not null || DueAt != Instant.Never, "a table that differs will be fetched");
        }
    }

    private Transfer TransferFrom(QueuePeer peer, Instant now) => new(
        peer, TableSection.Tombstones, new(table.Completions.Floor * BlockChecksums.BlockSize, 0), peer.HandsOver, now);

    // The table comes first, because it says which events no longer wait.
    private void FetchCopies(Instant now)
    {
        List<QueuePeer> holders = peers.Others.FindAll(static peer => peer is { CopyAttemptsLeft: > 0, Hello: { } });
        if (handover is null || holders.Count == 0)
        {
            return;
        }

        if (!MayFetchFrom(holders[0]))
        {
            DueAt = now + _shortDelay;
            return;
        }

        if (handover.ChooseSource(holders, now) is not { } source)
        {
            holders.ForEach(static peer => peer.CopyAttemptsLeft = 0);
            return;
        }

        source.CopyAttemptsLeft--;
        Ask(TransferFrom(source, now) with { CopiedHello = source.Hello }, now);
    }

    private bool MayFetchFrom(QueuePeer peer)
    {
        if (!IsSettled)
        {
            return false;
        }

        // The events that a catch-up brings would be fetched twice. A member that stops cannot wait for that.
        return !eventState.IsCatchingUp || peer.HandsOver;
    }

    private List<QueueEntry> Entries() => table.Queues
        .FindAll(static queue => queue.Epoch > 0 || queue.HandledUntil > 0)
        .ConvertAll(static queue => queue.Entry);

    private BlockChecksums SumsOf(TableSection section) =>
        section == TableSection.Tombstones ? table.Completions.Sums : table.JobSums;

    private void Ask(Transfer transfer, Instant now)
    {
        PieceFetch fetch = new(transfer.Peer.Member, "jobs", at => DueAt = at)
        {
            Known = transfer.Section != TableSection.Jobs || transfer.From == default
                ? []
                : JobsFrom(transfer.From, BlockChecksums.BlockOf(transfer.From.Time)).ConvertAll(HashOf),
        };
        transfer = transfer with { Token = Node.Random.NextUInt64(), Fetch = fetch };
        _transfer = transfer;
        DueAt = Instant.Never;
        BlockChecksums own = SumsOf(transfer.Section);
        List<(ulong Block, ulong Sum)> sums = [];
        for (int index = own.IndexFrom(BlockChecksums.BlockOf(transfer.From.Time));
            index < own.Count && sums.Count < CompletionIndex.BlockCountMax; index++)
        {
            sums.Add(own.At(index));
        }

        if (transfer.Section == TableSection.Tombstones && _wantsAllTombstones)
        {
            sums.Clear();
        }

        List<QueueEntry> queues = transfer.Section == TableSection.Tombstones ? Entries() : [];
        JobTableRequest request = new(transfer.Token, transfer.Section, transfer.From, queues, sums)
        {
            Until = transfer.Wanted?.Until ?? 0,
        };
        transfers.Begin(fetch, request, now);
    }

    private void Finish(Transfer transfer, Instant now)
    {
        _transfer = null;
        DueAt = now + (_candidates.Exists(static peer => peer.HandsOver) ? default : _delay);
        if (transfer.CopiedHello is { } copied)
        {
            handover!.RecordFetched(now);

            // A hello that has come meanwhile may tell of more.
            if (transfer.Peer.Hello?.Waiting == copied.Waiting)
            {
                transfer.Peer.CopyAttemptsLeft = 0;
            }
        }

        HasCompared = true;
        transfer.Peer.ComparedAt = Instant.Max(transfer.Peer.ComparedAt, transfer.BegunAt);
        _wantsAllTombstones = false;
        onFetched(now);
        if (transfer.IsHandover)
        {
            table.Journal?.Sync(at =>
            {
                if (table.Journal.Error is null && table.JobSize < 2 * table.Room)
                {
                    peers.Stream(transfer.Peer, new JobTableRequest(0, TableSection.Stored, default, [], []), at);
                }
            });
        }
    }

    /// <returns>The first ID that has not fitted; null if all have.</returns>
    private EventId? Copy(JobTableRequest request, CallHeader? header, ByteBuffer records)
    {
        int sizeMax = (header ?? CallHeader.Plain).PieceSize;
        HashSet<ulong> knownJobs = [.. header?.Known ?? []];
        HashSet<(ulong Block, ulong Sum)> known = [.. request.Sums];
        BlockChecksums own = SumsOf(request.Section);
        for (int index = own.IndexFrom(BlockChecksums.BlockOf(request.From.Time)); index < own.Count; index++)
        {
            ulong block = own.At(index).Block;
            if (known.Contains(own.At(index)))
            {
                continue;
            }

            if (request.Section == TableSection.Tombstones)
            {
                if (records.Length >= sizeMax)
                {
                    return new EventId(block * BlockChecksums.BlockSize, 0);
                }

                table.Completions.TombstonesOf(block).ForEach(part => part.Write(records));
                table.EndedDelays.Write(block, records);
                continue;
            }

            // A requester that has jobs of this block lists them when it asks for the block itself.
            EventId first = new(Math.Max(block * BlockChecksums.BlockSize, 1), 0);
            if (header is not null && EventId.Compare(first, request.From) > 0
                && request.Sums.Exists(sum => sum.Block == block && sum.Sum != 0))
            {
                return first;
            }

            List<Job> jobs = JobsFrom(request.From, block);
            foreach (Job job in jobs.FindAll(job => !knownJobs.Contains(HashOf(job))))
            {
                if (records.Length >= sizeMax)
                {
                    return job.Id;
                }

                JobRecord.Of(job).Write(records, isForPeer: true);
            }
        }

        return null;
    }

    private static ulong HashOf(Job job) => job.Id.Mixed ^ job.State.Mixed;

    private List<Job> JobsFrom(EventId from, ulong block) => table
        .JobsOf(block, static queue => queue.IsDeclared)
        .FindAll(job => EventId.Compare(job.Id, from) >= 0);

    private void Add(ReadOnlySpan<byte> records, Transfer transfer, Instant now)
    {
        UserEvent? before = null;
        List<JobRecord> copies = [];
        List<JobUpdate> ended = [];
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            if (record.Kind == (byte)JobRecordKind.Tombstones)
            {
                Tombstones tombstones = Tombstones.Read(record.Body);
                if (tombstones.Block >= table.Completions.Floor
                    && Node.IsPlausible(tombstones.Block * BlockChecksums.BlockSize, eventState.Clock.Time, now))
                {
                    updater.Apply(tombstones, now);
                }
            }
            else if (record.Kind == (byte)JobRecordKind.Job && JobRecord.Read(record.Body, before) is { } job
                && Node.IsPlausible(job.Event.LamportTime, eventState.Clock.Time, now))
            {
                before = job.Event;
                classifier.Accept(job, now);
                if (job.Event.IsDelayed && table.Completions.Find(job.Event.Id) is { } completion)
                {
                    ended.Add(new JobUpdate(completion.Id, completion, null));
                }
            }
            else if (record.Kind == (byte)JobRecordKind.EndedDelays)
            {
                table.AddEndedDelays(record);
            }
            else if (record.Kind == (byte)JobRecordKind.Withdrawn)
            {
                withdrawals.Merge(record, now);
            }
            else if (record.Kind == (byte)JobRecordKind.WaitingCopy && JobRecord.Read(record.Body, before) is { } copy
                && Node.IsPlausible(copy.Event.LamportTime, eventState.Clock.Time, now))
            {
                before = copy.Event;
                copies.Add(copy);
            }
        }

        TellOfEnded(ended, transfer.Peer, now);
        if (transfer.Wanted is { } wanted)
        {
            handover!.Add(copies, wanted, transfer.IsHandover, now);
        }
    }

    // A delayed job may end long after its block was forgotten. The member then does not fetch its tombstone.
    private void TellOfEnded(List<JobUpdate> ended, QueuePeer peer, Instant now)
    {
        // As many as fit into one packet.
        const int CountMax = 32;
        for (int start = 0; start < ended.Count; start += CountMax)
        {
            int count = Math.Min(CountMax, ended.Count - start);
            peers.Send(peer, new JobUpdates(Token: 0, ended.GetRange(start, count)), now);
        }
    }

    private sealed record Transfer(QueuePeer Peer, TableSection Section, EventId From, bool IsHandover, Instant BegunAt)
    {
        /// <summary>The hello whose waiting events are the reason for this transfer; null if it has another.</summary>
        public JobHello? CopiedHello { get; init; }

        /// <summary>Null before the section of the waiting events.</summary>
        public WaitingEventHandover.Wanted? Wanted { get; init; }

        public ulong Token { get; init; }

        public PieceFetch? Fetch { get; init; }
    }
}

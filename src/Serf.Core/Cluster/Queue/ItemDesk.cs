using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cluster;

/// <summary>Sizes of the tables of the work queue. All are empty when no job is open.</summary>
internal readonly record struct ItemTables(int Open, int Held, int Rounds, int Leases);

/// <summary>
/// The work queue of a node (<c>docs/protocol/queue.md</c>). It makes the parts of this directory, and passes
/// them the calls of handlers and the messages of members.
/// </summary>
internal sealed class ItemDesk : NodePart, IItemDesk
{
    // A node that cannot fetch any member's table declares its queues after this time.
    private static readonly TimeSpan _informTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _informInterval = TimeSpan.FromMilliseconds(100);

    private readonly EventHistory _history;
    private readonly QueuePeers _peers;
    private readonly JobTable _table;
    private readonly MarkSender _marks;
    private readonly JobUpdater _updater;
    private readonly WorkerRoster _roster;
    private readonly JobIntake _intake;
    private readonly JobScanner? _scanner;
    private readonly JobSync _sync;
    private readonly QueueQuorum _quorum;
    private readonly JobLeases _leases;
    private readonly ItemSeeker _seeker;
    private readonly ItemAnswers _answers;
    private readonly QueueShutdown _shutdown;
    private readonly NodePart[] _parts;

    // The end of the event store at the start, and whether an earlier release has used the store last.
    private readonly ulong _storeEnd;
    private readonly bool _isUpgraded;
    private readonly bool _hadQueues;
    private bool _isUsed;

    /// <param name="store">Null for none. Read here for the last time, before it is handed over.</param>
    /// <exception cref="SerfException">A later release has written the journal.</exception>
    public ItemDesk(
        NodeContext node, EventHistory history, IMemberView members, PeerCalls calls, EventStore? store,
        StoredDelivery? stored)
        : base(node)
    {
        _history = history;
        _peers = new QueuePeers(node, members, calls) { Loopback = Hear };
        _table = new JobTable(Math.Min((store?.SizeMax ?? StoreOptions.SizeDefault) / 2, Limits.JobRoomMax));
        Giver = new ItemGiver(node, _peers);
        _marks = new MarkSender(node, _peers);
        _updater = new JobUpdater(node, history, _table, Giver, _marks, stored?.Writer);
        _roster = new WorkerRoster(node, members, _peers, _table);
        _intake = new JobIntake(node, history, _table, _roster, _updater);
        if (store is not null && stored is not null)
        {
            JobJournalReader reader = new(store, _table, node.Log);
            long? size = reader.Read();
            _table.Journal = new JobJournal(node, stored.Writer, _table, reader.Progress) { FileSize = size };
            (_storeEnd, _isUpgraded, _hadQueues) =
                (store.End, reader.IsMissing && store.HasPast, _table.HasQueues);
            _roster.Traits = HelloTraits.HasStore;
            _scanner = new JobScanner(node, stored.Writer, _table, _intake, _updater)
            {
                Found = now => _roster.NoteChange(now, isForced: true),
            };
        }

        _sync = new JobSync(node, history, _peers, _table, _intake, _updater, stored?.Unsent);
        _quorum = new QueueQuorum(node, history, _peers, _table);
        _leases = new JobLeases(node, _peers, _table, _updater, _roster, _intake);
        _seeker = new ItemSeeker(node, history, _peers, _table, _leases, _roster, _quorum);
        Equal = new EqualItems(node, _peers, _table.Completions, Giver, _updater.Publish);
        _answers = new ItemAnswers(_peers, _table, Giver, Equal, _seeker);
        _shutdown = new QueueShutdown(node, _peers, _table, _leases, _marks, Equal, _roster);
        Control = new JobControl(
            node, _peers, _table, _intake, _updater, _leases, _roster, _quorum, _seeker, _marks, _scanner);
        (_updater.Changed, _updater.Ended) = (NoteState, NoteEnd);
        (_intake.Added, _intake.EpochChanged) = (_seeker.NoteJob, NoteEpoch);
        (_sync.Fetched, _sync.Asked) = (Inform, _shutdown.NoteAsked);
        JobExpiry expiry = new(node, _peers, _table, _updater, Giver, _quorum);
        _parts = [Giver, _seeker, _leases, _marks, Equal, _roster, _sync, _shutdown, expiry, Control];
        _parts = _table.Journal is null ? _parts : [.. _parts, _table.Journal];
    }

    public ItemGiver Giver { get; }

    public EqualItems Equal { get; }

    public JobControl Control { get; }

    /// <summary>The host has <c>one:</c> handlers.</summary>
    public bool HasHandlers => _table.Queues.Exists(static queue => queue.HasOwnHandler);

    /// <inheritdoc cref="JobIntake.LostCount"/>
    public ulong LostCount => _intake.LostCount;

    /// <summary>How much unfinished work the parts remember.</summary>
    public ItemTables Tables
    {
        get
        {
            int openCount = 0;
            _table.Queues.ForEach(queue => openCount += queue.IsDeclared ? queue.Open.Count : 0);
            return new(openCount, _leases.Held.Count, _seeker.RoundCount, Giver.LeaseCount);
        }
    }

    // The node asks for this after each packet, and most clusters have no event store.
    public override Instant Deadline
    {
        get
        {
            Instant next = DueAt;
            for (int index = 0; _isUsed && index < _parts.Length; index++)
            {
                next = Instant.Min(next, _parts[index].Deadline);
            }

            return next;
        }
    }

    /// <inheritdoc cref="SerfNode.ConfigureJobs"/>
    public void Configure(List<EventFilter> filters, int processCountMax, Instant now)
    {
        _seeker.ProcessCountMax = processCountMax;
        _roster.Configure(filters, now);
        _intake.Configure(
            filters.FindAll(static one => one.IsForItems).ConvertAll(static one => one.Name), now);
        _roster.NoteChange(now);
        _seeker.Wake(now);
    }

    public void Start(Instant now)
    {
        _quorum.Start(Node.Options.ExpectsPeers || _history.HasPast, now);
        if (_scanner is null)
        {
            return;
        }

        NoteStore(now);
        _scanner.Start(_storeEnd);
        foreach (JobQueue queue in _table.Queues)
        {
            new List<Job>(queue.Running).ForEach(job => NoteState(job, now));
        }

        // Under the earlier release, all events for the node's `one:` handlers were jobs.
        if (_isUpgraded || !_quorum.AwaitsCluster(now))
        {
            Inform(now);
        }

        DueAt = _intake.IsInformed ? DueAt : now;
    }

    /// <summary>This node or a member has an event store.</summary>
    public void NoteStore(Instant now)
    {
        _isUsed = true;
        _roster.Activate(now);
    }

    /// <summary>A member has joined, gone or changed its metadata.</summary>
    public void NoteMember(ByteString name, bool isGone, Instant now)
    {
        _peers.NoteChange(name, now);
        if (_isUsed && !isGone && _peers.FindUnfailed(name.Span) is { IsAlive: true } peer)
        {
            MarkSender.NoteReturn(peer);
        }

        if (isGone)
        {
            _sync.Forget(name);
        }

        _marks.Schedule(now);
        _roster.NoteMember(name, now);
        if (_table.HasQueues || _leases.Takers.Count > 0)
        {
            NoteWorkers(null, now);
            _seeker.NoteMembers(isGone, now);
        }
    }

    /// <summary>The node has accepted an event. Handlers have not received it yet.</summary>
    public void Accept(UserEvent happened, Instant now)
    {
        if (Node.Options.Release.SharesWork)
        {
            _intake.Accept(happened, now);
            _scanner?.NoteLive(happened.Position);
        }
    }

    /// <inheritdoc cref="JobIntake.RefusalOf"/>
    public EventRefusal? RefusalOf(ReadOnlySpan<byte> wireName) => _intake.RefusalOf(wireName);

    /// <summary>Other nodes receive an early event of this node under another Lamport time.</summary>
    public void Retime(EventId stored, EventId sent, Instant now)
    {
        ItemMark? mark = _table.Completions.Find(stored);
        _updater.WriteNote(new ItemMark(stored, ItemOutcome.Retimed, 0, (long)sent.Time), isAgain: false);
        _scanner?.NoteRetimed(stored, sent.Time);
        _table.Retime(stored, sent.Time);
        if (mark is { Node: not 0 } known)
        {
            _updater.Publish(known with { Id = sent }, now);
        }
    }

    public void Want(IItemHandler handler, List<ByteString> names, int count, Instant now)
    {
        ItemTaker taker = _leases.TakerOf(handler);
        taker.Names.RemoveAll(name => !names.Contains(name));
        taker.Names.AddRange(names.FindAll(name => !taker.Names.Contains(name)));
        taker.WantedCount = Math.Min(count, Limits.ItemsPerMessageMax);
        _seeker.Wake(now);
    }

    public void Finish(JobLease lease, RunOutcome outcome, bool isOver, Instant now)
    {
        _leases.Finish(lease.Job, outcome, isOver, now);
        _seeker.Wake(now);
    }

    public void Release(JobLease lease, Instant now)
    {
        _leases.Release(lease.Job, now);
        _seeker.Wake(now);
    }

    public void Remove(IItemHandler handler, Instant now)
    {
        _seeker.Abandon(_leases.TakerOf(handler), now);
        _leases.Takers.Remove(_leases.TakerOf(handler));
    }

    public void Inherit(List<ByteString> names, ulong first, Predicate<ulong> isOpen, Instant now)
    {
        if (first < _table.Journal?.Progress.InheritedEnd)
        {
            _scanner!.Inherit(names, first, isOpen);
        }
    }

    public void NoteResumed(List<EventFilter> filters, ulong first, Instant now) =>
        _intake.NoteResumed(filters, first, now);

    /// <summary>The event is a job that has neither ended nor failed.</summary>
    public bool IsOpen(EventId id) =>
        _table.Find(id) is { Queue.IsDeclared: true, State.Phase: not JobPhase.Failed };

    /// <summary>
    /// A member has reported its runs. A release before 1.14 sends no mark when a requested retry succeeds.
    /// </summary>
    public void NoteReport(EventId id, ClusterMember member, EventReport report, Instant now)
    {
        if (report.IsSuccess && member.Queue is { ReplicatesJobs: false } peer
            && _table.Find(id)?.State.FailedOn is [uint last, ..] && last == peer.Hash)
        {
            _updater.Publish(new ItemMark(id, ItemOutcome.Ok, last, Node.WallTime), now);
        }
    }

    /// <inheritdoc cref="SerfNode.FinishItems"/>
    public void BeginEnd(TimeSpan limit, Action<Instant> ended, Instant now)
    {
        _seeker.Close(now);
        _shutdown.Begin(limit, ended, now);
    }

    /// <summary>The node has shut down.</summary>
    public void Close() => _table.Journal?.Sync();

    /// <returns>False if the message cannot be decoded.</returns>
    public bool Hear(SerfMessageType type, ReadOnlySpan<byte> body, Instant now)
    {
        ItemMessage? message = ItemMessage.Read(type, body, out ReadOnlySpan<byte> name);
        if (message is not null && !Node.Name.Equals(name) && _peers.FindUnfailed(name) is { } from)
        {
            NoteStore(now);
            Hear(message, from, now);
        }

        return message is not null;
    }

    public override void Advance(Instant now)
    {
        foreach (NodePart part in _parts)
        {
            if (part.Deadline <= now)
            {
                part.Advance(now);
            }
        }

        if (DueAt <= now)
        {
            bool hasSource = _peers.Others.Exists(static peer => peer.ReplicatesJobs);
            DueAt = now + _informInterval;
            if (!_quorum.AwaitsCluster(now) && (!hasSource || _peers.MetAt + _informTimeout <= now))
            {
                Inform(now);
            }
        }
    }

    private void Inform(Instant now)
    {
        if (!_intake.IsInformed && HasHandlers
            && _peers.Others.Find(static one => !one.ReplicatesJobs)?.Member is { } earlier)
        {
            Node.Log.Write(
                LogLevel.Warn,
                $"serf: Work queue: {earlier.Name} runs release {earlier.Release}, which does not hand over "
                + "its waiting jobs. Upgrade it in place, or let them finish, before you remove it");
        }

        DueAt = Instant.Never;
        _intake.Inform(now);
    }

    private void Hear(ItemMessage message, QueuePeer from, Instant now)
    {
        switch (message)
        {
            case StreamedMessage streamed:
                from.NoteStreamed(now);
                Hear(streamed.Inner, from, now);
                break;
            // A node that is not asked in claims must not take a job.
            case ItemQuestion question when from.IsAlive:
                from.StoppedAt = Instant.Never;
                _answers.Answer(question, from, now);
                break;
            case ItemAnswer answer:
                from.NoteAnswer(answer.Token, now);
                Take(answer, from, now);
                break;
            case ItemCall call:
                _seeker.Take(call, from, now);
                break;
            case DoneMarks done:
                _scanner?.NoteEarlierMarks(from.ReplicatesJobs ? [] : done.Marks);
                done.Marks.ForEach(mark => _updater.Apply(mark, now));
                _peers.Send(from, new DoneReceipt(done.Token), now);
                break;
            case JobUpdates news:
                news.Updates.ForEach(update => _updater.Apply(update, now));
                if (news.Token != 0)
                {
                    _peers.Send(from, new DoneReceipt(news.Token), now);
                }

                break;
            case DoneReceipt receipt:
                _marks.Take(receipt, from, now);
                break;
            case JobHello hello when from.ReplicatesJobs:
                Take(hello, from, now);
                break;
            case JobRequest request when from.ReplicatesJobs:
                _sync.Take(request, from, now);
                break;
            case JobPiece piece:
                _sync.Take(piece, from, now);
                break;
        }
    }

    private void Take(JobHello hello, QueuePeer from, Instant now)
    {
        JobHello? last = from.Hello;
        hello.Queues.ForEach(worker => _intake.Merge(worker.Queue, now));
        hello.Changed.ForEach(queue => _intake.Merge(queue, now));
        if (!_roster.Take(hello, from, now))
        {
            return;
        }

        if (last?.Stamp != hello.Stamp)
        {
            _intake.NoteHandlers(hello, last is null ? from.MetAt : now);
            NoteWorkers(hello, now);
            _seeker.NoteHello(from, now);
            _intake.DeleteConverted(now);
        }

        _sync.Take(hello, from, now);
    }

    private void Take(ItemAnswer answer, QueuePeer from, Instant now)
    {
        if (_seeker.RoundOf(answer, from, now) is not { Question.Ids: { } ids } round)
        {
            return;
        }

        answer.States.ForEach(one => _updater.Merge(round.Items[one.Index], one.State, now));
        for (int index = 0; index < ids.Count; index++)
        {
            if (answer.Items[index] is not (ItemState.Done, ItemMark mark))
            {
                continue;
            }

            _updater.Apply(mark with { Id = ids[index] }, now);

            // An earlier release does not know that a failed job has been retried.
            if (!mark.IsFinal)
            {
                answer.Items[index] = (ItemState.Free, default);
            }
        }

        _seeker.Take(answer, from, now);
    }

    private void NoteWorkers(JobHello? hello, Instant now)
    {
        _quorum.NoteChange(hello, now);
        if (_quorum.HasAllWorkers && (_hadQueues || _intake.HasFounded || _quorum.HasCurrentPeer)
            && (_roster.Traits & HelloTraits.Current) == 0)
        {
            _roster.Traits |= HelloTraits.Current;
            _roster.NoteChange(now);
        }
    }

    private void NoteEpoch(JobQueue queue, Instant now)
    {
        _scanner?.Adopt(queue);
        NoteWorkers(null, now);
        _roster.NoteChange(now);
        _seeker.Wake(now);
    }

    private void NoteState(Job job, Instant now)
    {
        if (job is { Holder: null, State.Phase: JobPhase.Running } && job.State.Node == _peers.Self.Hash)
        {
            _leases.NoteCrash(job, now);
        }
        else if (job.Holder is null)
        {
            _seeker.NoteState(job, now);
        }
    }

    private static void NoteEnd(Job job, Instant now)
    {
        job.Round = null;
        job.Holder?.Handler.Recall();
    }
}

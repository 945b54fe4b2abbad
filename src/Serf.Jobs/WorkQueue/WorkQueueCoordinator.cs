using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Delivery;
using Serf.Cluster.Events;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Jobs.WorkQueue;

/// <summary>Sizes of the tables of the work queue. All are empty when no job is open.</summary>
internal readonly record struct WorkQueueSizes(int Open, int Held, int Rounds, int Leases);

/// <summary>
/// The work queue of a node (<c>docs/protocol/queue.md</c>). It makes the parts of this directory, and passes
/// them the calls of handlers and the messages of members.
/// </summary>
internal sealed class WorkQueueCoordinator : NodePart, IWorkQueue, IQueueDirectory
{
    // A node that cannot fetch any member's table goes on without one after this time.
    private static readonly TimeSpan _informTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _informInterval = TimeSpan.FromMilliseconds(100);

    // Enough for the tables of three members. Those of a busy cluster never cease to differ.
    private static readonly TimeSpan _comparisonTime = TimeSpan.FromSeconds(2.5);

    private readonly UserEventState _eventState;
    private readonly AbsentMembers _absent;
    private readonly QueuePeers _peers;
    private readonly JobTable _table;
    private readonly JobUpdateReplicator _replicator;
    private readonly JobUpdateRelay _relay;
    private readonly JobUpdater _updater;
    private readonly WorkerRegistry _registry;
    private readonly JobClassifier _classifier;
    private readonly JobMarker _marker;
    private readonly JobScanner? _scanner;
    private readonly UnhandledEvents? _unhandled;
    private readonly EventWithdrawals _withdrawals;
    private readonly JobAntiEntropy _antiEntropy;
    private readonly MinorityGuard _guard;

    // Jobs that the last agent has sent under a new ID, without writing that ID to the journal. Until the start.
    private readonly List<(EventId Stored, EventId Sent)> _staleIds = [];
    private readonly JobAttempts _attempts;
    private readonly BackoffPolicy _backoffPolicy;
    private readonly LeaseRequester _requester;
    private readonly LeaseResponder _responses;
    private readonly QueueShutdown _shutdown;
    private readonly JobDelays _delays;
    private readonly ArrivalWaits _arrivals;
    private readonly NodePart[] _parts;

    // The end of the event store at the start, and whether an earlier release has used the store last.
    private readonly ulong _storeEnd;
    private readonly bool _isUpgraded;
    private readonly int _loadedJobCount;
    private readonly bool _hadQueues;
    private readonly bool _wasDamaged;
    private readonly List<JobQueue> _earlierQueues = [];
    private bool _isUsed;

    /// <param name="store">Null for none. Read here for the last time, before it is handed over.</param>
    /// <exception cref="SerfException">A later release has written the journal.</exception>
    public WorkQueueCoordinator(
        NodeContext node, UserEventState eventState, IMemberView members, PeerClient peers,
        EventStore? store, StoredDelivery? stored, CutOffDetector cutOff, AbsentMembers absent)
        : base(node)
    {
        _eventState = eventState;
        _absent = absent;
        _peers = new QueuePeers(node, members, new MemberSender(node, peers, HandleOwnMessage));
        _table = new JobTable(Math.Min((store?.SizeMax ?? StoreOptions.SizeDefault) / 2, Limits.JobRoomMax));
        Grantor = new LeaseGrantor(node, _peers);
        _replicator = new JobUpdateReplicator(node, _peers);
        _relay = new JobUpdateRelay(node, _peers);
        _updater = new JobUpdater(node, eventState, _table, Grantor, _replicator, stored?.Writer, OnJobState, OnEnded);
        _registry = new WorkerRegistry(node, eventState, members, _peers, _table);
        _unhandled = stored is null ? null : new UnhandledEvents(node, _table, stored.Writer, store!.Options.AgeMax);
        _withdrawals = new EventWithdrawals(node, eventState, _table, _registry, stored?.Unsent, _unhandled);
        _classifier = new JobClassifier(
            node, eventState, _table, _registry, _updater, _unhandled, _withdrawals, OnJobAdded, OnEpochChanged);
        if (store is not null && stored is not null)
        {
            JobJournalReader reader = new(store, _table, _unhandled, node.Log);
            long? size = reader.Read();
            _table.Journal = new JobJournal(node, stored.Writer, _table, reader.Progress) { FileSize = size };
            _storeEnd = store.End;
            _loadedJobCount = reader.CountJobs();
            _isUpgraded = reader.IsMissing && store.HasPast;
            _hadQueues = _table.HasQueues;
            _earlierQueues.AddRange(_table.Queues);
            _wasDamaged = reader.IsDamaged;
            _registry.Traits = HelloTraits.HasStore;
            _table.Queues.ForEach(queue => FindStaleIds(queue, store));
            _scanner = new JobScanner(
                node, stored.Writer, _table, _classifier, _updater, _unhandled!, _withdrawals,
                now => _registry.OnChanged(now, isForced: true));
            _unhandled!.OnStale = _scanner.Recount;
            Handover = new WaitingEventHandover(
                node, eventState, _table, stored.Writer, _registry, _classifier, _unhandled, _scanner);
        }
        else if (node.Effects.Identity is not null)
        {
            _registry.Traits = HelloTraits.HasOnlyVotes;
        }

        node.Effects.Gate?.KeepSignaturesOf(_table.SignedEvents);
        node.Effects.Gate?.LacksQueue = _classifier.LacksQueue;
        SignatureRecovery.Run(node, _table, stored?.Writer, _storeEnd);
        _table.OnForgotten = _classifier.ReportForgotten;
        _marker = new JobMarker(node, eventState, _table, _registry, _classifier);
        _guard = new MinorityGuard(node, eventState, _peers, _table, stored?.Unsent);
        _attempts = new JobAttempts(node, _peers, _table, _updater);
        _backoffPolicy = new BackoffPolicy(node, _registry, _attempts);
        _requester = new LeaseRequester(
            node, eventState, _peers, _table, _attempts, _registry, _guard, cutOff, _backoffPolicy, Grantor, stored);
        Collisions = new JobCollisionResolver(node, _peers, _table.Completions, Grantor, _updater.Publish);
        _responses = new LeaseResponder(_peers, _table, Grantor, Collisions, _requester, _attempts.Unsigned);
        _shutdown = new QueueShutdown(node, _peers, _table, _attempts, _replicator, Collisions, _registry, _unhandled);
        _antiEntropy = new JobAntiEntropy(
            node, eventState, _peers, peers.Transfers, _table, _classifier, _updater, _withdrawals, stored?.Unsent,
            Handover, OnTableKnown, _shutdown.RecordAsked);
        _arrivals = new ArrivalWaits(node, _table, _peers, _antiEntropy, stored?.Writer, MayLackJobs);
        Administration = new QueueAdministration(
            node, eventState, _peers, _table, _classifier, _updater, _attempts, _registry, _guard, _requester,
            _replicator, _withdrawals, _scanner, _unhandled, new JobObstacles(node, _table, _registry),
            _arrivals, new CutOffMembers(node, members, _peers, absent));
        Conditions = new QueueConditions(node, _peers, _table, _registry, Administration);
        Leaving = new LeavingJobs(node, _peers, _table, _attempts, _updater, _guard);
        _delays = new JobDelays(node, _table, _guard.AwaitsCluster, _requester.OnJobDue);
        _parts = NewParts();
    }

    public LeaseGrantor Grantor { get; }

    /// <summary>Null without an event store.</summary>
    public WaitingEventHandover? Handover { get; }

    public JobCollisionResolver Collisions { get; }

    public QueueAdministration Administration { get; }

    public QueueConditions Conditions { get; }

    public LeavingJobs Leaving { get; }

    /// <summary>Runs when a job has a new state, or has left the table.</summary>
    public Action<EventId, Instant>? OnJobChanged { get; set; }

    public bool HasFinishedJobs => Administration.HasFinishedJobs;

    public JobFiles JobFiles => _table.JobFiles;

    public JobTracker Tracker => field ??= new(_table, _peers, _registry);

    /// <summary>The host has <c>one:</c> handlers.</summary>
    public bool HasOwnWorkers => _table.Queues.Exists(static queue => queue.HasOwnHandler);

    /// <inheritdoc cref="QueueShutdown.IsUnconfirmed"/>
    public bool IsTableUnconfirmed => _shutdown.IsUnconfirmed;

    /// <summary>The delayed, open and failed jobs of all queues.</summary>
    public int JobCount => _table.Queues.Where(static queue => queue.IsDeclared).Sum(static queue => queue.Count);

    /// <inheritdoc cref="JobClassifier.LostCount"/>
    public ulong LostCount => _classifier.LostCount;

    /// <summary>How much unfinished work the parts remember.</summary>
    public WorkQueueSizes Tables
    {
        get
        {
            int openCount = _table.Queues.Where(static queue => queue.IsDeclared)
                .Sum(static queue => queue.Open.Count + queue.Delayed.Count);
            return new(openCount, _attempts.Held.Count, _requester.RoundCount, Grantor.LeaseCount);
        }
    }

    // The node asks for this after each packet, and most clusters have no event store.
    public override Instant Deadline
    {
        get
        {
            Instant next = Instant.Min(DueAt, AdoptionDeadline);
            for (int index = 0; _isUsed && index < _parts.Length; index++)
            {
                next = Instant.Min(next, _parts[index].Deadline);
            }

            return next;
        }
    }

    // The wait for a table begins at once, and goes on in DueAt.
    private Instant AdoptionDeadline => DueAt == Instant.Never && _classifier.AwaitsTableSince != Instant.Never
        ? _classifier.AwaitsTableSince
        : Instant.Never;

    /// <param name="writer">Null without an event store.</param>
    public KeyedSender NewKeyedSender(UserEventProcessor events, StoreWriter? writer, RunSurvey survey) =>
        new(Node, _eventState, _table, _registry, _marker, events, writer, MayLackJobs, survey)
        {
            MissesMembers = _absent.ExpectsAny,
        };

    public DelayedSender NewDelayedSender(UserEventProcessor events, KeyedSender keyed) =>
        new(Node, _table, _peers, _registry, _marker, events, keyed, AwaitsEarlierJobs)
        {
            AwaitsCluster = AwaitsMembers,
        };

    public JobDeposits NewDeposits(
        IMemberView members, PeerClient peers, StoreWriter? writer, Predicate<Instant> reachesStore) =>
        new(Node, _table, _registry, members, peers, writer) { ReachesStore = reachesStore };

    public LargeJobSender NewLargeJobSender(
        FileExchange files, PeerClient peers, Predicate<UserEvent> hasOtherHolder, CopySurvey survey,
        OrderSender send) =>
        new(Node, _table, _registry, _marker, files.Store, send)
        {
            FirstCopies = new(Node, peers, _table, files.Server, hasOtherHolder, survey),
        };

    /// <summary>Tells the node the host's handlers, which decide what is a job. Also before the start.</summary>
    /// <param name="processCountMax">How many handlers may run at the same time, not counting workers.</param>
    public void Configure(IReadOnlyList<HandlerRule> handlers, int processCountMax, Instant now) =>
        Announce([.. handlers.Select(static rule => rule.Filter)], processCountMax, now);

    /// <summary>As <see cref="Configure"/>, for a host that has only the filters of its handlers.</summary>
    public void Announce(List<EventFilter> filters, int processCountMax, Instant now)
    {
        _requester.ProcessCountMax = processCountMax;
        _registry.Configure(filters, now);
        List<ByteString> names = filters.FindAll(static one => one.IsForJobs).ConvertAll(static one => one.Name);
        Conditions.OnOwnQueues(names, now);
        _classifier.Configure(names, now);
        _registry.OnChanged(now);
        _requester.Wake(now);
    }

    /// <inheritdoc cref="WorkerRegistry.SetShared"/>
    public void SetShared(List<ByteString> queues, Instant now) => _registry.SetShared(queues, now);

    /// <inheritdoc cref="WorkerRegistry.SetSilent"/>
    public void SetSilent(List<ByteString> queues, Instant now) => _registry.SetSilent(queues, now);

    /// <inheritdoc cref="WorkerRegistry.SetTimeouts"/>
    public void SetTimeouts(IReadOnlyList<HandlerRule> handlers, TimeSpan usual, Instant now) =>
        _registry.SetTimeouts(handlers, usual, now);

    /// <param name="wasAlone">The last run has left no member behind that could have run this node's jobs.</param>
    public void Start(bool wasAlone, Instant now)
    {
        bool hadPeers = _eventState.HasPast && !wasAlone;
        _guard.Start(Node.Options.ExpectsPeers || hadPeers, now);
        if (!_guard.HasAllWorkers)
        {
            _registry.Traits |= HelloTraits.MissesWorkers;
        }

        if (_scanner is null)
        {
            return;
        }

        OnStoreSeen(now);
        _table.Journal!.CompactLater(now);
        _staleIds.ForEach(stale => Retime(stale.Stored, stale.Sent, now));
        _staleIds.Clear();
        Conditions.OnStarted(now);
        _scanner.Start(_storeEnd, _wasDamaged, now);
        foreach (JobQueue queue in _table.Queues)
        {
            new List<Job>(queue.Running).ForEach(job => OnJobState(job, now));
        }

        // Under the earlier release, all events for the node's `one:` handlers were jobs.
        if (_isUpgraded || !_guard.AwaitsCluster(now))
        {
            Inform(now);
        }

        if (!_classifier.IsInformed)
        {
            DueAt = now;
        }
    }

    /// <summary>The jobs of earlier agents that have not ended, including delayed and failed ones.</summary>
    public int CountEarlierJobs() => _scanner is { HasReadPast: true }
        ? _table.Queues.Sum(queue => queue.All.Count(job => !job.Event.IsStored || job.Event.Position < _storeEnd))
        : _loadedJobCount;

    /// <inheritdoc cref="IPartObserver.OnClusterChanged"/>
    public void ForgetEarlierAgents(ulong time, Instant now)
    {
        _scanner!.FirstPosition = _storeEnd;
        _table.ForgetPast(_earlierQueues, _storeEnd, time);
        _registry.OnChanged(now, isForced: true);
    }

    /// <summary>This node or a member has an event store.</summary>
    public void OnStoreSeen(Instant now)
    {
        _isUsed = true;
        _registry.Activate(now);
    }

    /// <summary>A member has joined, gone or changed its metadata.</summary>
    public void OnMemberChanged(ByteString name, bool isGone, Instant now)
    {
        _peers.OnChanged(name, now);
        if (_isUsed && !isGone && _peers.FindUnfailed(name.Span) is { IsAlive: true } peer)
        {
            JobUpdateReplicator.OnPeerReturned(peer);
            _shutdown.WithdrawStopped(now);
        }

        if (isGone)
        {
            _antiEntropy.Forget(name, now);
        }

        if (isGone && _table.HasQueues)
        {
            Conditions.OnMemberGone(name, now);
        }

        _replicator.Schedule(now);
        _registry.OnMemberChanged(name, now);
        if (_table.HasQueues || _attempts.Consumers.Count > 0)
        {
            OnWorkersChanged(null, now);
            _requester.OnMembersChanged(isGone, now);
        }
    }

    /// <inheritdoc cref="IPartObserver.OnMemberEvent"/>
    public void OnMemberEvent(SerfEventKind kind, ClusterMember member)
    {
        _marker.OnMemberEvent(kind, member);
        if (kind == SerfEventKind.MemberReap)
        {
            _peers.Forget(member);
        }
    }

    /// <summary>The node has accepted an event. Handlers have not received it yet.</summary>
    public void Accept(UserEvent userEvent, Instant now)
    {
        _classifier.Accept(userEvent, now);
        _scanner?.RecordLive(userEvent.Position);
    }

    /// <inheritdoc cref="JobClassifier.RejectionOf"/>
    public EventRejection? RejectionOf(ReadOnlySpan<byte> wireName) => _classifier.RejectionOf(wireName);

    /// <inheritdoc cref="IQueueDirectory.MarkedName"/>
    public ByteString MarkedName(ReadOnlySpan<byte> wireName) =>
        _registry.IsActive ? _marker.MarkedName(wireName) : default;

    /// <inheritdoc cref="IQueueDirectory.ClassOf"/>
    public EventClass ClassOf(UserEvent userEvent) => _classifier.ClassOf(userEvent);

    /// <summary>False if the member has said that it has no event store.</summary>
    public bool MayHaveStore(ClusterMember member) =>
        _peers.Existing(member)?.Hello?.Has(HelloTraits.HasStore) != false;

    /// <inheritdoc cref="WorkerRegistry.MayHandle"/>
    public bool MayHandle(ByteString member, ByteString name) => _registry.MayHandle(member, name);

    /// <inheritdoc cref="WorkerRegistry.IsWorker"/>
    public bool IsWorker(ByteString member, ByteString name) => _registry.IsWorker(member, name);

    /// <inheritdoc cref="WorkerRegistry.MayBeWorker(ByteString, ByteString)"/>
    public bool MayBeWorker(ByteString member, ByteString name) => _registry.MayBeWorker(member, name);

    /// <returns>Null unless a handler of this node has the job. It may have been cancelled since.</returns>
    public UserEvent? FindHeld(EventId id) => _attempts.Held.Find(job => job.Id == id)?.Event;

    /// <inheritdoc cref="IQueueDirectory.IsQueue"/>
    public bool IsQueue(ByteString name) => _table.Find(name) is { IsDeclared: true };

    public bool IsJob(UserEvent unsent) => JobClassifier.CanBeJob(unsent) && Administration.IsQueue(unsent.Name);

    // The configured limit is HashiCorp Serf's, which has no jobs.
    public bool HasOwnSizeLimit(UserEvent unsent, int size, out string? error)
    {
        error = size > Limits.UserEventSizeMax
            ? $"job exceeds limit of {Limits.UserEventSizeMax} bytes: it has {size} when encoded. A larger one needs "
                + "an agent with an event store, and can have no -file"
            : null;
        return IsJob(unsent);
    }

    public FinishedJobs FindFinishedJobs(List<OldFile> files) => Administration.FindFinishedJobs(files);

    public IEnumerable<uint> QueueHashes() => Administration.QueueHashes();

    public bool HasEventHandlerForAny(HashSet<uint> hashes) => Administration.HasEventHandlerForAny(hashes);

    /// <summary>Other nodes receive an early event of this node under another Lamport time.</summary>
    public void Retime(EventId stored, EventId sent, Instant now)
    {
        JobCompletion? completion = _table.Completions.Find(stored);
        _updater.WriteToStore(new JobCompletion(stored, JobOutcome.Retimed, 0, (long)sent.Time), isAgain: false);
        _scanner?.RecordRetimed(stored, sent.Time);
        _table.Retime(stored, sent.Time);
        _unhandled?.Retime(stored, sent.Time);
        _withdrawals.Review(now);
        if (completion is { Node: not 0 } known)
        {
            _updater.Publish(known with { Id = sent }, now);
        }
    }

    public void Want(IJobHandler handler, List<ByteString> names, int count, Instant now)
    {
        JobConsumer consumer = _attempts.ConsumerOf(handler);
        consumer.Names.RemoveAll(name => !names.Contains(name));
        consumer.Names.AddRange(names.FindAll(name => !consumer.Names.Contains(name)));
        consumer.NameBits = 0;
        foreach (ByteString name in names)
        {
            consumer.NameBits |= JobQueue.BitOf(EventOrigin.HashOf(name.Span));
        }

        consumer.WantedCount = Math.Min(count, LeaseRequest.JobsPerMessageMax);
        _requester.Wake(now);
    }

    public void Finish(JobLease lease, RunOutcome outcome, bool isOver, Instant now)
    {
        _marker.OnRun(((HeldLease)lease).Job);
        _backoffPolicy.RecordOutcome(((HeldLease)lease).Job, outcome, lease, now);
        _attempts.Finish(((HeldLease)lease).Job, outcome, isOver, now, lease.Backoff);
        _requester.Wake(now);
    }

    /// <summary>A job that did not suit this node may do so now.</summary>
    public void SeekJobs(Instant now) => _requester.Wake(now);

    public void Flush(Action onSent) => _attempts.Flush(onSent);

    public void Release(JobLease lease, Instant now, string? reason)
    {
        _attempts.Release(((HeldLease)lease).Job, now, reason);
        _requester.Wake(now);
    }

    public void SetTrouble(IJobHandler handler, HandlerTrouble trouble, string failure, Instant now)
    {
        JobConsumer consumer = _attempts.ConsumerOf(handler);
        consumer.Trouble = trouble;
        consumer.Failure = JobState.Shorten(ByteText.ToBytes(failure));
        _registry.OnTrouble(consumer, now);
    }

    public void Remove(IJobHandler handler, Instant now)
    {
        if (_attempts.ConsumerOf(handler).Trouble != HandlerTrouble.None)
        {
            SetTrouble(handler, HandlerTrouble.None, "", now);
        }

        _requester.Abandon(_attempts.ConsumerOf(handler), now);
        _attempts.Consumers.Remove(_attempts.ConsumerOf(handler));
    }

    public void Inherit(List<ByteString> names, ulong first, Predicate<ulong> isOpen, Instant now)
    {
        if (first < _table.Journal?.Progress.InheritedEnd)
        {
            _scanner!.Inherit(names, first, isOpen);
        }
    }

    public void OnHandlerResumed(List<EventFilter> filters, ulong first, Instant now) =>
        _scanner?.FindCaughtUp(filters, first);

    /// <inheritdoc cref="CompletionIndex.CompletionsOf"/>
    public JobCompletion[] CompletionsOf(EventId id) => _table.Completions.CompletionsOf(id);

    /// <summary>The event is a job that has neither ended nor failed.</summary>
    public bool IsOpen(EventId id) =>
        _table.Find(id) is { Queue.IsDeclared: true, State.Phase: not JobPhase.Failed };

    /// <inheritdoc cref="QueueShutdown.Begin"/>
    public void BeginEnd(
        TimeSpan limit, Func<Instant, bool> staysUp, Func<bool> awaitsFiles, Action<Instant> onCompleted, Instant now)
    {
        _requester.Close(now);
        _shutdown.Begin(limit, staysUp, awaitsFiles, onCompleted, now);
    }

    /// <summary>The node has shut down.</summary>
    public void Close() => _table.Journal?.Sync();

    /// <returns>False if the message cannot be decoded.</returns>
    public bool HandleMessage(SerfMessageType type, ReadOnlySpan<byte> body, Instant now, IncomingCall? call = null)
    {
        JobMessage? message = JobMessage.Read(type, body, out ReadOnlySpan<byte> name);
        if (message is JobUpdates { Token: 0 } results)
        {
            Leaving.HandleResults(results, name, now);
        }

        if (message is not null && !Node.Name.Equals(name) && _peers.FindUnfailed(name) is { } from)
        {
            OnStoreSeen(now);
            Dispatch(message, from, now, call);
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

        if (Instant.Min(DueAt, AdoptionDeadline) <= now)
        {
            DueAt = now + _informInterval;
            if (HasWaitedForTable(now))
            {
                OnTableKnown(now);
            }
        }
    }

    public override void Verify()
    {
        _table.Verify();

        // Before the start, the table still has the runs of the last agent.
        if (_isUsed)
        {
            _peers.Verify();
            _scanner?.Verify();
            Array.ForEach(_parts, static part => part.Verify());
        }
    }

    // In the order in which they advance.
    private NodePart[] NewParts()
    {
        JobExpiry expiry = new(Node, _peers, _table, _updater, Grantor, _guard);
        JobRetries retries = new(Node, _table, _requester.OnJobDue);
        NodePart[] parts =
        [
            _delays, Grantor, _requester, _attempts, _replicator, Collisions, _registry, _antiEntropy, _shutdown,
            expiry, retries, Administration, _relay, _withdrawals, Leaving, _arrivals,
        ];
        return _table.Journal is { } journal ? [.. parts, _unhandled!, journal] : parts;
    }

    private bool HasWaitedForTable(Instant now)
    {
        if (_guard.AwaitsCluster(now))
        {
            return false;
        }

        Instant since = _classifier.IsInformed ? _classifier.AwaitsTableSince : _peers.MetAt;
        return _peers.Others.Count == 0 || since == Instant.Never || since + _informTimeout <= now;
    }

    private bool AwaitsEarlierJobs()
    {
        if (_scanner is null)
        {
            return false;
        }

        // The journal may lack the last jobs before a crash.
        if (!_scanner.HasReadPast)
        {
            return true;
        }

        // A new node, such as a replaced sidecar, is about to fetch a member's table.
        return !_hadQueues && _eventState.IsContacted && !_classifier.IsInformed;
    }

    // The last server of a cluster may still have the addresses of the others in its settings. Any other node that has
    // seen all members leave has their jobs and keys.
    private bool AwaitsMembers(Instant now) =>
        _guard.AwaitsCluster(now) && !_absent.IsLastMember(now) && !_absent.HasNobodyToMeet(now);

    // Only a table with all earlier jobs can tell that a key is new.
    private bool MayLackJobs(Instant now)
    {
        if (_scanner is null)
        {
            return false;
        }

        // A store is catching up for a while after each start, also if its node is alone and has missed nothing.
        bool fetchesEvents = _eventState is { IsCatchingUp: true, IsContacted: true };
        if (AwaitsEarlierJobs() || AwaitsMembers(now) || fetchesEvents)
        {
            return true;
        }

        // Its workers go on alone after a minute. But the other servers have the keys that were used without it.
        if (_absent.MissedLastPeers(now).Count > 0)
        {
            return true;
        }

        // The first table may be that of another new node.
        if (_antiEntropy.IsFetching && now < _peers.MetAt + _comparisonTime)
        {
            return true;
        }

        // The missed events lack the jobs that their stores have compacted, and the keys that were freed.
        if (_antiEntropy.HasCompared || !_peers.Others.Exists(MayHaveJobs))
        {
            return false;
        }

        return _antiEntropy.IsFetching || now < _peers.MetAt + _informTimeout;

        static bool MayHaveJobs(QueuePeer peer) => peer.Member.AnnouncesStore && peer.Hello?.Sum != 0;
    }

    private void FindStaleIds(JobQueue queue, EventStore store)
    {
        foreach (Job job in queue.All)
        {
            if (store.SentTimeOf(job.Event) is { } time)
            {
                _staleIds.Add((job.Id, job.Id with { Time = time }));
            }
        }
    }

    private void Inform(Instant now)
    {
        DueAt = Instant.Never;
        _classifier.Inform(now);
    }

    // A member's table has been fetched, or none is to be had.
    private void OnTableKnown(Instant now)
    {
        _classifier.AwaitsTableSince = Instant.Never;
        Inform(now);
        _table.Queues.ForEach(queue => _scanner?.Adopt(queue, now));
    }

    private void OnJobAdded(Job job, Instant now)
    {
        if (job.HasDelay)
        {
            _delays.OnJobAdded(job, now);
        }
        else
        {
            _requester.OnJobAdded(job, now);
        }
    }

    private void HandleOwnMessage(IMemberMessage message, ClusterMember self, Instant now) =>
        Dispatch((JobMessage)message, _peers.Of(self), now);

    private void Dispatch(JobMessage message, QueuePeer from, Instant now, IncomingCall? incoming = null)
    {
        switch (message)
        {
            case StreamedMessage streamed:
                from.RecordStreamed(now);
                Dispatch(streamed.Inner, from, now);
                break;
            // A node that is not asked in claims must not take a job.
            case LeaseRequest leaseRequest when from.UsesLeases:
                from.StoppedAt = Instant.Never;
                _responses.HandleRequest(leaseRequest, from, now);
                break;
            case LeaseResponse response:
                from.RecordResponse(response.Token, now);
                HandleLeaseResponse(response, from, now);
                break;
            case JobNotification call:
                _requester.HandleNotification(call, from, now);
                break;
            case JobUpdates updates:
                foreach (JobUpdate update in updates.Updates)
                {
                    _attempts.ReportCancelledRun(update, now);
                    _updater.Apply(update, now);
                }

                if (from.Hello?.Has(HelloTraits.Stopping) == true && updates.Updates.Count > 0)
                {
                    _shutdown.WithdrawStopped(now);
                }

                if (updates.Token != 0)
                {
                    _peers.Send(from, new UpdateAck(updates.Token), now);
                }

                break;
            case RelayRequest relayed when from.Member.SharesWork:
                Dispatch(relayed.Updates with { Token = 0 }, from, now);
                _relay.HandleRequest(relayed, from, now);
                break;
            case UpdateAck ack:
                _replicator.HandleAck(ack, from, now);
                break;
            case JobHello hello when from.Member.SharesWork:
                HandleHello(hello, from, now);
                break;
            case JobTableRequest request when from.Member.SharesWork:
                _antiEntropy.HandleRequest(request, from, incoming, now);
                break;
            case JobTableResponse piece:
                _antiEntropy.HandleResponse(piece, from, now);
                break;
        }
    }

    private void HandleHello(JobHello hello, QueuePeer from, Instant now)
    {
        JobHello? last = from.Hello;
        if (last?.Session != hello.Session)
        {
            _shutdown.WithdrawStopped(now);
        }

        hello.Queues.ForEach(worker => _classifier.Merge(worker.Queue, now));
        hello.Changed.ForEach(queue => _classifier.Merge(queue, now));
        _withdrawals.Merge(hello, now);
        if (!_registry.HandleHello(hello, from, now))
        {
            return;
        }

        if (last?.Stamp != hello.Stamp)
        {
            _withdrawals.Review(now);
            Conditions.OnHello(from, last, now);
            OnWorkersChanged(hello, now);
            _requester.OnHello(from, now);
            _classifier.DeleteConverted(now);
        }

        _antiEntropy.HandleHello(hello, from, now);
    }

    private void HandleLeaseResponse(LeaseResponse response, QueuePeer from, Instant now)
    {
        if (_requester.RoundOf(response, from, now) is not { Request.Ids: { } ids } round)
        {
            return;
        }

        response.States.ForEach(one => _updater.Merge(round.Jobs[one.Index], one.State, now));
        for (int index = 0; index < ids.Count; index++)
        {
            if (response.Jobs[index] is not (LeaseStatus.Done, JobCompletion completion))
            {
                continue;
            }

            _updater.Apply(completion with { Id = ids[index] }, now);

            // The member may not know that the failed job has been retried.
            if (!completion.IsFinal)
            {
                response.Jobs[index] = (LeaseStatus.Free, default);
            }
        }

        _requester.HandleResponse(response, from, now);
    }

    private void OnWorkersChanged(JobHello? hello, Instant now)
    {
        _guard.OnChanged(hello, now);
        bool knowsQueues = _hadQueues || _classifier.HasFounded || _guard.HasCurrentPeer;
        if (_guard.HasAllWorkers && knowsQueues && (_registry.Traits & HelloTraits.Current) == 0)
        {
            _registry.Traits |= HelloTraits.Current;
            _registry.OnChanged(now);
        }
    }

    private void OnEpochChanged(JobQueue queue, Instant now)
    {
        if (queue.IsDeclared)
        {
            if (_classifier.AwaitsTableSince == Instant.Never)
            {
                _scanner?.Adopt(queue, now);
            }

            _scanner?.WarnOfUnknown(queue);
        }

        OnWorkersChanged(null, now);
        _registry.OnChanged(now);
        _requester.Wake(now);
    }

    private void OnJobState(Job job, Instant now)
    {
        OnJobChanged?.Invoke(job.Id, now);
        if (job is { Holder: null, State.OutlivesNode: true })
        {
            Leaving.Await(job, now);
        }
        else if (job is { Holder: null, State.Phase: JobPhase.Running } && job.State.Node == _peers.Self.Hash)
        {
            _attempts.RecordCrash(job, now);
        }
        else if (job.Holder is null)
        {
            _requester.OnJobState(job, now);
        }
    }

    private void OnEnded(Job job, Instant now)
    {
        OnJobChanged?.Invoke(job.Id, now);
        job.Round = null;
        job.HasEnded = true;
        job.Holder?.Handler.Recall();
    }
}

using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Cluster.Delivery;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store.Pipeline;

/// <summary>
/// Writes the user events that this node accepts to the event store, and delivers them afterwards. An event
/// that was delivered, or whose sending was confirmed, therefore survives the end of the process. While one
/// batch is written the next batch accumulates, so that a burst needs few writes.
/// </summary>
/// <remarks>
/// A batch with an event of this node is also synced before anybody learns of the event (write-ahead logging
/// with group commit). A sender that lost its events in a power failure would use their Lamport times again,
/// and would name the wrong previous event. Events of other nodes can be fetched again.
/// </remarks>
internal sealed class StoreWriter : NodePart
{
    /// <summary>Bytes of events that are written to the store in one step.</summary>
    private const int BatchSizeMax = 1024 * 1024;

    // Signatures that are verified in one step. What overflows a handler's queue is read and verified a second time.
    private const int VerifiedCountMax = Limits.StoredQueueCountMax / 4;

    private const int SpareCapacityMax = 2048;

    // How often the files are synced and tidied while events come.
    private static readonly TimeSpan _tidyInterval = TimeSpan.FromSeconds(1);

    // The same interval while the store exceeds its size limit or has a file to pack.
    private static readonly TimeSpan _busyTidyInterval = TimeSpan.FromMilliseconds(100);

    // Above this rate of events, packing waits. It costs a seventh of the CPU time of an event.
    private const int BusyCountPerSecond = 1000;

    // How often the files are tidied while no events arrive, so that old files are dropped.
    private static readonly TimeSpan _idleInterval = TimeSpan.FromMinutes(1);

    // How long a disk must be full before the oldest events are dropped to make room. Until then, something
    // else may free up space.
    private static readonly TimeSpan _roomTimeout = TimeSpan.FromSeconds(10);

    // How long the disk must stay full before events that a handler still needs are dropped too. Other members
    // keep the new events until then.
    private static readonly TimeSpan _longRoomTimeout = TimeSpan.FromMinutes(10);

    // A disk that has had room for this long is no longer too small for the store, and gets both timeouts again.
    private static readonly TimeSpan _shortageLifetime = TimeSpan.FromHours(1);

    // Events from other nodes that could not be written are retried after this time. Later events wait for
    // them. If none waits, a test write finds out whether the disk works again.
    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(1);

    private readonly IStoreRunner _runner;
    private readonly Action<UserEvent> _onRejected;
    private readonly UserEventState _eventState;
    private readonly EventDispatcher _dispatcher;

    // Waiting calls, each with the number of events that were kept before it and must be written first.
    private readonly Queue<(ulong Count, Action<string?, Instant> Written)> _followers = new();
    private List<Kept> _waiting = [];

    // The recent events of earlier agents, until the node knows its cluster.
    private List<UserEvent> _withheld = [];

    // The list of the last batch, which takes turns with the waiting one.
    private List<Kept> _spare = [];
    private ulong _keptCount;
    private ulong _endedCount;
    private bool _isWriting;

    // The last tidying, and _keptCount then.
    private (Instant At, ulong Count) _tidied;
    private Instant _tidyAt = Instant.Never;
    private string? _syncError;
    private string? _writeError;
    private string? _diskError;
    private Instant _retryAt = Instant.Never;

    // The error of a state file. Only a test write ends it, because events may still fit into their file's last block.
    private string? _stateError;
    private Instant _testAt = Instant.Never;

    // Since when writes have been failing.
    private Instant _errorSince = Instant.Never;

    // The disk has been full for a long time. Until the shortage ends, drop old events at once to make room.
    private bool _makesRoom;
    private bool _dropsNeeded;
    private Instant _shortageEnd;

    // See StoreStatus.Total.
    private ulong _storeTotal;

    /// <param name="store">This thread reads it here for the last time. Afterwards only the work of
    /// <paramref name="runner"/> uses it.</param>
    /// <param name="onRejected">Called with an event of another node that could not be written.</param>
    public StoreWriter(
        NodeContext node, EventStore store, IStoreRunner runner, UserEventState eventState, EventDispatcher dispatcher,
        Action<UserEvent> onRejected)
        : base(node)
    {
        _onRejected = onRejected;
        _runner = runner;
        _eventState = eventState;
        _dispatcher = dispatcher;
        TimeMax = store.TimeMax;
        HasPast = store.HasPast;
        KnowsAllSenders = store.End - store.Start <= Limits.EventTimeCount;
        Lineages = [.. store.Lineages];
        Ages = new LineageAges(node, store.BegunAt, times => Run(opened => opened.SetBegunAt(times)));
        Recall(store);
        store.RecordLastTimes(LastTimes);

        // Reading the events may have revealed damage.
        HandleStatus(store.TakeStatus());
        store.Repaired = () => Run(static _ => { });
    }

    /// <summary>Sums of the store. Events that still wait for the disk are not in it.</summary>
    public BlockChecksums Sums { get; } = new();

    /// <summary>Recent events whose signatures had no record at the start. The work queue takes them.</summary>
    public Queue<UserEvent> Unrecorded { get; } = new();

    /// <summary>The store accepts no event of an earlier Lamport time.</summary>
    public ulong Floor { get; private set; }

    /// <summary>Peers get no event of an earlier Lamport time from the store.</summary>
    public ulong OfferedFloor => Math.Max(Floor, _eventState.ExpiredBefore);

    /// <summary>The position of the oldest event.</summary>
    public ulong FirstPosition { get; private set; }

    /// <summary>The position at which the last file begins.</summary>
    public ulong LastFilePosition { get; private set; }

    /// <inheritdoc cref="StoreStatus.SafeFrom"/>
    public ulong SafeFrom { get; private set; }

    /// <summary>Files of the store lack events that other members may have.</summary>
    public bool HasDamage { get; private set; }

    /// <summary>The number of missing events.</summary>
    public int MissingCount { get; private set; }

    /// <summary>The highest Lamport time of an event in the store.</summary>
    public ulong TimeMax { get; private set; }

    /// <summary>Why the last write, the last sync or a state file has failed; null if the disk works.</summary>
    public string? Error => _writeError ?? _syncError ?? _diskError ?? _stateError;

    /// <summary>The disk of a default store has failed, so events that count as written may not be on it.</summary>
    public bool KeepsInMemory => _diskError is not null;

    /// <summary>Writes are failing, and events wait until one succeeds.</summary>
    public bool IsRejected => _errorSince != Instant.Never && HasUnwritten;

    /// <summary>Events wait for the disk, and are not delivered yet.</summary>
    public bool HasUnwritten => _endedCount < _keptCount;

    /// <summary>The number of events fetched from other stores.</summary>
    public ulong FetchedCount { get; private set; }

    /// <summary>The node has been in a cluster before.</summary>
    public bool HasPast { get; private set; }

    public List<StoreLineage> Lineages { get; private set; }

    public LineageAges Ages { get; }

    /// <summary>The store does not accept events with an earlier Lamport time from other nodes.</summary>
    public ulong Since => Lineages.Count == 0 ? 0 : StoreLineage.FirstOf(Lineages);

    /// <summary>
    /// The Lamport time of each sender's last event. It is read from the store at the start, and
    /// <see cref="ReorderBuffer"/> keeps it up to date.
    /// </summary>
    public Dictionary<uint, ulong> LastTimes { get; } = [];

    /// <summary>
    /// False if <see cref="LastTimes"/> may lack senders that have sent nothing for a long time.
    /// </summary>
    public bool KnowsAllSenders { get; }

    public override Instant Deadline => Instant.Min(_tidyAt, Instant.Min(_retryAt, _testAt));

    public void Start(Instant now) => _tidyAt = now + _tidyInterval;

    /// <summary>Keeps an event, then delivers it.</summary>
    /// <param name="written">For an event of this node: runs before the delivery, with null or the reason why
    /// the event was not written.</param>
    public void Keep(UserEvent userEvent, Action<string?, Instant>? written = null)
    {
        if (_waiting.Count >= Limits.StoreWaitingCountMax)
        {
            Refuse(userEvent, written);
            return;
        }

        _waiting.Add(new Kept(userEvent, written));
        _keptCount++;
        if (_isWriting)
        {
            return;
        }

        // An event of this node does not wait for the retry.
        if (_retryAt == Instant.Never || written is not null)
        {
            WriteWaiting();
        }
    }

    /// <summary>Calls back when the events so far are written, or were refused.</summary>
    /// <param name="written">
    /// Called with null, or with the reason why some events cannot be written now.
    /// </param>
    public void Follow(Action<string?, Instant> written)
    {
        if (_endedCount == _keptCount)
        {
            Node.Later(now => written(null, now));
        }
        else
        {
            _followers.Enqueue((_keptCount, written));
        }
    }

    /// <summary>Tries a failing disk again at once, so that nobody is told of an error that is over.</summary>
    /// <param name="written">Called with null, or with the reason why the write has failed.</param>
    public void Retry(Action<string?, Instant> written)
    {
        if (_endedCount == _keptCount)
        {
            WriteTest(written);
            return;
        }

        Follow(written);
        if (!_isWriting)
        {
            WriteWaiting();
        }
    }

    /// <summary>
    /// Works on the store. The continuation runs on the node's thread, which then knows what has changed.
    /// </summary>
    public void Run(StoreWork work) => _runner.Run((store, wallTime) =>
    {
        Action<Instant>? response = work(store, wallTime);
        StoreStatus? status = store.TakeStatus();
        return status is null ? response : now =>
        {
            HandleStatus(status);
            response?.Invoke(now);
        };
    });

    /// <summary>Works on the store. There is no continuation on the node's thread.</summary>
    public void Run(Action<EventStore> work) => Run((store, _) =>
    {
        work(store);
        return null;
    });

    /// <summary>
    /// The node has joined a cluster for the first time, and does not accept events with an earlier Lamport
    /// time.
    /// </summary>
    public void Arrive(ulong since, ArrivalCutoff? cutoff = null) => Run((store, _) =>
    {
        store.Cutoff ??= cutoff;
        return store.Arrive(since) is { } error ? _ => Report(error) : null;
    });

    /// <summary>
    /// Writes records of completions, for the history. The work queue's journal reports a disk that fails.
    /// </summary>
    public void AddCompletions(byte[] records, Instant now)
    {
        _tidyAt = Instant.Min(_tidyAt, now + _tidyInterval);
        Run(store => _ = store.AddNotes(records));
    }

    public void SetLineages(List<StoreLineage> lineages)
    {
        Lineages = lineages;
        Run((store, _) => store.SetLineages(lineages) is { } error ? _ => Report(error) : null);
    }

    /// <param name="isReplayed">From now on, this node's states carry the recent events of earlier agents.</param>
    public void EndWithholding(bool isReplayed)
    {
        if (isReplayed)
        {
            _withheld.ForEach(stored => _eventState.Offer(stored));
        }

        _withheld = [];
    }

    /// <inheritdoc cref="EventStore.LeaveCluster"/>
    public void LeaveCluster(ulong position, ulong time)
    {
        HasPast = false;
        Lineages = [];
        Floor = Math.Max(Floor, time);
        Run(store => store.LeaveCluster(position, time));
    }

    /// <summary>A state file in the store's directory could not be written.</summary>
    public void RecordStateError(string error, Instant now)
    {
        _stateError = error;
        _testAt = Instant.Min(_testAt, now + _retryInterval);
    }

    public override void Advance(Instant now)
    {
        if (_testAt <= now)
        {
            _testAt = Instant.Never;
            TestAfterStateError();
        }

        if (_retryAt <= now)
        {
            _retryAt = Instant.Never;
            if (!_isWriting && _waiting.Count > 0)
            {
                WriteWaiting();
            }
            else if (!_isWriting && _writeError is not null)
            {
                WriteTest(written: null);
            }
        }

        if (_shortageEnd <= now)
        {
            _makesRoom = false;
            _dropsNeeded = false;
        }

        if (_tidyAt <= now)
        {
            _tidyAt = now + _idleInterval;
            Tidy(now);
        }
    }

    public override void Verify()
    {
        Sums.Verify();
        Invariant.Holds(Sums.Total == _storeTotal, "the node's copy of the sums equals those of the store");

        // An event has ended, waits, or is in the batch that is being written.
        long writingCount = (long)(_keptCount - _endedCount) - _waiting.Count;
        Invariant.Holds(_isWriting ? writingCount > 0 : writingCount == 0);
        if (_waiting.Count > 0)
        {
            Invariant.Holds(_isWriting || _retryAt != Instant.Never, "events wait only for a write or its retry");
        }

        ulong countMin = _endedCount + 1;
        foreach ((ulong count, _) in _followers)
        {
            Invariant.Holds(countMin <= count && count <= _keptCount, "calls wait in order, for unwritten events");
            countMin = count;
        }
    }

    // A method of its own, so that the other events allocate no closure.
    private void Refuse(UserEvent userEvent, Action<string?, Instant>? written) => Node.Later(written is null
        ? _ => _onRejected(userEvent)
        : now => written("the event store is too slow: too many events wait for the disk", now));

    private void Tidy(Instant at)
    {
        bool wasFailing = _syncError is not null;
        double seconds = Math.Min((at - _tidied.At).TotalSeconds, _tidyInterval.TotalSeconds);
        bool isBusy = _keptCount - _tidied.Count > BusyCountPerSecond * seconds;
        _tidied = (at, _keptCount);
        bool mayCompact = Node.Queues.HasFinishedJobs;
        Run((store, wallTime) =>
        {
            string? error = store.Sync();
            bool mayPackMore = store.Tidy(wallTime, at, isBusy, mayCompact);
            bool isCompactionDue = mayCompact && store.IsOverfull;
            List<OldFile> files = isCompactionDue ? store.ListOldFiles() : [];
            return error is null && !wasFailing && !mayPackMore && !isCompactionDue ? null : now =>
            {
                if (isCompactionDue)
                {
                    Compact(files);
                }

                if (mayPackMore)
                {
                    _tidyAt = Instant.Min(_tidyAt, now + (isBusy ? _tidyInterval : _busyTidyInterval));
                }

                if (error is not null && _syncError is null)
                {
                    Report(error);
                }

                // The next call writes the unsynced events again.
                _syncError = error;
                if (error is not null)
                {
                    _tidyAt = Instant.Min(_tidyAt, now + _tidyInterval);
                }
            };
        });
    }

    // Only this thread knows which jobs have finished.
    private void Compact(List<OldFile> files)
    {
        FinishedJobs finished = Node.Queues.FindFinishedJobs(files);
        Run(store => store.Compact(finished));
    }

    private void WriteTest(Action<string?, Instant>? written) => Run((store, _) =>
    {
        string? error = store.WriteTest();
        return now =>
        {
            RecordWrite(error, now);
            written?.Invoke(error, now);
        };
    });

    private void TestAfterStateError() => Run((store, _) =>
    {
        string? error = store.WriteTest();
        return now =>
        {
            _stateError = null;
            if (error is not null)
            {
                RecordStateError(error, now);
            }
        };
    });

    private void RecordWrite(string? error, Instant now)
    {
        _writeError = error;
        if (error is null)
        {
            _errorSince = Instant.Never;
            return;
        }

        _errorSince = Instant.Min(_errorSince, now);

        // Events of this node must not postpone the retry: it may succeed without them, and their sync.
        _retryAt = Instant.Min(_retryAt, now + _retryInterval);
    }

    private void WriteWaiting()
    {
        Invariant.Holds(!_isWriting, "one batch is written at a time");
        List<Kept> batch = TakeBatch();
        int restCount = _waiting.Count;
        _isWriting = true;
        UserEvent[] events = new UserEvent[batch.Count];
        for (int index = 0; index < events.Length; index++)
        {
            events[index] = batch[index].Event;
        }

        bool makesRoom = _makesRoom;
        bool dropsNeeded = _dropsNeeded;

        // A default store keeps in memory what its disk refuses. For a job, another member's disk will do.
        bool needsDisk = Node.HasDefaultStore && Array.Exists(events, EventStore.IsOwnJob)
            && !Node.Observer.HasOtherWorkingStore;
        Run((store, wallTime) =>
        {
            UserEvent[] found = makesRoom ? store.SelectNew(events) : events;
            string? refusal = null;
            string? error = needsDisk
                ? store.AppendWithJobs(found, wallTime, out refusal)
                : store.Append(found, wallTime, areNew: makesRoom);
            bool wasFull = error is not null && store.Directory.IsFull;
            while (error is not null && makesRoom)
            {
                if (!store.MakeRoom(dropsNeeded))
                {
                    break;
                }

                error = store.Append(found, wallTime, areNew: true);
            }

            bool isTidyDue = store.IsTidyDue;

            // The batch may hold a second copy of a stored command, which runs and must not be reported as refused.
            UserEvent[] missing = [];
            if (error is not null)
            {
                missing = makesRoom ? found : store.SelectNew(events);
            }

            return now =>
            {
                if (wasFull)
                {
                    _shortageEnd = now + _shortageLifetime;
                }

                if (error is not null)
                {
                    TakeOwnEvents(restCount, batch);
                }

                EndWrite(batch, error, refusal, missing, isTidyDue, now);
            };
        });
    }

    // A file can end only after a batch, and the next start reads the whole file. On a full disk, dropping
    // old events makes room for only a few new events at a time.
    private List<Kept> TakeBatch()
    {
        int count = 0;
        int sizeMax = _makesRoom ? BatchSizeMax / 64 : BatchSizeMax;
        for (int size = 0; count < _waiting.Count && size < sizeMax; count++)
        {
            UserEvent next = _waiting[count].Event;
            size += next.WireName.Length + (next.Payload?.Length ?? 0) + Limits.EventOverhead;
        }

        List<Kept> batch = _waiting;
        _waiting = _spare;
        _waiting.AddRange(CollectionsMarshal.AsSpan(batch)[count..]);
        batch.RemoveRange(count, batch.Count - count);
        return batch;
    }

    // Events of other nodes are retried, and may fill every batch. So an own event that did not fit into a batch
    // fails with it. Otherwise its sender would time out, and the event would still be sent later.
    private void TakeOwnEvents(int restCount, List<Kept> failed)
    {
        int otherCount = 0;
        for (int index = 0; index < restCount; index++)
        {
            Kept kept = _waiting[index];
            if (kept.Written is null)
            {
                _waiting[otherCount++] = kept;
            }
            else
            {
                failed.Add(kept);
            }
        }

        _waiting.RemoveRange(otherCount, restCount - otherCount);
    }

    /// <param name="refusal">Null, or the reason why only the jobs of this node were not written.</param>
    private void EndWrite(
        List<Kept> batch, string? error, string? refusal, UserEvent[] missing, bool isTidyDue, Instant now)
    {
        Invariant.Holds(_isWriting, "a batch ends once");
        _tidyAt = Instant.Min(_tidyAt, now + (isTidyDue ? _busyTidyInterval : _tidyInterval));
        RecordWrite(error, now);
        TimeSpan time = _errorSince == Instant.Never ? default : now - _errorSince;
        _makesRoom |= time >= _roomTimeout;
        _dropsNeeded |= time >= _longRoomTimeout;
        List<Kept> unwritten = [];
        for (int index = 0; index < batch.Count; index++)
        {
            if (error is null && index % VerifiedCountMax == 0)
            {
                VerifySignatures(CollectionsMarshal.AsSpan(batch)[index..]);
            }

            Kept kept = batch[index];
            kept.Written?.Invoke(refusal is not null && EventStore.IsOwnJob(kept.Event) ? refusal : error, now);
            if (error is null && kept.Event.Position != EventStore.NoPosition)
            {
                TimeMax = Math.Max(TimeMax, kept.Event.LamportTime);
                FetchedCount += kept.Event.IsFetched ? 1UL : 0;
                _dispatcher.Emit(kept.Event, now);
            }
            else if (error is not null && kept.Written is null)
            {
                unwritten.Add(kept);
            }
        }

        foreach (UserEvent userEvent in missing)
        {
            if (!userEvent.IsOwn)
            {
                _dispatcher.OnUnwritten(userEvent, error!);
            }
        }

        _endedCount += (ulong)(batch.Count - unwritten.Count);
        while (_followers.TryPeek(out (ulong Count, Action<string?, Instant> Written) first)
            && (error is not null || first.Count <= _endedCount))
        {
            _followers.Dequeue();
            first.Written(error, now);
        }

        int count = batch.Count;
        batch.Clear();
        _spare = batch.Capacity <= SpareCapacityMax ? batch : [];
        _isWriting = false;
        if (error is not null)
        {
            Node.ThrottledLog.Write(
                now, LogLevel.Err, $"serf: Event store: {count} events not written: {error}");
            _waiting.InsertRange(0, unwritten);
        }
        else if (_waiting.Count > 0)
        {
            WriteWaiting();
        }
    }

    // A delivery starts a sync of the used signatures. With a verification after each, a batch would need many syncs.
    private void VerifySignatures(ReadOnlySpan<Kept> rest)
    {
        foreach (Kept kept in rest[..Math.Min(rest.Length, VerifiedCountMax)])
        {
            if (kept.Event is { Signature: not null, IsStored: true })
            {
                Node.Effects.Gate?.VerifyAhead(kept.Event);
            }
        }
    }

    private void HandleStatus(StoreStatus? status)
    {
        if (status is not null)
        {
            Floor = Math.Max(Floor, status.Floor);
            _eventState.ExpiredBefore = status.ExpiredBefore;
            _diskError = status.DiskError;
            FirstPosition = status.FirstPosition;
            LastFilePosition = status.LastFilePosition;
            SafeFrom = status.SafeFrom;
            _storeTotal = status.Total;
            HasDamage = status.HasDamage;
            MissingCount = status.MissingCount;
            Sums.Add(status.Changes);
            Sums.DropBefore(BlockChecksums.BlockOf(status.Floor));
        }
    }

    private void Report(string error) => Node.Log.Write(LogLevel.Err, $"serf: Event store: {error}");

    // After a restart gossip may bring events again that are in the store.
    private void Recall(EventStore store)
    {
        ulong from = store.TimeMax - Math.Min(store.TimeMax, Limits.EventTimeCount);
        ulong position = store.End - Math.Min(store.End - store.Start, Limits.EventTimeCount);
        List<UserEvent> events = [];
        HashSet<EventId> withdrawn = store.Withdrawn(from);
        _eventState.Clock.Witness(store.TimeMax);
        _eventState.FetchedUntil = store.TimeMax + 1;
        _eventState.CompactedUntil = store.CompactedUntil;

        ulong first = ulong.MaxValue;
        _eventState.Buffer.Shrink(_eventState.PeerFloor);
        while (position < store.End)
        {
            store.Read(ref position, events);
            foreach (UserEvent userEvent in events)
            {
                bool isUnsent = userEvent.Position >= store.Unsent?.From;
                if (userEvent.LamportTime >= from && !isUnsent && !withdrawn.Contains(userEvent.Id))
                {
                    first = Math.Min(first, userEvent.LamportTime);
                    Remember(userEvent);
                }
                else if (!isUnsent && store.SentTimeOf(userEvent) is { } sentTime && sentTime >= from)
                {
                    // Peers know an early event under this time, and those that have missed it need the replay.
                    Remember(userEvent.At(sentTime));
                }

                // An early or withdrawn event comes again under another ID, which must not look like a replay.
                if (Node.Effects.Gate?.LacksRecordOf(userEvent) == true && !isUnsent
                    && store.SentTimeOf(userEvent) is null && !withdrawn.Contains(userEvent.Id))
                {
                    Unrecorded.Enqueue(userEvent);
                }

                if (userEvent.Origin.IsKnown)
                {
                    uint sender = userEvent.Origin.Sender;
                    LastTimes[sender] =
                        Math.Max(LastTimes.GetValueOrDefault(sender), userEvent.LamportTime);
                }
            }
        }

        _eventState.Clock.WitnessClock(store.Unsent?.End ?? 0);

        // Events that the store has dropped have been delivered.
        _eventState.TimeMin = Math.Max(_eventState.TimeMin, Math.Max(store.Floor, ArrivalOf(store, first)));
    }

    // The first peer gets the recent events before the node knows whether that peer is of its cluster.
    private void Remember(UserEvent stored)
    {
        _eventState.Offer(stored, isWithheld: true);
        if (stored.LamportTime >= _eventState.Buffer.WholeFrom)
        {
            _withheld.Add(stored);
        }
    }

    // Events from before the node joined its cluster are not delivered after a restart either. Stores of the
    // first release do not record that time: it is before their lineages, or before their first event.
    private ulong ArrivalOf(EventStore store, ulong firstEvent)
    {
        if (store.Since > 0)
        {
            return store.Since;
        }

        if (Lineages.Count > 0)
        {
            return Since;
        }

        return HasPast && firstEvent != ulong.MaxValue ? firstEvent : 0;
    }

    private readonly record struct Kept(UserEvent Event, Action<string?, Instant>? Written);
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Replication;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Looks for jobs in the event store: among the events that the journal lacks after a crash, among the
/// earlier events of a new queue, and among those that a release before 1.18 has left open.
/// </summary>
/// <param name="onFound">Runs when a scan has added jobs, which other members may lack.</param>
internal sealed class JobScanner(
    NodeContext node, StoreWriter writer, JobTable table, JobClassifier classifier, JobUpdater updater,
    UnhandledEvents unhandled, EventWithdrawals withdrawals, Action<Instant> onFound)
{
    // A start reads this many events at the end of a range, to list the newest ones.
    private const int ListedSpanMax = 1024;

    // New Lamport times of early events, for those that a scan has read but not yet added.
    private readonly Dictionary<EventId, ulong> _retimed = [];
    private readonly HashSet<JobQueue> _adopting = [];
    private readonly HashSet<JobQueue> _counting = [];
    private ulong _liveEnd;
    private int _scanCount;
    private bool _isRecovering = true;

    public bool IsScanning => _scanCount > 0;

    /// <summary>The table has the jobs of the last agent, except those in a file that awaits its repair.</summary>
    public bool HasReadPast { get; private set; }

    /// <summary>Earlier events of the store are from another cluster.</summary>
    public ulong FirstPosition { get; set; }

    private JobJournal Journal => table.Journal!;

    /// <param name="end">The position after the last event at the start.</param>
    /// <param name="isDamaged">The journal may lack queues.</param>
    public void Start(ulong end, bool isDamaged, Instant start)
    {
        _liveEnd = end;
        ulong inheritedEnd = Journal.Progress.InheritedEnd;
        List<JobQueue> known = table.Queues.FindAll(static queue => queue.IsDeclared);
        Scan(
            Math.Max(Journal.Progress.Position, inheritedEnd), end, static _ => true, Recover, EndRecovery,
            awaitsRepairs: true, onRead: () => HasReadPast = true);
        unhandled.Refresh(start);
        foreach (JobQueue queue in table.Queues.FindAll(static one => one.HasWaiting))
        {
            classifier.AwaitTable(queue, start);
            unhandled.DropWithdrawn(queue);
            Relist(queue);
        }

        if (table.Completions.Count > 0 && inheritedEnd > 0)
        {
            FindQueues(inheritedEnd);
        }

        // The journal has seen every event before its position, so that must not pass a file that awaits its repair.
        void EndRecovery(Instant _)
        {
            _isRecovering = false;
            Journal.Progress.Position = _liveEnd;
            Journal.OnChanged();
        }

        // A queue that is declared during the scan must not get expired events.
        void Recover(UserEvent userEvent, Instant now)
        {
            if (isDamaged || !unhandled.IsTooOld(userEvent) || known.Exists(queue => queue.Name == userEvent.Name))
            {
                classifier.Recover(userEvent, isDamaged, now);
            }
        }
    }

    /// <summary>The table has seen a live event.</summary>
    public void RecordLive(ulong position)
    {
        _liveEnd = position + 1;
        if (!_isRecovering)
        {
            Journal.Progress.Position = _liveEnd;
        }

        Journal.OnChanged();
    }

    public void RecordRetimed(EventId stored, ulong time)
    {
        if (IsScanning)
        {
            _retimed[stored] = time;
        }
    }

    /// <summary>Turns the waiting events of a queue into jobs.</summary>
    public void Adopt(JobQueue queue, Instant start)
    {
        if (queue is not { IsDeclared: true, Waiting: { IsEmpty: false } or { DroppedCount: > 0 } }
            || !_adopting.Add(queue))
        {
            return;
        }

        unhandled.Refresh(start);
        UnhandledEvents.Interrupt(queue);
        WaitingRanges waiting = queue.Waiting!;
        ulong epoch = queue.Epoch;
        List<EventRange> ranges = [.. waiting.Ranges];
        List<WaitingEvent> copies = [.. waiting.Copies];
        long storedCount = waiting.CountAt(node.WallTime) - copies.Count;
        ReadWaiting([queue], static _ => true, Add, End);

        void Add(JobQueue _, WaitingEvent found, Instant now)
        {
            if (queue.Epoch == epoch)
            {
                classifier.Add(queue, JobClassifier.OriginalOf(found.Event), now);
            }
        }

        void End(long foundCount, Instant now)
        {
            _adopting.Remove(queue);
            if (queue.Epoch == epoch)
            {
                TakeCopies(queue, copies, now);
                waiting.Remove(ranges.Contains);
                table.OnChanged(queue);
                Journal.Sync();
                ReportLost(queue, (ulong)Math.Max(storedCount - foundCount, 0));
            }

            // More may have come meanwhile.
            classifier.AwaitTable(queue, now);
        }
    }

    /// <summary>Counts the events of the ranges that are <see cref="EventRange.IsStale"/>.</summary>
    public void Recount(JobQueue queue)
    {
        if (queue.Waiting?.Ranges.Find(static one => one.IsStale) is not { } range || !_counting.Add(queue))
        {
            return;
        }

        range.IsStale = false;
        EventRange counted = new(range.Sender);
        ReadWaiting(
            [queue],
            one => one == range,
            (_, found, _) => counted.Add(found.Event.Position, found.Event.LamportTime, found.AcceptedAt, 0),
            (_, _) =>
            {
                _counting.Remove(queue);
                if (queue.Waiting.Ranges.Contains(range))
                {
                    unhandled.ReportWithdrawn(queue, range.Count - Math.Min(range.Count, counted.Count));
                    range.Count = counted.Count;
                    range.LastTime = counted.LastTime;
                    queue.Waiting.Remove(one => one == range && counted.Count == 0);
                    table.OnChanged(queue);
                }

                Recount(queue);
            });
    }

    /// <summary>Reads the events of some ranges that can still become jobs.</summary>
    /// <param name="onCompleted">Receives the number of all events of those ranges that the store has.</param>
    public void ReadWaiting(
        List<JobQueue> queues, Predicate<EventRange> isWanted, Action<JobQueue, WaitingEvent, Instant> take,
        Action<long, Instant> onCompleted)
    {
        // Ranges may be joined or removed while the store is read.
        Dictionary<ByteString, (JobQueue Queue, List<EventRange> Ranges)> byName = new(ByteString.Comparer);
        ulong first = ulong.MaxValue;
        ulong end = 0;
        foreach (JobQueue queue in queues)
        {
            List<EventRange> ranges = queue.Waiting!.Ranges.FindAll(isWanted);
            byName.Add(queue.Name, (queue, ranges));
            foreach (EventRange range in ranges)
            {
                first = Math.Min(first, range.First);
                end = Math.Max(end, range.Last + 1);
            }
        }

        long foundCount = 0;
        Scan(first, end, stored => byName.ContainsKey(stored.Name), Take, now => onCompleted(foundCount, now));

        void Take(UserEvent stored, Instant now)
        {
            (JobQueue queue, List<EventRange> ranges) = byName[stored.Name];
            if (ranges.Find(one => one.Contains(stored)) is not { } range)
            {
                return;
            }

            foundCount++;
            WaitingEvent found = UnhandledEvents.EventOf(range, stored);
            if (!unhandled.IsOver(queue, stored) && !unhandled.HasExpired(found))
            {
                take(queue, found, now);
            }
        }
    }

    /// <summary>Warns if a new queue has events from a release before 1.18, which may have had a handler.</summary>
    public void WarnOfUnknown(JobQueue queue)
    {
        if (table.UnknownUntil <= queue.HandledUntil || queue.HasOwnHandler)
        {
            return;
        }

        ByteString name = queue.Name;
        ulong from = queue.HandledUntil + 1;
        ulong until = table.UnknownUntil;
        EventId? unknown = null;
        Scan(
            0,
            ulong.MaxValue,
            stored => stored.Name == name && stored.LamportTime >= from && stored.LamportTime <= until,
            (stored, _) => unknown = stored.Id,
            _ =>
            {
                if (unknown is { } id && table.Find(id) is null && !table.Completions.Contains(id))
                {
                    node.Log.Write(
                        LogLevel.Warn,
                        $"serf: Work queue: the stored events of '{name}' up to {id} are from before the "
                        + "upgrade, and may have had a handler. If they are waiting jobs, start one of their earlier "
                        + "workers with its event store, or send them again");
                }
            });
    }

    /// <inheritdoc cref="IWorkQueue.OnHandlerResumed"/>
    public void FindCaughtUp(List<EventFilter> filters, ulong first)
    {
        if (first < _liveEnd)
        {
            Scan(first, _liveEnd, IsNamed, withdrawals.RecordCaughtUp, static _ => { });
        }

        bool IsNamed(UserEvent stored) => filters.Exists(filter => filter.Names(stored));
    }

    /// <inheritdoc cref="IWorkQueue.Inherit"/>
    public void Inherit(List<ByteString> names, ulong first, Predicate<ulong> isOpen) => Scan(
        first,
        Journal.Progress.InheritedEnd,
        userEvent => names.Contains(userEvent.Name) && isOpen(userEvent.Position),
        (userEvent, now) =>
        {
            // A job before the floor may have ended and been forgotten since the first start.
            if (BlockChecksums.BlockOf(userEvent.LamportTime) >= table.Completions.Floor
                && table.Find(userEvent.Name) is { } queue)
            {
                classifier.Add(queue, userEvent, now);
            }
        },
        static _ => { });

    /// <summary>Asserts that only running scans keep state.</summary>
    public void Verify()
    {
        Invariant.Holds(_adopting.Count + _counting.Count <= _scanCount);
        Invariant.Holds(IsScanning || _retimed.Count == 0);
        Invariant.Holds(IsScanning || !_isRecovering, "the journal's position stands still only during a scan");
    }

    private void ReportLost(JobQueue queue, ulong missingCount)
    {
        ulong count = missingCount + queue.Waiting!.DroppedCount;
        queue.Waiting.DroppedCount = 0;
        classifier.LostCount += count;
        if (count > 0)
        {
            node.Log.Write(
                LogLevel.Warn,
                $"serf: Work queue: {count} events of '{queue.Name}' do not become jobs unless another member has "
                + "them, because the event store had dropped them before the queue was created");
        }
    }

    private void TakeCopies(JobQueue queue, List<WaitingEvent> copies, Instant now)
    {
        if (copies.Count == 0)
        {
            return;
        }

        foreach (WaitingEvent copy in queue.Waiting!.RemoveCopies(copies.ToHashSet().Contains))
        {
            if (!unhandled.IsOver(queue, copy.Event) && !unhandled.HasExpired(copy))
            {
                classifier.Add(queue, copy.Event, now);
            }
        }

        // No record says that a copy is gone, so the journal is written anew.
        Journal.FileSize = null;
    }

    // The events that the last agent has listed are only in the store.
    private void Relist(JobQueue queue)
    {
        WaitingRanges waiting = queue.Waiting!;
        ByteString name = queue.Name;
        ulong count = 0;
        foreach (EventRange range in waiting.CurrentAt(node.WallTime).Reverse())
        {
            if (count >= WaitingRanges.ListedCountMax)
            {
                break;
            }

            count += range.Count;
            List<WaitingEvent> found = [];
            Scan(
                range.Last - Math.Min(range.Last - range.First, ListedSpanMax),
                range.Last + 1,
                stored => stored.Name == name,
                (stored, _) => found.Add(UnhandledEvents.EventOf(range, stored)),
                _ =>
                {
                    found.RemoveAll(one => unhandled.IsOver(queue, one.Event));
                    found.RemoveAll(one => waiting.Listed.Any(known => known.Event.Position == one.Event.Position));
                    found.AddRange(waiting.Listed);
                    found.Sort(static (left, right) => left.Event.Position.CompareTo(right.Event.Position));
                    waiting.Relist(found);
                });
        }
    }

    // From its first event with a tombstone on, a name was a queue, and its other events are open jobs.
    private void FindQueues(ulong end)
    {
        Dictionary<ByteString, JobQueue?> found = new(ByteString.Comparer);
        Scan(0, end, static _ => true, AddScanned, static _ => { });

        void AddScanned(UserEvent userEvent, Instant now)
        {
            if (!found.TryGetValue(userEvent.Name, out JobQueue? queue))
            {
                if (table.Completions.Contains(userEvent.Id))
                {
                    found.Add(userEvent.Name, classifier.DeclareFrom(userEvent, now));
                }
            }
            else if (queue is { IsDeclared: true }
                && BlockChecksums.BlockOf(userEvent.LamportTime) >= table.Completions.Floor)
            {
                classifier.Add(queue, userEvent, now);
            }
        }
    }

    /// <param name="isWanted">Runs on the thread of the store.</param>
    /// <param name="take">Receives each wanted event, under the time at which other nodes know it.</param>
    /// <param name="awaitsRepairs">The events of a damaged file are taken last, when it has been repaired.</param>
    /// <param name="onRead">Runs when only those are left.</param>
    private void Scan(
        ulong from, ulong to, Predicate<UserEvent> isWanted, Action<UserEvent, Instant> take,
        Action<Instant> onCompleted, bool awaitsRepairs = false, Action? onRead = null)
    {
        long sizeBefore = table.JobSize;
        int openCount = 1;
        _scanCount++;
        Read(from, to);

        // One chunk at a time, so that new events need not wait.
        void Read(ulong first, ulong end) => writer.Run((store, _) =>
        {
            List<UserEvent> events = [];
            ulong next = first;
            bool isOver = first >= Math.Min(end, store.End);
            bool isPostponed = false;
            if (!isOver)
            {
                store.Read(ref next, events);
                isPostponed = awaitsRepairs && events.Count == 0
                    && store.WaitFor(first, () => Read(first, Math.Min(next, end)));
                events.RemoveAll(userEvent => userEvent.Position >= end || !isWanted(userEvent));
            }

            List<JobCompletion> completions = OpenCompletionsOf(events, store);
            return now =>
            {
                AddScanned(events, completions, take, now);
                if (isOver && end == to)
                {
                    onRead?.Invoke();
                }

                if (!isOver)
                {
                    openCount += isPostponed ? 1 : 0;
                    Read(next, end);
                }
                else if (--openCount == 0)
                {
                    End(onCompleted, sizeBefore, now);
                }
            };
        });
    }

    // The table has the final completions already.
    private static List<JobCompletion> OpenCompletionsOf(List<UserEvent> events, EventStore store)
    {
        List<JobCompletion> completions = [];
        foreach (ulong block in new SortedSet<ulong>(
            events.ConvertAll(static userEvent => BlockChecksums.BlockOf(userEvent.LamportTime))))
        {
            store.VisitCompletions(block, completions.Add);
        }

        completions.RemoveAll(static completion => completion.IsFinal);

        // The record of a new time may not have reached the disk.
        foreach (UserEvent userEvent in events)
        {
            if (store.SentTimeOf(userEvent) is { } time)
            {
                completions.Add(new JobCompletion(userEvent.Id, JobOutcome.Retimed, 0, (long)time));
            }
        }

        return completions;
    }

    private void AddScanned(
        List<UserEvent> events, List<JobCompletion> completions, Action<UserEvent, Instant> take, Instant now)
    {
        events.RemoveAll(one => one.Position < FirstPosition);
        completions.FindAll(static completion => completion.Outcome == JobOutcome.Retimed)
            .ForEach(completion => _retimed[completion.Id] = (ulong)completion.At);
        events.ForEach(one => take(_retimed.TryGetValue(one.Id, out ulong time) ? one.At(time) : one, now));
        foreach (JobCompletion completion in completions.FindAll(
            static completion => completion.Outcome == JobOutcome.Failed))
        {
            table.Completions.Remember(completion);
            if (table.Find(completion.Id) is { State.Turn: 0 } job)
            {
                updater.ApplyEarlierFailure(job, now);
            }
        }
    }

    private void End(Action<Instant> onCompleted, long sizeBefore, Instant now)
    {
        _scanCount--;
        if (_scanCount == 0)
        {
            _retimed.Clear();
        }

        onCompleted(now);
        if (table.JobSize > sizeBefore)
        {
            onFound(now);
        }
    }
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Looks for jobs in the event store: among the events that the journal lacks after a crash, among the
/// earlier events of a new queue, and among those that a release before 1.18 has left open.
/// </summary>
/// <param name="onFound">Runs when a scan has added jobs, which other members may lack.</param>
internal sealed class JobScanner(
    NodeContext node, StoreWriter writer, JobTable table, JobClassifier classifier, JobUpdater updater,
    UnhandledEvents unhandled, Action<Instant> onFound)
{
    // A start reads this many events at the end of a range, to list the newest ones.
    private const int ListedSpanMax = 1024;

    // New Lamport times of early events, for those that a scan has read but not yet added.
    private readonly Dictionary<EventId, ulong> _retimed = [];
    private readonly HashSet<JobQueue> _adopting = [];
    private ulong _liveEnd;
    private int _scanCount;
    private bool _isRecovering = true;

    public bool IsScanning => _scanCount > 0;

    private JobJournal Journal => table.Journal!;

    /// <param name="end">The position after the last event at the start.</param>
    /// <param name="isDamaged">The journal may lack queues.</param>
    public void Start(ulong end, bool isDamaged)
    {
        _liveEnd = end;
        ulong inheritedEnd = Journal.Progress.InheritedEnd;
        List<JobQueue> known = table.Queues.FindAll(static queue => queue.IsDeclared);
        Scan(Math.Max(Journal.Progress.Position, inheritedEnd), end, static _ => true, Recover, _ =>
        {
            _isRecovering = false;
            Journal.Progress.Position = _liveEnd;
            Journal.OnChanged();
        });
        table.Queues.ForEach(Adopt);
        table.Queues.FindAll(static queue => !queue.IsDeclared && queue.Waiting is not null).ForEach(Relist);
        if (table.Completions.Count > 0 && inheritedEnd > 0)
        {
            FindQueues(inheritedEnd);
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
    public void Adopt(JobQueue queue)
    {
        if (queue is not { IsDeclared: true, Waiting: { Ranges.Count: > 0 } waiting } || !_adopting.Add(queue))
        {
            return;
        }

        UnhandledEvents.Interrupt(queue);
        ByteString name = queue.Name;
        ulong epoch = queue.Epoch;
        ulong expiredCount = 0;
        ulong first = ulong.MaxValue;
        ulong last = 0;
        foreach (EventRange range in waiting.Ranges)
        {
            first = Math.Min(first, range.First);
            last = Math.Max(last, range.Last);
        }

        Scan(first, last + 1, stored => stored.Name == name, Take, End);

        void Take(UserEvent stored, Instant now)
        {
            if (queue.Epoch != epoch || waiting.RangeOf(stored) is not { } range)
            {
                return;
            }

            range.Count -= Math.Min(range.Count, 1);
            if (unhandled.EndOf(stored, stored.AcceptedAt) <= node.WallTime)
            {
                expiredCount++;
            }
            else
            {
                classifier.Add(queue, stored, now);
            }
        }

        void End(Instant now)
        {
            _adopting.Remove(queue);
            if (queue.Epoch != epoch)
            {
                Adopt(queue);
                return;
            }

            ulong lostCount = (ulong)waiting.CountAt(node.WallTime);
            expiredCount += waiting.Remove(static _ => true) - lostCount;
            classifier.LostCount += lostCount;
            table.OnChanged(queue);
            Journal.Sync();
            unhandled.Report(LogLevel.Info, queue, expiredCount, "they have expired");
            unhandled.Report(
                LogLevel.Warn, queue, lostCount, "the event store had dropped them before the queue was created");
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
            Scan(first, _liveEnd, IsNamed, classifier.RecordCaughtUp, static _ => { });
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
        Invariant.Holds(_adopting.Count <= _scanCount);
        Invariant.Holds(IsScanning || _retimed.Count == 0);
        Invariant.Holds(IsScanning || !_isRecovering, "the journal's position stands still only during a scan");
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
            List<ListedEvent> found = [];
            Scan(
                range.Last - Math.Min(range.Last - range.First, ListedSpanMax),
                range.Last + 1,
                stored => stored.Name == name,
                (stored, _) => found.Add(new ListedEvent(stored, stored.AcceptedAt, Instant.LongAgo)),
                _ =>
                {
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
    private void Scan(
        ulong from, ulong to, Predicate<UserEvent> isWanted, Action<UserEvent, Instant> take,
        Action<Instant> onCompleted)
    {
        long sizeBefore = table.JobSize;
        _scanCount++;
        Read(from);

        // One chunk at a time, so that new events need not wait.
        void Read(ulong position) => writer.Run((store, _) =>
        {
            List<UserEvent> events = [];
            bool isOver = position >= Math.Min(to, store.End);
            if (!isOver)
            {
                store.Read(ref position, events);
                events.RemoveAll(userEvent => userEvent.Position >= to || !isWanted(userEvent));
            }

            List<JobCompletion> completions = OpenCompletionsOf(events, store);
            return now =>
            {
                AddScanned(events, completions, take, now);
                if (isOver)
                {
                    End(onCompleted, sizeBefore, now);
                }
                else
                {
                    Read(position);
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

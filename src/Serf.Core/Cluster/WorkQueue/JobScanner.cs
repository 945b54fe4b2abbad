using System;
using System.Collections.Generic;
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
    UnhandledExpiry expiry, Action<Instant> onFound)
{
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
        if (table.Completions.Count > 0 && inheritedEnd > 0)
        {
            FindQueues(inheritedEnd);
        }

        // A queue that is declared during the scan must not get expired events.
        void Recover(UserEvent userEvent, Instant now)
        {
            if (isDamaged || !expiry.HasExpired(userEvent) || known.Exists(queue => queue.Name == userEvent.Name))
            {
                classifier.Accept(userEvent, now);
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

    /// <summary>Adds the events of a new queue that had no room in memory.</summary>
    public void Adopt(JobQueue queue)
    {
        if (!queue.NeedsScan || _adopting.Contains(queue))
        {
            return;
        }

        _adopting.Add(queue);
        ByteString name = queue.Name;
        ulong foundCount = 0;
        EventId? unknown = null;

        // During the scan, another member may send a dropped event, or finish it.
        ulong droppedEnd = queue.Open.Min?.Id.Time ?? 0;
        bool isUpgraded = table.UnknownUntil > queue.HandledUntil && !queue.HasOwnHandler;
        Scan(
            queue.DroppedCount > 0 || isUpgraded ? 0 : ulong.MaxValue,
            ulong.MaxValue,
            userEvent => userEvent.Name == name,
            (userEvent, now) =>
            {
                // A handler has received the event.
                if (userEvent.LamportTime <= queue.HandledUntil)
                {
                    return;
                }

                if (expiry.HasExpired(userEvent))
                {
                    // It is not lost.
                    foundCount++;
                }
                else if (userEvent.LamportTime > table.UnknownUntil && queue.IsDeclared)
                {
                    bool isAdded = Add(queue, userEvent, now);
                    bool wasDropped = userEvent.LamportTime < droppedEnd;
                    if (isAdded || (wasDropped && IsKnown(userEvent.Id)))
                    {
                        foundCount++;
                    }
                }
                else if (isUpgraded)
                {
                    unknown = userEvent.Id;
                }
            },
            _ => EndAdoption(queue, foundCount, unknown));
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
                Add(queue, userEvent, now);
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

    private bool Add(JobQueue queue, UserEvent userEvent, Instant now)
    {
        bool isNew = table.Find(userEvent.Id) is null;
        Job? job = classifier.Add(queue, userEvent, now);
        return isNew && job is not null;
    }

    private bool IsKnown(EventId id) => table.Find(id) is not null || table.Completions.Contains(id);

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
                Add(queue, userEvent, now);
            }
        }
    }

    /// <param name="unknown">The last event of which nobody knows whether it has had a handler.</param>
    private void EndAdoption(JobQueue queue, ulong foundCount, EventId? unknown)
    {
        _adopting.Remove(queue);
        if (unknown is { } id && !IsKnown(id))
        {
            node.Log.Write(
                LogLevel.Warn,
                $"serf: Work queue: the stored events of '{queue.Name}' up to {id} are from before the "
                + "upgrade, and may have had a handler. If they are waiting jobs, start one of their earlier "
                + "workers with its event store, or send them again");
        }

        ulong lostCount = queue.DroppedCount - Math.Min(queue.DroppedCount, foundCount);
        if (lostCount > 0)
        {
            classifier.LostCount += lostCount;
            node.Log.Write(
                LogLevel.Warn,
                $"serf: Work queue: {lostCount} events that were sent before '{queue.Name}' had a worker are "
                + "no longer on this node. They are lost unless another member has them");
        }

        queue.NeedsScan = false;
        queue.DroppedCount = 0;
        table.OnChanged(queue);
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

using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Looks for jobs in the event store: among the events that the journal lacks after a crash, among the
/// earlier events of a new queue, and among those that a release before 1.14 has left open.
/// </summary>
internal sealed class JobScanner(
    NodeContext node, StoreWriter writer, JobTable table, JobIntake intake, JobUpdater updater)
{
    // New Lamport times of early events, for those that a scan has read but not yet added.
    private readonly Dictionary<EventId, ulong> _retimed = [];
    private readonly HashSet<JobQueue> _adopting = [];
    private readonly HashSet<ByteString> _searched = new(ByteString.Comparer);
    private bool _isLookingUp;
    private ulong _liveEnd;
    private int _scanCount;
    private bool _isRecovering = true;

    /// <summary>Runs when a scan has added jobs, which other members may lack.</summary>
    public Action<Instant>? Found { get; set; }

    public bool IsScanning => _scanCount > 0;

    private JobJournal Journal => table.Journal!;

    /// <param name="end">The position after the last event at the start.</param>
    public void Start(ulong end)
    {
        _liveEnd = end;
        ulong inheritedEnd = Journal.Progress.InheritedEnd;
        Scan(Math.Max(Journal.Progress.Position, inheritedEnd), end, static _ => true, intake.Accept, _ =>
        {
            _isRecovering = false;
            Journal.Progress.Position = _liveEnd;
            Journal.NoteChange();
        });
        table.Queues.ForEach(Adopt);
        if (table.Completions.Count > 0 && inheritedEnd > 0)
        {
            FindQueues(0, inheritedEnd, static _ => true);
        }
    }

    /// <summary>
    /// A member with a release before 1.14 has ended jobs. It does not tell its handlers, so this node may
    /// not know that their name is a queue.
    /// </summary>
    public void NoteEarlierMarks(List<ItemMark> marks)
    {
        int index = marks.FindIndex(
            mark => mark.IsFinal && table.Find(mark.Id) is not { Queue.IsDeclared: true });
        if (index < 0 || _isLookingUp)
        {
            return;
        }

        _isLookingUp = true;
        writer.Run((store, _) =>
        {
            UserEvent? ended = store.Find(marks[index].Id, []);
            return _ =>
            {
                _isLookingUp = false;
                if (ended is not null && _searched.Count < Limits.ItemNameCountMax
                    && _searched.Add(ended.Name))
                {
                    FindQueues(ended.Position, ulong.MaxValue, happened => happened.Name == ended.Name);
                }
            };
        });
    }

    /// <summary>The table has seen a live event.</summary>
    public void NoteLive(ulong position)
    {
        _liveEnd = position + 1;
        Journal.Progress.Position = _isRecovering ? Journal.Progress.Position : _liveEnd;
        Journal.NoteChange();
    }

    public void NoteRetimed(EventId stored, ulong time)
    {
        if (IsScanning)
        {
            _retimed[stored] = time;
        }
    }

    /// <summary>Adds the events of a new queue that had no room in memory.</summary>
    public void Adopt(JobQueue queue)
    {
        if (!queue.NeedsScan || !_adopting.Add(queue))
        {
            return;
        }

        ByteString name = queue.Name;
        ulong foundCount = 0;
        EventId? unknown = null;
        bool isUpgraded = table.UnknownUntil > queue.HandledUntil && !queue.HasOwnHandler;
        Scan(
            queue.DroppedCount > 0 || isUpgraded ? 0 : ulong.MaxValue,
            ulong.MaxValue,
            happened => happened.Name == name,
            (happened, now) =>
            {
                if (happened.LamportTime > Math.Max(queue.HandledUntil, table.UnknownUntil)
                    && queue.IsDeclared)
                {
                    foundCount += Add(queue, happened, now) ? 1UL : 0;
                }
                else if (isUpgraded && happened.LamportTime > queue.HandledUntil)
                {
                    unknown = happened.Id;
                }
            },
            _ => EndAdoption(queue, foundCount, unknown));
    }

    /// <inheritdoc cref="IItemDesk.Inherit"/>
    public void Inherit(List<ByteString> names, ulong first, Predicate<ulong> isOpen) => Scan(
        first,
        Journal.Progress.InheritedEnd,
        happened => names.Contains(happened.Name) && isOpen(happened.Position),
        (happened, now) =>
        {
            // A job before the floor may have ended and been forgotten since the first start.
            if (BlockSums.BlockOf(happened.LamportTime) >= table.Completions.Floor
                && table.Find(happened.Name) is { } queue)
            {
                Add(queue, happened, now);
            }
        },
        static _ => { });

    private bool Add(JobQueue queue, UserEvent happened, Instant now)
    {
        bool isKnown = table.Find(happened.Id) is not null;
        return intake.Add(queue, happened, now) is not null && !isKnown;
    }

    // From its first event with a tombstone on, a name was a queue, and its other events are open jobs.
    private void FindQueues(ulong from, ulong to, Predicate<UserEvent> isWanted)
    {
        Dictionary<ByteString, JobQueue?> found = new(ByteString.Comparer);
        Scan(from, to, isWanted, Take, static _ => { });

        void Take(UserEvent happened, Instant now)
        {
            if (!found.TryGetValue(happened.Name, out JobQueue? queue))
            {
                if (table.Completions.Contains(happened.Id))
                {
                    found.Add(happened.Name, intake.DeclareFrom(happened, now));
                }
            }
            else if (queue is { IsDeclared: true }
                && BlockSums.BlockOf(happened.LamportTime) >= table.Completions.Floor)
            {
                Add(queue, happened, now);
            }
        }
    }

    /// <param name="unknown">The last event of which nobody knows whether it has had a handler.</param>
    private void EndAdoption(JobQueue queue, ulong foundCount, EventId? unknown)
    {
        _adopting.Remove(queue);
        if (unknown is { } id && table.Find(id) is null && !table.Completions.Contains(id))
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
            intake.LostCount += lostCount;
            node.Log.Write(
                LogLevel.Warn,
                $"serf: Work queue: {lostCount} events that were sent before '{queue.Name}' had a worker are "
                + "no longer on this node. They are lost unless another member has them");
        }

        (queue.NeedsScan, queue.DroppedCount) = (false, 0);
        table.NoteChange(queue);
    }

    /// <param name="isWanted">Runs on the thread of the store.</param>
    /// <param name="take">Receives each wanted event, under the time at which other nodes know it.</param>
    private void Scan(
        ulong from, ulong to, Predicate<UserEvent> isWanted, Action<UserEvent, Instant> take,
        Action<Instant> ended)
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
                events.RemoveAll(happened => happened.Position >= to || !isWanted(happened));
            }

            List<ItemMark> marks = OpenMarksOf(events, store);
            return now =>
            {
                Take(events, marks, take, now);
                if (isOver)
                {
                    End(ended, sizeBefore, now);
                }
                else
                {
                    Read(position);
                }
            };
        });
    }

    // The table has the final marks already.
    private static List<ItemMark> OpenMarksOf(List<UserEvent> events, EventStore store)
    {
        List<ItemMark> marks = [];
        foreach (ulong block in new SortedSet<ulong>(
            events.ConvertAll(static happened => BlockSums.BlockOf(happened.LamportTime))))
        {
            store.VisitMarks(block, marks.Add);
        }

        marks.RemoveAll(static mark => mark.IsFinal);
        return marks;
    }

    private void Take(
        List<UserEvent> events, List<ItemMark> marks, Action<UserEvent, Instant> take, Instant now)
    {
        marks.FindAll(static mark => mark.Outcome == ItemOutcome.Retimed)
            .ForEach(mark => _retimed[mark.Id] = (ulong)mark.At);
        events.ForEach(one => take(_retimed.TryGetValue(one.Id, out ulong time) ? one.At(time) : one, now));
        foreach (ItemMark mark in marks.FindAll(static mark => mark.Outcome == ItemOutcome.Failed))
        {
            table.Completions.Remember(mark);
            if (table.Find(mark.Id) is { State.Turn: 0 } job)
            {
                updater.ApplyEarlierFailure(job, now);
            }
        }
    }

    private void End(Action<Instant> ended, long sizeBefore, Instant now)
    {
        if (--_scanCount == 0)
        {
            _retimed.Clear();
        }

        ended(now);
        if (table.JobSize > sizeBefore)
        {
            Found?.Invoke(now);
        }
    }
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Fills a <see cref="JobTable"/> from the journal and the event store when the node is made.
/// </summary>
/// <param name="unhandled">Null leaves the events without a handler as the journal has them.</param>
internal sealed class JobJournalReader(EventStore store, JobTable table, UnhandledEvents? unhandled, ILog log)
{
    /// <summary>The journal of a table that holds twice its room, just before it is compacted.</summary>
    private const int SizeMax = 8 * Limits.JobRoomMax;

    /// <summary>The file may be much larger than its table, so it is read in pieces.</summary>
    private const int PieceSize = 192 * 1024;

    // The number of waiting events in each name's last record.
    private readonly Dictionary<JobQueue, ulong> _waitingCounts = [];
    private UserEvent? _lastEvent;

    public JournalProgress Progress { get; } = new() { Position = store.Start };

    /// <summary>The store has no journal: it is new, or a release before 1.18 has written it.</summary>
    public bool IsMissing { get; private set; }

    /// <summary>Records before the end of the file are lost.</summary>
    public bool IsDamaged { get; private set; }

    /// <returns>The size of the file; null if it must be written anew.</returns>
    /// <exception cref="SerfException">A later release has written the file.</exception>
    public long? Read()
    {
        long? size = null;
        if (StoreSalvage.Find(store.Directory, JobJournal.File) is { } file)
        {
            size = Read(file);
        }
        else
        {
            IsMissing = true;
            Progress.Position = store.End;
            Progress.InheritedEnd = store.End;
            table.UnknownUntil = store.TimeMax;
        }

        Progress.ClassesFrom ??= store.TimeMax + 1;

        // After a power failure, new events reuse the positions of those that the store has lost.
        Progress.InheritedEnd = Math.Min(Progress.InheritedEnd, store.End);
        bool isAhead = Progress.Position > store.End;
        Progress.Position = Math.Min(Progress.Position, store.End);

        // An earlier release writes its completions only to the event store, also after a rollback.
        bool lacksCompletions = false;
        store.VisitCompletionsFrom(IsMissing ? 0 : Progress.Position, completion =>
        {
            if (completion.IsFinal && !table.Completions.Contains(completion.Id))
            {
                lacksCompletions = true;
                table.End(completion);
            }
        });
        bool isMigrated = false;
        foreach (JobQueue queue in table.Queues)
        {
            isMigrated |= FinishWaiting(queue);
        }

        return isAhead || lacksCompletions || isMigrated ? null : size;
    }

    /// <summary>After <see cref="Read()"/>: the jobs in the table, and those that only the store has so far.</summary>
    public int CountJobs()
    {
        int count = table.Queues.Sum(static queue => queue.Count);
        List<UserEvent> events = [];
        for (ulong position = Progress.Position; position < store.End;)
        {
            store.Read(ref position, events);
            count += events.Count(one => one.Origin.Class == EventClass.Job && table.Find(one.Id) is null
                && !table.Completions.Contains(one.Id));
        }

        return count;
    }

    /// <returns>Whether the file has the events in the form of a release before 1.20.</returns>
    private bool FinishWaiting(JobQueue queue)
    {
        queue.Waiting?.Ranges.RemoveAll(range => range.First >= store.End);
        queue.Waiting?.Ranges.ForEach(range => range.Last = Math.Min(range.Last, store.End - 1));
        if (unhandled is null)
        {
            return false;
        }

        ulong droppedCount = queue.Waiting is null ? _waitingCounts.GetValueOrDefault(queue) : 0;
        DropHandledCopies(queue);
        bool hadCopies = unhandled.TakeEarlierJobs(queue);
        if (droppedCount > 0)
        {
            unhandled.TakeDropped(queue, droppedCount, store.End);
        }

        return hadCopies || droppedCount > 0;
    }

    // A release before 1.20 drops them without a record of their own.
    private void DropHandledCopies(JobQueue queue)
    {
        while (!queue.IsDeclared && queue.Open.Min is { } oldest && oldest.Id.Time <= queue.HandledUntil)
        {
            table.Unlink(oldest);
        }
    }

    private long? Read(StoreFile file)
    {
        using ByteBuffer window = new();
        long size = Math.Min(file.Size, SizeMax);
        long intactSize = 0;
        long lastEnd = 0;
        for (long offset = 0; offset < size;)
        {
            int count = (int)Math.Min(size - offset, PieceSize);
            StoreSalvage.Read(store.Directory, file.Name, offset, count, window);
            offset += count;

            // A record that begins in the last bytes may continue in the next piece.
            int reserve = offset < size ? StoreRecord.HeaderSize + StoreRecord.BodySizeMax : 0;
            ReadOnlySpan<byte> rest = window.Written;
            while (rest.Length > reserve)
            {
                if (StoreRecord.TryRead(ref rest, out StoreRecord record))
                {
                    intactSize += record.Whole.Length;
                    lastEnd = offset - rest.Length;
                    Load(record);
                }
                else
                {
                    rest = rest[1..];
                }
            }

            window.Consume(window.Length - rest.Length);
            store.Options.OnPieceLoaded?.Invoke();
        }

        // A crash may leave part of a record at the end. Any other damage may have taken jobs.
        long damagedSize = lastEnd - intactSize + (file.Size - size);
        if (damagedSize > 0)
        {
            log.Write(
                LogLevel.Err,
                $"serf: Event store: {damagedSize} bytes of the jobs file are damaged. "
                + "The jobs are restored from the stored events and from other members");
            Progress.Position = store.Start;
            IsDamaged = true;
        }

        return intactSize < file.Size ? null : file.Size;
    }

    private void Load(in StoreRecord record)
    {
        VarintReader parts = new(record.Body);
        switch ((JobRecordKind)record.Kind)
        {
            case JobRecordKind.Head when record.Body is not [JobJournal.Version]:
                throw new SerfException("the jobs file of the event store was written by a later version");
            case JobRecordKind.Queue:
                QueueEntry entry = QueueEntry.Read(ref parts);
                if (table.QueueOf(entry.Name) is { } queue)
                {
                    table.RecordHandled(queue, entry.HandledUntil);
                    DropHandledCopies(queue);
                    table.SetEpoch(queue, entry.Epoch);
                    _waitingCounts[queue] = parts.Number(uint.MaxValue);
                    queue.Role = (QueueRole)((parts.Number() >> 1) & 3);
                }

                break;
            case JobRecordKind.Waiting when table.QueueOf(ByteString.Copy(parts.Text())) is { } named:
                (named.Waiting ??= new()).Ranges.Clear();
                while (!parts.Rest.IsEmpty && named.Waiting.Ranges.Count < WaitingRanges.RangeCountMax)
                {
                    named.Waiting.Ranges.Add(EventRange.Read(ref parts));
                }

                named.Waiting.Ranges.RemoveAll(static range => range.First > range.Last);
                break;
            case JobRecordKind.Withdrawn when table.QueueOf(ByteString.Copy(parts.Text())) is { } withdrawing:
                withdrawing.Withdrawn = WithdrawnTimes.Read(ref parts);
                break;
            case JobRecordKind.WaitingCopy when JobRecord.Read(record.Body, _lastEvent) is { } copy:
                LoadCopy(copy);
                break;
            case JobRecordKind.WaitingProgress:
                table.UnindexedEnd = Math.Min(parts.Number(), store.End);
                Progress.ClassesFrom = parts.Number();
                break;
            case JobRecordKind.Job when JobRecord.Read(record.Body, _lastEvent) is { } job:
                Load(job);
                break;
            case JobRecordKind.State when table.Find(JobCompletion.ReadId(ref parts)) is { } known:
                table.SetState(known, JobState.Read(ref parts));
                break;
            case JobRecordKind.Tombstones:
                table.End(Tombstones.Read(record.Body));
                break;
            case JobRecordKind.EndedDelays:
                table.AddEndedDelays(record);
                break;
            case JobRecordKind.Completion when JobCompletion.Read(ref parts) is { } completion && !parts.IsDamaged:
                Load(completion);
                break;
            case JobRecordKind.Retime:
                table.Retime(JobCompletion.ReadId(ref parts), parts.Number(Limits.LamportTimeMax - 1));
                break;
            case JobRecordKind.Progress:
                Progress.Read(ref parts, table);
                break;
            case JobRecordKind.MarkSupport when record.Body is [<= (byte)MarkSupport.Full and byte support]:
                Progress.MarkSupport = (MarkSupport)support;
                break;
        }
    }

    private void Load(JobCompletion completion)
    {
        // A completion without a node stands for a tombstone.
        if (completion.Node != 0)
        {
            table.Completions.Remember(completion);
        }

        if (completion.IsFinal)
        {
            table.End(completion);
        }
    }

    private void LoadCopy(JobRecord record)
    {
        _lastEvent = record.Event;
        record.Event.Position = EventStore.NoPosition;
        if (table.QueueOf(record.Event.Name) is { } queue)
        {
            (queue.Waiting ??= new()).AddCopy(new WaitingEvent(record.Event, record.AcceptedAt));
        }
    }

    private void Load(JobRecord record)
    {
        UserEvent userEvent = _lastEvent = record.Event;
        if (userEvent.Position >= store.End)
        {
            userEvent.Position = EventStore.NoPosition;
        }

        EventId id = userEvent.Id;
        if (table.Find(id) is { } known)
        {
            JobTable.SetEvent(known, userEvent);
        }
        else if (JobClassifier.CanBeJob(userEvent) // Releases before 1.18 record a command like any other event.
            && !table.Completions.Contains(id) && table.QueueOf(userEvent.Name) is { } queue)
        {
            table.Link(new Job(userEvent, queue, new JobArrival(record.AcceptedAt, Instant.LongAgo, Instant.LongAgo))
            {
                State = record.State,
                NeedsClaim = record.State.Turn > 0,
            });
        }
    }
}

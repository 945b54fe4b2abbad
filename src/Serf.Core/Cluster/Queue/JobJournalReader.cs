using System;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Fills a <see cref="JobTable"/> from the journal and the event store when the node is made.
/// </summary>
internal sealed class JobJournalReader(EventStore store, JobTable table, ILog log)
{
    private UserEvent? _lastEvent;

    public JournalProgress Progress { get; } = new() { Position = store.Start };

    /// <summary>The store has no journal: it is new, or a release before 1.14 has written it.</summary>
    public bool IsMissing { get; private set; }

    /// <returns>The size of the file; null if it must be written anew.</returns>
    /// <exception cref="SerfException">A later release has written the file.</exception>
    public long? Read()
    {
        long? size = null;
        if (StoreSalvage.Find(store.Folder, JobJournal.File) is { } file)
        {
            size = Read(file);
        }
        else
        {
            IsMissing = true;
            (Progress.Position, Progress.InheritedEnd) = (store.End, store.End);
            table.UnknownUntil = store.TimeMax;
        }

        // After a power failure, new events reuse the positions of those that the store has lost.
        Progress.InheritedEnd = Math.Min(Progress.InheritedEnd, store.End);
        bool isAhead = Progress.Position > store.End;
        Progress.Position = Math.Min(Progress.Position, store.End);

        // An earlier release writes its marks only to the event store, also after a rollback.
        bool lacksMarks = false;
        store.VisitMarksFrom(IsMissing ? 0 : Progress.Position, mark =>
        {
            if (mark.IsFinal && !table.Completions.Contains(mark.Id))
            {
                lacksMarks = true;
                table.End(mark);
            }
        });
        return isAhead || lacksMarks ? null : size;
    }

    private long? Read(StoreFile file)
    {
        using ByteBuffer content = new();
        int size = (int)Math.Min(file.Size, Limits.JobJournalSizeMax);
        if (store.Folder.Read(file.Name, 0, size, content) is not null)
        {
            content.Clear();
            StoreSalvage.Read(store.Folder, file, content);
        }

        ReadOnlySpan<byte> rest = content.Written;
        long damagedSize = file.Size - content.Length;
        int restSize = rest.Length;
        while (StoreSalvage.TryFind(ref rest, out StoreRecord record))
        {
            damagedSize += restSize - rest.Length - record.Whole.Length;
            restSize = rest.Length;
            Load(record);
        }

        // A crash may leave part of a record at the end. Any other damage may have taken jobs.
        if (damagedSize > 0)
        {
            log.Write(
                LogLevel.Err,
                $"serf: Event store: {damagedSize} bytes of the jobs file are damaged. "
                + "The jobs are restored from the stored events and from other members");
            Progress.Position = store.Start;
        }

        return damagedSize > 0 || restSize > 0 ? null : file.Size;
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
                    table.NoteHandled(queue, entry.HandledUntil);
                    table.SetEpoch(queue, entry.Epoch);
                    (queue.DroppedCount, ulong flags) = (parts.Number(), parts.Number());
                    (queue.NeedsScan, queue.Role) = ((flags & 1) != 0, (QueueRole)((flags >> 1) & 3));
                }

                break;
            case JobRecordKind.Job when JobRecord.Read(record.Body, _lastEvent) is { } job:
                Load(job);
                break;
            case JobRecordKind.State when table.Find(ItemMark.ReadId(ref parts)) is { } known:
                table.SetState(known, JobState.Read(ref parts));
                break;
            case JobRecordKind.Tombstones:
                ulong[] keys = JobRecord.ReadTombstones(record.Body, out ulong block);
                table.End(block, keys);
                break;
            case JobRecordKind.Mark when ItemMark.Read(ref parts) is { IsFinal: true } mark:
                table.Completions.Remember(mark);
                table.End(mark);
                break;
            case JobRecordKind.Retime:
                table.Retime(ItemMark.ReadId(ref parts), parts.Number(Limits.LamportTimeMax - 1));
                break;
            case JobRecordKind.Progress:
                Progress.Read(ref parts, table);
                break;
        }
    }

    private void Load(JobRecord record)
    {
        UserEvent happened = _lastEvent = record.Event;
        happened.Position = happened.Position < store.End ? happened.Position : EventStore.NoPosition;
        EventId id = happened.Id;
        if (table.Find(id) is { } known)
        {
            known.Event = happened;
        }
        else if (!table.Completions.Contains(id) && table.QueueOf(happened.Name) is { } queue)
        {
            table.Restore(new Job(id, happened, queue)
            {
                State = record.State,
                AcceptedAt = record.AcceptedAt,
                CameAt = Swim.Member.LongAgo,
                NeedsClaim = record.State.Turn > 0,
                AskAt = Swim.Member.LongAgo,
            });
        }
    }
}

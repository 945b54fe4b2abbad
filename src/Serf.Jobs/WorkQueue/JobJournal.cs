using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Writes the <see cref="JobTable"/> to an append-only file in the event store's directory, and compacts the
/// file when most of it is outdated (<c>docs/protocol/queue.md#journal</c>). A new job needs no sync: the
/// event store has it, and <see cref="JournalProgress.Position"/> says from where to look.
/// </summary>
internal sealed class JobJournal(
    NodeContext node, StoreWriter writer, JobTable table, JournalProgress progress)
    : NodePart(node)
{
    public const string File = "jobs";
    public const byte Version = 1;

    private const int BufferSizeMax = 64 * 1024;

    // The next record still fits into one of the LargeArrays.
    private const int PieceSizeMax = LargeArrays.Size - BufferSizeMax;

    // The file is rewritten at twice the size of the table plus this, so a small table is not rewritten all the time.
    private const int WasteMin = 256 * 1024;

    private static readonly TimeSpan _syncInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(5);

    // The payload of a job that has ended stays in the file for this long at most.
    private static readonly TimeSpan _compactionInterval = TimeSpan.FromHours(1);

    private readonly ByteBuffer _records = new();

    // Unwritten records before those. One array for a burst would be large garbage, which causes full collections.
    private readonly List<ByteBuffer> _pieces = [];
    private Instant _dirtyAt = Instant.Never;
    private Instant _compactAt = Instant.Never;
    private Instant _lastAt;
    private bool _isFlushQueued;
    private bool _needsSync;

    // On the thread of the store: a write has failed, so later records would follow a gap.
    private bool _hasGap;

    public JournalProgress Progress => progress;

    /// <summary>The bytes in the file; null if it must be written anew.</summary>
    public long? FileSize { get; set; }

    /// <summary>Why the last write has failed; null if it has not.</summary>
    public string? Error { get; private set; }

    public override Instant Deadline => Instant.Min(_dirtyAt, _compactAt);

    /// <summary>About the bytes that a compacted file needs.</summary>
    private long NeededSize => table.JobSize + table.CopySize + (sizeof(ulong) * table.Completions.Count)
        + (EndedDelays.EntrySize * table.EndedDelays.Count);

    /// <summary>Something has changed that need not be written at once.</summary>
    public void OnChanged() => _dirtyAt = Instant.Min(_dirtyAt, _lastAt + _syncInterval);

    /// <param name="userEvent">That of the job, which saves unpacking it.</param>
    public void Write(Job job, UserEvent userEvent)
    {
        new JobRecord(userEvent, job.AcceptedAt, job.State).Write(_records);
        _needsSync |= job.Queue.IsDeclared;
        OnChanged();
        if (_records.Length >= BufferSizeMax)
        {
            FlushSoon();
        }

        if (_records.Length >= PieceSizeMax)
        {
            EndPiece();
        }
    }

    public void Write(WaitingEvent copy)
    {
        copy.Record.Write(_records, kind: JobRecordKind.WaitingCopy);
        _needsSync = true;
        FlushSoon();
    }

    public void WriteState(Job job)
    {
        int start = StoreRecord.Begin((byte)JobRecordKind.State, _records);
        JobCompletion.WriteId(job.Id, _records);
        job.State.Write(_records);
        End(start);
    }

    public void Write(JobCompletion completion) => End(Begin(completion, _records));

    public void Write(Tombstones tombstones)
    {
        tombstones.Write(_records);
        _needsSync = true;
        FlushSoon();
    }

    public void Write(in StoreRecord record)
    {
        _records.Write(record.Whole);
        _needsSync = true;
        FlushSoon();
    }

    public void WriteEndedDelay(EventId id, ulong digest)
    {
        int start = StoreRecord.Begin((byte)JobRecordKind.EndedDelays, _records);
        Varint.Write(BlockChecksums.BlockOf(id.Time), _records);
        Varint.WriteFixed(id.Hash, sizeof(ulong), _records);
        Varint.WriteFixed(digest, sizeof(ulong), _records);
        End(start);
    }

    public void WriteRetime(EventId stored, ulong time)
    {
        int start = StoreRecord.Begin((byte)JobRecordKind.Retime, _records);
        JobCompletion.WriteId(stored, _records);
        Varint.Write(time, _records);
        End(start);
    }

    public void Write(JobQueue queue)
    {
        Write(queue, _records);
        _needsSync = true;
        FlushSoon();
    }

    /// <summary>Writes and syncs everything so far.</summary>
    /// <param name="onCompleted">Runs afterwards, also if the disk has failed; see <see cref="Error"/>.</param>
    public void Sync(Action<Instant>? onCompleted = null)
    {
        _needsSync = true;
        Save(onCompleted);
    }

    public override void Advance(Instant now)
    {
        _lastAt = now;
        _dirtyAt = Instant.Never;
        if (_compactAt <= now)
        {
            _compactAt = Instant.Never;
            FileSize = null;
        }
        else
        {
            CompactLater(now);
        }

        Save(onCompleted: null);
    }

    /// <summary>The file may have the payloads of jobs that have ended, or of copies that have expired.</summary>
    public void CompactLater(Instant now) => _compactAt = Instant.Min(_compactAt, now + _compactionInterval);

    private static void Write(JobQueue queue, ByteBuffer output)
    {
        queue.Write(output);
        queue.IsUnsaved = false;
    }

    private static int Begin(JobCompletion completion, ByteBuffer output)
    {
        int start = StoreRecord.Begin((byte)JobRecordKind.Completion, output);
        completion.Write(output);
        return start;
    }

    private void End(int start)
    {
        StoreRecord.End(start, _records);
        _needsSync = true;
        FlushSoon();
    }

    // The records of one call of the node share a write.
    private void FlushSoon()
    {
        OnChanged();
        if (!_isFlushQueued)
        {
            _isFlushQueued = true;
            Node.Later(_ =>
            {
                _isFlushQueued = false;
                Append(syncs: false, onCompleted: null);
            });
        }
    }

    private void Save(Action<Instant>? onCompleted)
    {
        if (FileSize is null || FileSize > (2 * NeededSize) + WasteMin)
        {
            Compact(onCompleted);
        }
        else
        {
            table.Queues.FindAll(static queue => queue.IsUnsaved).ForEach(queue => Write(queue, _records));
            progress.Write(table, _records);
            Append(_needsSync, onCompleted);
        }

        _needsSync = false;
    }

    private void EndPiece()
    {
        ByteBuffer piece = new();
        _records.MoveTo(piece);
        _pieces.Add(piece);
    }

    private void DropUnwritten()
    {
        _pieces.Clear();
        _records.Clear();
    }

    private void Append(bool syncs, Action<Instant>? onCompleted)
    {
        if (FileSize is null || (_pieces.Count == 0 && _records.Length == 0))
        {
            DropUnwritten();
            return;
        }

        if (_records.Length >= BufferSizeMax)
        {
            EndPiece();
        }

        ByteBuffer[] pieces = [.. _pieces];
        byte[] rest = _records.Written.ToArray();
        DropUnwritten();
        FileSize += rest.Length;
        foreach (ByteBuffer piece in pieces)
        {
            FileSize += piece.Length;
        }

        writer.Run((store, _) =>
        {
            if (_hasGap)
            {
                return onCompleted;
            }

            string? error = AppendToFile(store.Directory, pieces, rest);
            if (error is null && syncs)
            {
                error = store.Directory.Sync(File);
            }

            _hasGap = error is not null;
            if (error is not null)
            {
                return now => EndWrite(error, onCompleted, now);
            }

            return pieces.Length == 0 ? onCompleted : now => Reuse(pieces, onCompleted, now);
        });
    }

    private static string? AppendToFile(IStoreDirectory directory, ByteBuffer[] pieces, byte[] rest)
    {
        foreach (ByteBuffer piece in pieces)
        {
            if (directory.Append(File, piece.Written) is { } error)
            {
                return error;
            }
        }

        return rest.Length == 0 ? null : directory.Append(File, rest);
    }

    // Not on the thread of the store, because each thread has its own spare arrays.
    private static void Reuse(ByteBuffer[] pieces, Action<Instant>? onCompleted, Instant now)
    {
        Array.ForEach(pieces, static piece => piece.Dispose());
        onCompleted?.Invoke(now);
    }

    private void Compact(Action<Instant>? onCompleted)
    {
        using ByteBuffer head = new();
        int start = StoreRecord.Begin((byte)JobRecordKind.Head, head);
        head.WriteByte(Version);
        StoreRecord.End(start, head);
        progress.Write(table, head);
        table.Queues.ForEach(queue => Write(queue, head));
        table.Completions.VisitRecent(completion =>
        {
            if (table.AwaitsJob(completion))
            {
                StoreRecord.End(Begin(completion, head), head);
            }
        });
        table.EndedDelays.WriteAll(head);
        JournalSnapshot snapshot = new(head.Written, table);
        DropUnwritten();
        FileSize = 0;
        writer.Run((store, _) =>
        {
            string? error = store.Directory.ReplaceInPieces(File, snapshot.Pieces());
            _hasGap = error is not null;
            return now =>
            {
                FileSize += snapshot.Size;
                EndWrite(error, onCompleted, now);
            };
        });
    }

    private void EndWrite(string? error, Action<Instant>? onCompleted, Instant now)
    {
        if (error is not null)
        {
            if (Error is null && table.HasQueues)
            {
                Node.Log.Write(LogLevel.Err, $"serf: Work queue: jobs are kept only in memory: {error}");
            }

            FileSize = null;
            _lastAt = now + _retryInterval;
            _dirtyAt = now + _retryInterval;
        }

        Error = error;
        onCompleted?.Invoke(now);
    }
}

/// <summary>What the journal records besides the table.</summary>
internal sealed class JournalProgress
{
    /// <summary>Workers whose return a node awaits after its restart.</summary>
    private const int RememberedWorkerCountMax = 1024;

    /// <summary>The table has seen all events before this position of the event store.</summary>
    public ulong Position { get; set; }

    /// <summary>A release without a journal has written the events before this position.</summary>
    public ulong InheritedEnd { get; set; }

    /// <summary>The other workers that were alive, see <see cref="EventOrigin.HashOf"/>.</summary>
    public List<uint> Workers { get; set; } = [];

    /// <summary>The least support among the members; null if the node has met none.</summary>
    public MarkSupport? MarkSupport { get; set; }

    /// <summary>Earlier Lamport times were stored by a release that drops the <see cref="EventClass"/>.</summary>
    public ulong? ClassesFrom { get; set; }

    public void Read(ref VarintReader parts, JobTable table)
    {
        // Their own records follow, unless an earlier release has written this one.
        MarkSupport = null;
        ClassesFrom = null;
        Position = parts.Number();
        InheritedEnd = parts.Number();
        Workers = [];
        table.UnknownUntil = parts.Number();
        table.Completions.Floor = parts.Number();
        while (parts.Rest.Length >= sizeof(uint))
        {
            Workers.Add((uint)parts.Fixed(sizeof(uint)));
        }
    }

    public void Write(JobTable table, ByteBuffer output)
    {
        int start = StoreRecord.Begin((byte)JobRecordKind.Progress, output);
        Varint.Write(Position, output);
        Varint.Write(InheritedEnd, output);
        Varint.Write(table.UnknownUntil, output);
        Varint.Write(table.Completions.Floor, output);
        Workers[..Math.Min(Workers.Count, RememberedWorkerCountMax)]
            .ForEach(worker => Varint.WriteFixed(worker, sizeof(uint), output));
        StoreRecord.End(start, output);
        if (MarkSupport is { } support)
        {
            start = StoreRecord.Begin((byte)JobRecordKind.MarkSupport, output);
            output.WriteByte((byte)support);
            StoreRecord.End(start, output);
        }

        if (ClassesFrom is { } classesFrom)
        {
            start = StoreRecord.Begin((byte)JobRecordKind.WaitingProgress, output);
            Varint.Write(table.UnindexedEnd, output);
            Varint.Write(classesFrom, output);
            StoreRecord.End(start, output);
        }
    }
}

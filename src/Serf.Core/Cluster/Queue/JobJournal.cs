using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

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
    private const int WasteMin = 256 * 1024;

    private static readonly TimeSpan _syncInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(5);

    private readonly ByteBuffer _records = new();
    private Instant _dirtyAt = Instant.Never;
    private Instant _lastAt;
    private bool _isFlushQueued;
    private bool _needsSync;

    // On the thread of the store: a write has failed, so later records would follow a gap.
    private bool _hasGap;

    public JournalProgress Progress => progress;

    /// <summary>The bytes in the file; null if it must be written anew.</summary>
    public long? FileSize { get; set; }

    /// <summary>Why the last write has failed; null if it has not.</summary>
    public string? Fault { get; private set; }

    public override Instant Deadline => _dirtyAt;

    /// <summary>Something has changed that need not be written at once.</summary>
    public void NoteChange() => _dirtyAt = Instant.Min(_dirtyAt, _lastAt + _syncInterval);

    public void Write(Job job)
    {
        JobRecord.Of(job).Write(_records);
        _needsSync |= job.Queue.IsDeclared;
        NoteChange();
        if (_records.Length >= BufferSizeMax)
        {
            FlushSoon();
        }
    }

    public void WriteState(Job job)
    {
        int start = StoreRecord.Begin((byte)JobRecordKind.State, _records);
        ItemMark.WriteId(job.Id, _records);
        job.State.Write(_records);
        End(start);
    }

    public void Write(ItemMark mark)
    {
        int start = StoreRecord.Begin((byte)JobRecordKind.Mark, _records);
        mark.Write(_records);
        End(start);
    }

    public void Write(ulong block, ulong[] keys)
    {
        JobRecord.WriteTombstones(block, keys, _records);
        _needsSync = true;
        FlushSoon();
    }

    public void WriteRetime(EventId stored, ulong time)
    {
        int start = StoreRecord.Begin((byte)JobRecordKind.Retime, _records);
        ItemMark.WriteId(stored, _records);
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
    /// <param name="ended">Runs afterwards, also if the disk has failed; see <see cref="Fault"/>.</param>
    public void Sync(Action<Instant>? ended = null)
    {
        _needsSync = true;
        Save(ended);
    }

    public override void Advance(Instant now)
    {
        (_lastAt, _dirtyAt) = (now, Instant.Never);
        Save(ended: null);
    }

    private static void Write(JobQueue queue, ByteBuffer output)
    {
        queue.Write(output);
        queue.IsUnsaved = false;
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
        NoteChange();
        if (!_isFlushQueued)
        {
            _isFlushQueued = true;
            Node.Later(_ =>
            {
                _isFlushQueued = false;
                Append(syncs: false, ended: null);
            });
        }
    }

    private void Save(Action<Instant>? ended)
    {
        long needed = table.JobSize + table.UnhandledSize + (sizeof(ulong) * table.Completions.Count);
        if (FileSize is null || FileSize > (2 * needed) + WasteMin)
        {
            Compact(ended);
        }
        else
        {
            table.Queues.FindAll(static queue => queue.IsUnsaved).ForEach(queue => Write(queue, _records));
            progress.Write(table, _records);
            Append(_needsSync, ended);
        }

        _needsSync = false;
    }

    private void Append(bool syncs, Action<Instant>? ended)
    {
        byte[] bytes = FileSize is null ? [] : _records.Written.ToArray();
        _records.Clear();
        FileSize += bytes.Length;
        if (bytes.Length == 0)
        {
            return;
        }

        writer.Run((store, _) =>
        {
            string? fault =
                _hasGap ? null : store.Folder.Append(File, bytes) ?? (syncs ? store.Folder.Sync(File) : null);
            _hasGap |= fault is not null;
            return fault is null ? ended : now => EndWrite(fault, ended, now);
        });
    }

    // The node's thread only copies references. The thread of the store encodes them.
    private void Compact(Action<Instant>? ended)
    {
        ByteBuffer output = new();
        int start = StoreRecord.Begin((byte)JobRecordKind.Head, output);
        output.WriteByte(Version);
        StoreRecord.End(start, output);
        progress.Write(table, output);
        List<JobRecord> jobs = [];
        foreach (JobQueue queue in table.Queues)
        {
            Write(queue, output);
            jobs.AddRange(new List<Job>([.. queue.Open, .. queue.Failed]).ConvertAll(JobRecord.Of));
        }

        List<(ulong Block, ulong[] Keys)> tombstones = new List<ulong>(table.Completions.Blocks)
            .ConvertAll(block => (block, table.Completions.KeysOf(block)));
        _records.Clear();
        FileSize = 0;
        writer.Run((store, _) =>
        {
            tombstones.ForEach(block => JobRecord.WriteTombstones(block.Block, block.Keys, output));
            jobs.ForEach(job => job.Write(output));
            string? fault = store.Folder.Replace(File, output.Written);
            int size = output.Length;
            output.Dispose();
            _hasGap = fault is not null;
            return now =>
            {
                FileSize += size;
                EndWrite(fault, ended, now);
            };
        });
    }

    private void EndWrite(string? fault, Action<Instant>? ended, Instant now)
    {
        if (fault is not null)
        {
            if (Fault is null && table.HasQueues)
            {
                Node.Log.Write(LogLevel.Err, $"serf: Work queue: jobs are kept only in memory: {fault}");
            }

            (FileSize, _lastAt, _dirtyAt) = (null, now + _retryInterval, now + _retryInterval);
        }

        Fault = fault;
        ended?.Invoke(now);
    }
}

/// <summary>What the journal records besides the table.</summary>
internal sealed class JournalProgress
{
    /// <summary>The table has seen all events before this position of the event store.</summary>
    public ulong Position { get; set; }

    /// <summary>A release without a journal has written the events before this position.</summary>
    public ulong InheritedEnd { get; set; }

    /// <summary>The other workers that were alive, see <see cref="EventOrigin.HashOf"/>.</summary>
    public List<uint> Workers { get; set; } = [];

    public void Read(ref VarintReader parts, JobTable table)
    {
        (Position, InheritedEnd, Workers) = (parts.Number(), parts.Number(), []);
        (table.UnknownUntil, table.Completions.Floor) = (parts.Number(), parts.Number());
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
        Workers[..Math.Min(Workers.Count, Limits.RememberedWorkerCountMax)]
            .ForEach(worker => Varint.WriteFixed(worker, sizeof(uint), output));
        StoreRecord.End(start, output);
    }
}

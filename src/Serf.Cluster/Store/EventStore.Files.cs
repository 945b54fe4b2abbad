using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store;

// Syncing, packing, and the repair of damaged files.
internal sealed partial class EventStore
{
    // The records since the last sync. If a sync fails, the disk may have lost them, even though the next
    // sync succeeds.
    private readonly UnsyncedRecords _unsynced = new();
    private bool _mayLackRecords;
    private string? _syncError;

    // The status last reported. An unchanged status is not reported again.
    private StoreStatus? _lastStatus;

    /// <summary>Called on the thread of the store after damage was found or repaired.</summary>
    public Action? Repaired
    {
        set => _repair.Changed = value;
    }

    /// <summary>Called on the thread of the store after <see cref="Sync"/> has synced new records.</summary>
    public Action? Synced { get; set; }

    /// <summary>Events of some file are missing, and members are asked for them.</summary>
    public bool HasDamage => _repair.HasDamage;

    /// <summary>Events of damaged files that are still missing.</summary>
    public int MissingCount => _repair.MissingCount;

    /// <summary>
    /// Gives up on the events that are still missing in damaged files, because no member has them. Handlers
    /// skip them.
    /// </summary>
    public void GiveUpMissing() => EndRepair(givesUp: true);

    /// <summary>Accepts the events that belong to damaged files.</summary>
    public void Repair(IReadOnlyList<UserEvent> events)
    {
        foreach (UserEvent userEvent in events)
        {
            // A file has this node's early events under their stored times.
            if (AsStored(userEvent) is { } stored)
            {
                if (OfferForRepair(stored))
                {
                    continue;
                }
            }

            _ = OfferForRepair(userEvent);
        }

        EndRepair();
    }

    /// <summary>Called when files of the store have been deleted.</summary>
    public void RestoreHead() => _ = WriteHead();

    /// <returns>Null if nothing has changed since the last call.</returns>
    internal StoreStatus? TakeStatus()
    {
        ulong total = Sums.TotalFrom(BlockChecksums.BlockOf(Floor));
        StoreStatus status = new(
            Sums.Changes!, total, Floor, HasDamage, HasDamage ? MissingCount : 0, Start, _segments[^1].First,
            SafeFrom, ExpiredBefore, DiskError);
        if (status.Changes.Count == 0 && status == _lastStatus)
        {
            return null;
        }

        Sums.Changes = new BlockChecksums();
        _lastStatus = status with { Changes = Sums.Changes };
        return status;
    }

    /// <summary>
    /// Raises the Lamport times of each sender's last event to those of the events in damaged files.
    /// </summary>
    internal void RecordLastTimes(Dictionary<uint, ulong> times) =>
        _segments.ForEach(segment => segment.Damage?.RecordLastTimes(times));

    /// <summary>Calls back when the file with the event at a position has been repaired.</summary>
    /// <returns>False if the file is intact, or if its missing events are lost.</returns>
    public bool WaitFor(ulong position, Action whole)
    {
        if (position >= End)
        {
            return false;
        }

        return _repair.WaitFor(SegmentOf(position), whole);
    }

    /// <summary>Makes everything written so far survive a power failure.</summary>
    public string? Sync()
    {
        SavePostponed();
        if (_head.IsUnwritten)
        {
            _ = WriteHead();
        }

        _index.Write(_segments[^1].First);
        if (_isSynced)
        {
            return null;
        }

        string? error = SyncFile(_segments[^1].Size);
        if (error is null)
        {
            _isSynced = true;
            Synced?.Invoke();
        }

        return error;
    }

    /// <summary>Finds out whether the disk takes writes, with some that change nothing.</summary>
    /// <returns>Null, or the reason why it does not.</returns>
    public string? WriteTest()
    {
        // On a full disk, a short record may still fit into the last block of its file. A new head needs a new block.
        if (WriteHead() is { } error)
        {
            return error;
        }

        _output.Clear();
        RecordContent.WriteTime(_segments[^1].NewestAt, _output);
        return WriteOutput(syncs: true);
    }

    // If the write or its sync fails, the records are not in the last file.
    private string? AppendToFile(ReadOnlySpan<byte> records, bool syncs)
    {
        StoreSegment last = _segments[^1];

        // Also if the records are synced here: the next call of Sync must still report them.
        _isSynced = false;
        if (_directory.Append(last.File, records) is { } unwritten)
        {
            return unwritten;
        }

        _unsynced.Add(records);
        if (!syncs)
        {
            return null;
        }

        string? error = SyncFile(last.Size + records.Length);
        if (error is not null)
        {
            // If this fails too, the next sync replaces the file.
            _ = _directory.Truncate(last.File, last.Size);
            _unsynced.RemoveLast(records.Length);
        }

        return error;
    }

    /// <param name="size">Bytes of the last file.</param>
    private string? SyncFile(long size)
    {
        string file = _segments[^1].File;

        // After a failure, the success of another sync would prove nothing.
        if (!_mayLackRecords)
        {
            _syncError = _directory.Sync(file);
        }

        if (_syncError is not null)
        {
            _mayLackRecords = (WriteAgain(size) ?? _directory.Sync(file)) is not null;
            if (_mayLackRecords)
            {
                return _syncError;
            }

            _log.Write(LogLevel.Warn, $"serf: Event store: {_syncError}. Rewrote the last events");
        }

        _unsynced.Clear();
        return null;
    }

    // Replaces the last file with a new one, made of its synced part and the later records from memory.
    private string? WriteAgain(long size)
    {
        StoreSegment last = _segments[^1];
        int synced = (int)size - _unsynced.Length;
        using ByteBuffer content = new();
        if (synced > 0 && _directory.Read(last.File, 0, synced, content) is { } error)
        {
            return error;
        }

        if (content.Length < synced)
        {
            return $"{last.File} is too short: {content.Length} of {synced} bytes";
        }

        _unsynced.CopyTo(content);
        return _directory.Replace(last.File, content.Written);
    }

    private void FinishSegment()
    {
        if (Sync() is { } reason)
        {
            // Accept events anyway. Only a power failure could lose the events of this file.
            _log.Write(LogLevel.Err, $"serf: Event store: {reason}");
        }

        _head.FinishedEnd = TimeMax + 1;
        _ = WriteHead();
        BeginSegment();
        _hasFinished = true;
    }

    private void BeginSegment()
    {
        _segments[^1].HasIndex |= _index.IsWritten;
        _segments.Add(new StoreSegment(End, isPacked: false));
        _index.Forget();
        _unsynced.Clear();
        _mayLackRecords = false;
    }

    /// <returns>Whether the event belongs to a damaged file.</returns>
    private bool OfferForRepair(UserEvent userEvent)
    {
        int start = _output.Length;
        EventRecord.Write(userEvent, userEvent.AcceptedAt, _output);
        bool isTaken = _repair.TryTake(userEvent.Id, _output.Written[start..]);
        _output.Truncate(start);
        return isTaken;
    }

    private void EndRepair(bool givesUp = false)
    {
        if (_repair.Finish(givesUp))
        {
            Forget();
        }
    }

    // Files were replaced.
    private void Forget()
    {
        Sums.DropBefore(BlockChecksums.BlockOf(Floor));
        _known.Forget();
        _chunks.Forget();
    }

    private void Pack(int index)
    {
        StoreSegment open = _segments[index];
        List<EventId> ids = new(open.Count);
        _output.Clear();

        // A buffer that doubles would take several times the size of the file. Random bytes grow a little when they
        // are packed, and the table follows them.
        int size = (int)Math.Min(open.Size, Limits.StoreFileSizeMax);
        _ = _output.GetSpan(size + (size / 32));
        StoreSegment? packed = SegmentPacker.Pack(open, chunk => ReadChunk(open, chunk, ids), _output);
        if (packed is null || ids.Count != open.Count)
        {
            // The segment stays unpacked, so that its other chunks can still be read.
            _packFrom = open.End;
            if (_repair.TryBegin(index))
            {
                Forget();
                EndRepair();
            }

            return;
        }

        // The identities come first: they are valid for both forms.
        string? error = StoreIndex.Replace(_directory, open.First, ids, packed)
            ?? _directory.Replace(packed.File, _output.Written);
        _output.Clear();
        if (error is not null)
        {
            _log.Write(LogLevel.Warn, $"serf: Event store: {error}");
            return;
        }

        packed.FirstChunkNumber = open.FirstChunkNumber;
        _segments[index] = packed;
        _chunks.Forget();
        _directory.Remove(open.File);
    }

    // Files of earlier versions have no accompanying file of identities.
    private void IndexNext()
    {
        if (_segments.Find(segment => segment is { IsPacked: true, HasIndex: false }) is not { } next)
        {
            return;
        }

        List<EventId> ids = ReadIds(next);
        next.HasIndex = true;
        if (ids.Count != next.Count)
        {
            return;
        }

        if (StoreIndex.Replace(_directory, next.First, ids, next) is { } error)
        {
            _log.Write(LogLevel.Warn, $"serf: Event store: {error}");
        }
    }

    private List<EventId> ReadIds(StoreSegment segment)
    {
        List<EventId> ids = new(segment.Count);
        for (int chunk = 0; chunk < segment.Chunks.Length; chunk++)
        {
            _ = ReadChunk(segment, chunk, ids);
        }

        return ids;
    }

    private ReadOnlySpan<byte> ReadChunk(StoreSegment segment, int chunk, List<EventId> ids)
    {
        ReadOnlySpan<byte> records = _chunks.Read(segment, chunk);
        ReadOnlySpan<byte> rest = records;
        while (StoreRecord.TryRead(ref rest, out StoreRecord record))
        {
            if (EventRecord.TryRead(record, out EventRecord eventRecord))
            {
                ids.Add(eventRecord.Id);
            }
        }

        return records;
    }
}

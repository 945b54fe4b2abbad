using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Store.Format;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store;

// Before a full store drops a file, it reduces finished jobs to their IDs (docs/protocol/event-store.md#compaction).
internal sealed partial class EventStore
{
    // Each event that follows a compacted job begins a chunk, and the table of the chunks stays in memory.
    private const int CompactedChunkCountMax = 4096;

    /// <summary>No later event has been compacted. 0 if none has.</summary>
    public ulong CompactedUntil
    {
        get
        {
            ulong time = 0;
            foreach (StoreSegment segment in _segments)
            {
                if (segment.IsCompacted)
                {
                    time = Math.Max(time, segment.TimeMax);
                }
            }

            return time;
        }
    }

    /// <summary>Whether the position is in a file that has only the IDs of some jobs.</summary>
    public bool IsCompactedAt(ulong position) => position < End && SegmentOf(position).IsCompacted;

    /// <summary>
    /// Lists the files that may be compacted, oldest first. The newer half of the store stays whole, for the history
    /// and for handlers of all events. Otherwise the IDs of a busy queue would in time fill the store.
    /// </summary>
    public List<OldFile> ListOldFiles()
    {
        List<OldFile> files = [];
        long laterSize = Size;
        foreach (StoreSegment segment in _segments)
        {
            laterSize -= SizeOf(segment);
            if (laterSize < _options.SizeMax / 2)
            {
                break;
            }

            if (CanCompact(segment))
            {
                SortedSet<ulong> blocks = [];
                foreach (ref readonly StoreSegment.BlockPart part in segment.Parts)
                {
                    blocks.Add(part.Block);
                }

                files.Add(new OldFile(segment.First, blocks, segment.TombstoneSum));
            }
        }

        return files;
    }

    /// <summary>Compacts files until the store has room. If that is not enough, drops the oldest.</summary>
    public void Compact(FinishedJobs jobs)
    {
        foreach (OldFile file in jobs.Files)
        {
            if (!IsOverfull)
            {
                break;
            }

            // The file may have been dropped, or found damaged, since it was listed.
            int index = _segments.FindIndex(segment => segment.First == file.First);
            if (index < 0 || !CanCompact(_segments[index]))
            {
                continue;
            }

            if (CompactFile(index, file, jobs) is { } error)
            {
                _log.Write(LogLevel.Warn, $"serf: Event store: cannot compact finished jobs: {error}");
                break;
            }

            _segments[index].TombstoneSum = file.TombstoneSum;
        }

        DropExcess(mayCompact: false);
    }

    // Without the file of the identities, the events that the result lacks would be forgotten.
    private static bool CanCompact(StoreSegment segment) => segment is { IsPacked: true, HasIndex: true, Damage: null };

    /// <returns>Null, or the reason why the new file was not written.</returns>
    private string? CompactFile(int index, OldFile file, FinishedJobs jobs)
    {
        StoreSegment old = _segments[index];
        using ByteBuffer records = new();
        using ByteBuffer output = new();
        List<EventId> ids = StoreIndex.Read(
            _directory, new StoreFile(StoreIndex.FileOf(old.First), StoreIndex.SizeOf(old.Count)), table: null);
        StoreSegment? open = CopyCompacted(old, ids, jobs, FindCompactedIds(index, file.Blocks), records);
        if (open is null || open.Chunks.Length > CompactedChunkCountMax)
        {
            return null;
        }

        // A small gain is not worth a write, nor the loss of the jobs' history.
        StoreSegment? packed = SegmentPacker.Pack(open, ReadOpenChunk, output);
        if (packed is null || SizeOf(packed) > SizeOf(old) / 8 * 7)
        {
            return null;
        }

        // Both forms have the same positions, identities and sums, so a crash may leave either.
        if (_directory.Replace(packed.File, output.Written) is { } error)
        {
            return error;
        }

        // The chunks have new boundaries, so a reader of the history begins the file again.
        packed.FirstChunkNumber = old.FirstChunkNumber + old.Chunks.Length;
        _segments[index] = packed;
        Forget();
        return StoreIndex.Replace(_directory, packed.First, ids, packed);

        ReadOnlySpan<byte> ReadOpenChunk(int chunk) =>
            records.Written.Slice((int)open.Chunks[chunk].Offset, open.Chunks[chunk].Size);
    }

    // The history of a job may be in a later file than the job.
    private HashSet<EventId> FindCompactedIds(int endIndex, SortedSet<ulong> blocks)
    {
        HashSet<EventId> ids = [];
        foreach (StoreSegment segment in _segments.GetRange(0, endIndex).FindAll(static one => one.IsCompacted))
        {
            foreach (ref readonly StoreSegment.BlockPart part in segment.Parts)
            {
                if (!blocks.Contains(part.Block))
                {
                    continue;
                }

                ReadOnlySpan<byte> records = _chunks.Read(segment, part.Chunk);
                while (StoreRecord.TryRead(ref records, out StoreRecord record))
                {
                    if (record.Kind == StoreRecord.ExcludedKind && RecordContent.Of(record) is { } content)
                    {
                        ids.Add(content.Id);
                    }
                }
            }
        }

        return ids;
    }

    /// <param name="ids">The identities at the positions of the file.</param>
    /// <param name="compacted">The jobs whose history is left out. It receives those of this file.</param>
    /// <returns>The table of the output; null if the file cannot be read whole, and so needs a repair.</returns>
    private StoreSegment? CopyCompacted(
        StoreSegment old, List<EventId> ids, FinishedJobs jobs, HashSet<EventId> compacted, ByteBuffer output)
    {
        StoreSegment open = new(old.First, isPacked: false) { IsCompacted = true };
        bool followsCompacted = false;
        for (int chunk = 0; chunk < old.Chunks.Length; chunk++)
        {
            ReadOnlySpan<byte> records = _chunks.Read(old, chunk);
            int unreadSize = old.Chunks[chunk].RawSize;
            while (StoreRecord.TryRead(ref records, out StoreRecord record))
            {
                unreadSize -= record.Whole.Length;
                if (followsCompacted && record.Kind is (StoreRecord.SenderKind or StoreRecord.CopyKind))
                {
                    continue;
                }

                RecordContent? content = RecordContent.Of(record);
                EventId id = content?.Id ?? default;
                bool isFinished = EventRecord.TryRead(record, out EventRecord job) && jobs.MayCompact(id, job);
                bool isIdOnly = record.Kind == StoreRecord.ExcludedKind && open.Count < ids.Count
                    && ids[open.Count] == id;
                followsCompacted = isFinished || isIdOnly;
                if (followsCompacted)
                {
                    compacted.Add(id);
                    open.WriteIdOnly(id, output);
                }
                else if (SubjectOfHistory(record) is not { } subject || !compacted.Contains(subject))
                {
                    output.Write(record.Whole);
                    open.Add(record, content);
                }
            }

            if (unreadSize != 0)
            {
                return null;
            }
        }

        if (open.Count != old.Count || ids.Count != old.Count)
        {
            return null;
        }

        open.NewestAt = old.NewestAt;
        open.GotAt = old.GotAt;
        open.OldSince = old.OldSince;
        return open;
    }

    /// <returns>The event whose run, signer or completion the record has; null for any other record.</returns>
    private static EventId? SubjectOfHistory(in StoreRecord record)
    {
        if (AuxiliaryRecords.TryRead(record, out EventId run, out _))
        {
            return run;
        }

        if (AuxiliaryRecords.ReadSigner(record, out EventId signed) is not null)
        {
            return signed;
        }

        if (AuxiliaryRecords.ReadCompletion(record, out _) is { Outcome: not JobOutcome.Retimed } completion)
        {
            return completion.Id;
        }

        return null;
    }
}

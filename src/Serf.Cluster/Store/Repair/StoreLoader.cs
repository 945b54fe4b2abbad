using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store.Repair;

/// <summary>Opens the files of an event store, even after a crash or a power failure.</summary>
internal static class StoreLoader
{
    /// <exception cref="SerfException">The files cannot be read, or a later version has written
    /// them.</exception>
    public static EventStore Open(IStoreDirectory directory, StoreOptions options, ILog log)
    {
        bool lacksEvents = StoreSalvage.Find(directory, UnsavedLog.File) is not null;
        UnsavedProgress? unsaved = UnsavedProgress.Find(directory);
        if (options.IsDefault)
        {
            FallbackDirectory opened = new(directory, log) { IsOpening = true };
            opened.Recover();
            directory = opened;
        }

        StoreHeader head = ReadHead(directory, options, log);
        head.IsStale |= lacksEvents && unsaved is null;
        EventStore store = new(directory, options, head, OpenSegments(directory, head, log), log);
        if (lacksEvents || unsaved is not null)
        {
            TakeMarkers(directory, store, head, unsaved ?? default);
        }

        store.Isolate();
        if (directory is FallbackDirectory fallback)
        {
            // The writer syncs within a second.
            fallback.IsOpening = false;
            return store;
        }

        // An agent that was killed may have left an event of its own that is not synced. Peers can fetch it
        // from now on. If the sync fails, the writer repeats and reports it.
        _ = store.Sync();
        return store;
    }

    private static List<StoreSegment> OpenSegments(IStoreDirectory directory, StoreHeader head, ILog log)
    {
        StoreRepair.Resume(directory);
        List<StoreSegment> segments = [];

        // A damaged head has lost the floor.
        bool isGap = head is { Start: > 0, Floor: 0 };
        List<SegmentFiles> found = FindSegments(directory, head);
        for (int index = 0; index < found.Count; index++)
        {
            SegmentFiles files = found[index];
            ulong end = index + 1 < found.Count ? found[index + 1].First : ulong.MaxValue;
            if (OpenSegment(directory, files, end, log) is not { } segment)
            {
                isGap = true;
                continue;
            }

            isGap |= files.First > (segments.Count > 0 ? segments[^1].End : head.Start);
            if (isGap && segment.Count > 0)
            {
                head.Floor = Math.Max(head.Floor, EndOfGap(segment));
                isGap = false;
            }

            segments.Add(segment);
        }

        if (isGap)
        {
            // No event follows the damaged file. The floor is written, because the next start may no longer
            // see the gap. A full disk must not prevent the start.
            head.Floor = Math.Max(head.Floor, head.FinishedEnd);
            _ = head.Write(directory);
        }

        if (segments.Count == 0 || segments[^1].Damage is not null)
        {
            // New events go to an intact file.
            ulong end = segments.Count == 0 ? head.Start : segments[^1].End;
            segments.Add(new StoreSegment(end, isPacked: false));
        }

        return segments;
    }

    // The markers go only when the head has what they say.
    private static void TakeMarkers(
        IStoreDirectory directory, EventStore store, StoreHeader head, UnsavedProgress unsaved)
    {
        store.SkipUnsaved(unsaved);
        if (head.Write(directory) is null)
        {
            directory.Remove(UnsavedLog.File);
            directory.Remove(unsaved.File);
        }
    }

    private static StoreHeader ReadHead(IStoreDirectory directory, StoreOptions options, ILog log)
    {
        if (StoreHeader.Read(directory, log) is { } head)
        {
            if (head.Node == options.Node)
            {
                return head;
            }

            // The machine or the container has another name now, and its handlers continue where they were. A
            // full disk must not prevent the start.
            log.Write(
                LogLevel.Warn,
                $"serf: The event store belonged to node {head.Node}. Node {options.Node} takes it over");
            uint former = EventOrigin.HashOf(head.Node.Span);
            if (head.Unsent is { } unsent)
            {
                head.Unsent = unsent with { Former = former };
            }

            head.FormerNode = head.Node;
            head.Node = options.Node;
            _ = head.Write(directory);
            return head;
        }

        // Without a head the oldest file shows where the store starts.
        StoreHeader fresh = new() { Node = options.Node };
        List<SegmentFiles> found = FindSegments(directory, fresh);
        fresh.Start = found.Count > 0 ? found[0].First : 0;
        fresh.Unsent = found.Count > 0 ? null : new UnsentRange(0);
        string? error = fresh.Write(directory);
        if (directory.IsFull)
        {
            // The head is written as soon as there is room. No events can be written before then either.
            log.Write(LogLevel.Err, $"serf: Event store: {error}");
            return fresh;
        }

        Check(error);
        return fresh;
    }

    private static List<SegmentFiles> FindSegments(IStoreDirectory directory, StoreHeader head)
    {
        SortedDictionary<ulong, SegmentFiles> found = [];
        foreach (StoreFile file in directory.List())
        {
            bool isIndex = StoreIndex.TryParseName(file.Name, out ulong first);
            bool isPacked = false;
            if (!isIndex && !StoreSegment.TryParseName(file.Name, out first, out isPacked))
            {
                continue;
            }

            // A crash may have left a file that was already dropped, or an open file next to its packed form.
            if (first < head.Start)
            {
                directory.Remove(file.Name);
                continue;
            }

            SegmentFiles files = found.GetValueOrDefault(first, new SegmentFiles(first, null, false, null));
            if (isIndex)
            {
                found[first] = files with { Index = file };
                continue;
            }

            if (files.IsPacked)
            {
                directory.Remove(file.Name);
                continue;
            }

            if (files.Content is { } open)
            {
                directory.Remove(open.Name);
            }

            found[first] = files with { Content = file, IsPacked = isPacked };
        }

        return [.. found.Values.Where(files => files.Content is not null || files.Index?.Size != 0)];
    }

    /// <returns>Null for a damaged file whose events are unknown.</returns>
    private static StoreSegment? OpenSegment(IStoreDirectory directory, SegmentFiles files, ulong end, ILog log)
    {
        StoreSegment segment = new(files.First, files.IsPacked) { Size = files.Content?.Size ?? 0 };
        if (files is { Content: { } packed, IsPacked: true })
        {
            if (TryReadTable(directory, packed, segment))
            {
                segment.HasIndex = files.Index is { } known && known.Size >= StoreIndex.SizeOf(segment.Count);
                return segment;
            }
        }

        StoreSegment table = new(files.First, isPacked: true);
        List<EventId> ids = files.Index is { } index ? StoreIndex.Read(directory, index, table) : [];
        if ((ulong)ids.Count > end - files.First)
        {
            // The later positions belong to the next file.
            ids = ids[..(int)(end - files.First)];
        }

        if (files is { Content: { } open, IsPacked: false })
        {
            if (TryScan(directory, open, segment, ids, files.Index?.Size ?? 0, log))
            {
                return segment;
            }
        }

        if (ids.Count > 0)
        {
            DamagedSegment damage = new(directory, files.Content, files.IsPacked ? table : null, ids);

            // These events are not recorded anywhere else. They must survive a power failure until the file
            // is repaired.
            if (files.IsPacked || files.Content is null)
            {
                _ = directory.Sync(StoreIndex.FileOf(files.First));
            }
            else
            {
                _ = StoreIndex.Replace(directory, files.First, ids, packed: null);
            }

            return StoreRepair.Place(files.First, damage, log);
        }

        if (files.Content is { } lost)
        {
            log.Write(LogLevel.Err, $"serf: Event store: {lost.Name} is damaged, setting it aside");
            Check(directory.Move(lost.Name, StoreRepair.DamagedPrefix + lost.Name));
        }

        return null;
    }

    // Events of a damaged file are not fetched from other members: handlers have run for most of them. This
    // is the first Lamport time that is certainly not among them.
    private static ulong EndOfGap(StoreSegment next)
    {
        ulong block = ulong.MaxValue;
        foreach (ref readonly StoreSegment.BlockPart part in next.Parts)
        {
            // Notes about earlier events add nothing to the sum.
            if (part.Sum != 0)
            {
                block = Math.Min(block, part.Block);
            }
        }

        return Math.Min((block + 1) * BlockChecksums.BlockSize, next.TimeMax + 1);
    }

    private static bool TryReadTable(IStoreDirectory directory, StoreFile file, StoreSegment segment)
    {
        using ByteBuffer bytes = new();
        long start = file.Size - SegmentPacker.TrailerSize;
        if (start < 0 || directory.Read(file.Name, start, SegmentPacker.TrailerSize, bytes) is not null)
        {
            return false;
        }

        if (!SegmentPacker.TryReadTrailer(bytes.Written, out int size, out uint check) || size > start)
        {
            return false;
        }

        bytes.Clear();
        if (directory.Read(file.Name, start - size, size, bytes) is not null)
        {
            return false;
        }

        if (!SegmentPacker.TryReadTable(bytes.Written, check, segment) || segment.Count == 0)
        {
            return false;
        }

        // The table begins where the last chunk ends.
        StoreSegment.Chunk last = segment.Chunks[^1];
        return last.Offset + last.Size == start - size;
    }

    /// <summary>Reads a file that is not packed.</summary>
    /// <param name="ids">
    /// The identities of its events, as far as they are known. If the file is damaged, any other identities
    /// that were found are added.
    /// </param>
    /// <param name="indexSize">Bytes of the file with the identities.</param>
    /// <returns>False if it is damaged.</returns>
    private static bool TryScan(
        IStoreDirectory directory,
        StoreFile file,
        StoreSegment segment,
        List<EventId> ids,
        long indexSize,
        ILog log)
    {
        using ByteBuffer content = new();
        StoreSalvage.Read(directory, file, content);
        ReadOnlySpan<byte> records = content.Written;
        List<EventId> found = [];
        segment.Size = 0;
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            RecordContent? one = RecordContent.Of(record);
            segment.Add(record, one);
            if (one is { IsEvent: true })
            {
                found.Add(one.Value.Id);
            }
        }

        int common = Math.Min(found.Count, ids.Count);
        bool isSame = CollectionsMarshal.AsSpan(found)[..common].SequenceEqual(
            CollectionsMarshal.AsSpan(ids)[..common]);
        ReadOnlySpan<byte> rest = records;
        bool isFollowed = StoreSalvage.TryFind(ref rest, out _);
        bool isCutShort = isSame && ids.Count > found.Count;
        if (isFollowed || isCutShort)
        {
            while (StoreSalvage.TryFind(ref records, out StoreRecord record))
            {
                if (RecordContent.Of(record) is { IsEvent: true } one)
                {
                    found.Add(one.Id);
                }
            }

            // Events whose identities were not written before a crash are the last ones.
            HashSet<EventId> known = [.. ids];
            ids.AddRange(found.FindAll(known.Add));
            return false;
        }

        if (!records.IsEmpty)
        {
            // Otherwise the next record would follow the truncated record, and could not be read.
            log.Write(
                LogLevel.Warn,
                $"serf: Event store: {file.Name} ended in an unfinished write of {records.Length} bytes");
            Check(directory.Truncate(file.Name, segment.Size));
        }

        segment.HasIndex = isSame && indexSize == StoreIndex.SizeOf(found.Count);
        if (!segment.HasIndex)
        {
            segment.HasIndex = StoreIndex.Replace(directory, segment.First, found, packed: null) is null;
        }

        return true;
    }

    private static void Check(string? error)
    {
        if (error is not null)
        {
            throw new SerfException(error);
        }
    }

    /// <param name="Content">Null for a missing file.</param>
    /// <param name="Index">The identities of its events; null for a file of an earlier version.</param>
    private readonly record struct SegmentFiles(
        ulong First, StoreFile? Content, bool IsPacked, StoreFile? Index);
}

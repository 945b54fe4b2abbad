using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store;

/// <summary>
/// The user events that this node has accepted, on disk, each once and in the order of acceptance. An event's
/// position is its number in that order, and never changes. Only one thread may use the object at a time, and
/// calls may block on the disk.
/// </summary>
internal sealed partial class EventStore
{
    /// <summary>The position of an event that is not in any store.</summary>
    public const ulong NoPosition = ulong.MaxValue;

    private readonly IStoreDirectory _directory;
    private readonly StoreOptions _options;
    private readonly ILog _log;
    private readonly StoreHeader _head;
    private readonly List<StoreSegment> _segments;
    private readonly ByteBuffer _output = new();
    private readonly ChunkReader _chunks;

    // The new events in the output buffer, so that their records need not be read again.
    private readonly Queue<WrittenEvent> _written = new();

    private readonly KnownEvents _known;

    // The keys of the last events, by position. A full disk or a small limit drops an event before its copy arrives.
    private readonly ulong[] _lastKeys = new ulong[Limits.PeerEventTimeCount];

    private readonly AgeRetention _ages;
    private readonly AgeCutoff _cutoff;
    private readonly StoreIndex _index;
    private readonly StoreRepair _repair;
    private bool _isSynced;

    // Earlier segments are packed, or cannot be packed because a part of them cannot be read.
    private ulong _packFrom;

    internal EventStore(
        IStoreDirectory directory, StoreOptions options, StoreHeader head, List<StoreSegment> segments, ILog log)
    {
        _directory = directory;
        _options = options;
        _head = head;
        _segments = segments;
        _log = log;
        _chunks = new ChunkReader(directory, segments, log);
        _index = new StoreIndex(directory);
        _repair = new StoreRepair(directory, segments, Sums, log);
        _known = new KnownEvents(_chunks);
        TimeMax = Math.Max(Math.Max(Floor, head.Since), 1) - 1;
        foreach (StoreSegment segment in segments)
        {
            TimeMax = Math.Max(TimeMax, segment.TimeMax);
            foreach (ref readonly StoreSegment.BlockPart part in segment.Parts)
            {
                Sums.Add(part.Block, part.Sum);
            }
        }

        Sums.DropBefore(BlockChecksums.BlockOf(head.Floor));
        _ages = new AgeRetention(options.AgeMax, End);
        _cutoff = new AgeCutoff(options.AgeMax, _ages.Timeout);

        // An agent that was killed may have left events that are not synced yet.
        _isSynced = segments[^1].Size == 0;
        if (segments[^1] is { IsPacked: false, HasIndex: false, Count: > 0 } last)
        {
            // The disk was full.
            _index.Restart(ReadIds(last));
        }

        EndRepair();
    }

    /// <summary>The directory, which the work queue's journal shares.</summary>
    internal IStoreDirectory Directory => Fallback?.Disk ?? _directory;

    /// <inheritdoc cref="StoreOptions.SizeMax"/>
    internal long SizeMax => _options.SizeMax;

    internal StoreOptions Options => _options;

    /// <summary>The position of the oldest event.</summary>
    public ulong Start => _segments[0].First;

    /// <summary>The position that the next event gets.</summary>
    public ulong End => _segments[^1].End;

    /// <summary>
    /// The node has been in a cluster. A store that is empty, or contains only unsent events, does not prove
    /// that.
    /// </summary>
    public bool HasPast =>
        _head.Since > 0 || Lineages.Count > 0 || (End > 0 && _head.Unsent?.From != 0);

    /// <inheritdoc cref="StoreHeader.Since"/>
    public ulong Since => _head.Since;

    /// <summary>The highest Lamport time of all events, including dropped events.</summary>
    public ulong TimeMax { get; private set; }

    /// <summary>Earlier events are not accepted: they may have been dropped already.</summary>
    public ulong Floor => _head.Floor;

    /// <inheritdoc cref="StoreHeader.FormerNode"/>
    public ByteString FormerNode => _head.FormerNode;

    public IReadOnlyList<StoreLineage> Lineages => _head.Lineages;

    /// <summary>Sums of all events, for comparison with other stores.</summary>
    public BlockChecksums Sums { get; } = new() { Changes = new BlockChecksums() };

    /// <summary>Bytes of all segments, and of the files with their identities.</summary>
    public long Size
    {
        get
        {
            long size = 0;
            foreach (StoreSegment segment in _segments)
            {
                size += SizeOf(segment);
            }

            return size;
        }
    }

    /// <summary>
    /// Adds events and assigns their positions. An event that is already in the store, or is older than
    /// <see cref="Floor"/>, is not assigned a position.
    /// </summary>
    /// <param name="now">Milliseconds since 1970.</param>
    /// <param name="areNew">The events are from <see cref="SelectNew"/>.</param>
    /// <remarks>If one of them is of this node, the events are synced too.</remarks>
    /// <returns>Null, or the reason why they were not written. None of them has a position then.</returns>
    public string? Append(ReadOnlySpan<UserEvent> events, long now, bool areNew = false)
    {
        _output.Clear();
        ulong position = End;
        bool syncs = false;
        foreach (UserEvent userEvent in events)
        {
            syncs |= userEvent.IsOwn;
            if (!areNew && !IsInRange(userEvent))
            {
                continue;
            }

            if (WriteEvent(userEvent, now))
            {
                userEvent.Position = position++;
            }
        }

        ulong first = End;
        if (position > first && _ages.IsSpanOver(_segments[^1], now))
        {
            FinishSegment();
        }

        string? error = WriteOutput(syncs);
        if (error is not null)
        {
            foreach (UserEvent userEvent in events)
            {
                userEvent.Position = NoPosition;
            }
        }
        else if (_segments[^1].First == first)
        {
            // The stamps of fetched events are older, so each batch of a catch-up would begin a file.
            _segments[^1].OldestAt = now;
        }

        RememberKeys(events);
        EndRepair();
        return error;
    }

    /// <summary>
    /// Finds the events that <see cref="Append"/> would accept now. After dropping events to make room,
    /// <see cref="Append"/> could no longer detect whether one of these events was among the dropped ones.
    /// </summary>
    public UserEvent[] SelectNew(UserEvent[] events)
    {
        List<UserEvent> found = [];
        foreach (UserEvent userEvent in events.Where(IsInRange))
        {
            if (_known.TryAdd(userEvent.Id))
            {
                found.Add(userEvent);
            }
        }

        _known.Forget();
        return [.. found];
    }

    /// <summary>Reads events in their order, as many as fit into about one chunk.</summary>
    /// <param name="position">Advanced past the last event that was read or found unreadable.</param>
    public void Read(ref ulong position, List<UserEvent> events)
    {
        events.Clear();
        position = Math.Max(position, Start);
        if (position >= End)
        {
            return;
        }

        // A damaged file may be followed by a file without events.
        StoreSegment segment = SegmentOf(position);
        position = Math.Max(position, segment.First);
        if (position >= segment.End)
        {
            return;
        }

        int index = segment.ChunkOf(position);
        ReadOnlySpan<byte> records = _chunks.Read(segment, index);
        ulong next = segment.First + (ulong)segment.Chunks[index].FirstIndex;
        int unreadSize = segment.Chunks[index].RawSize;
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            unreadSize -= record.Whole.Length;
            if (!EventRecord.TryRead(record, out EventRecord eventRecord))
            {
                continue;
            }

            if (next >= position)
            {
                events.Add(eventRecord.ToEvent(next, events.Count > 0 ? events[^1] : null));
            }

            next++;
        }

        ulong end = index + 1 < segment.Chunks.Length
            ? segment.First + (ulong)segment.Chunks[index + 1].FirstIndex
            : segment.End;
        bool lacksOnlyFinishedJobs = segment.IsCompacted && unreadSize == 0;
        if (next >= end || lacksOnlyFinishedJobs)
        {
            position = end;
            return;
        }

        if (_repair.TryBegin(_segments.IndexOf(segment)))
        {
            // A caller that needs these events can wait for them.
            events.Clear();
            Forget();
            EndRepair();
            if (SegmentOf(position).Damage is null)
            {
                // The damage has hit no event, so the repair is over.
                Read(ref position, events);
            }

            return;
        }

        RecordLoss(segment, end - next);
        position = end;
    }

    /// <summary>Copies the events of a range of Lamport times, in the order of their times.</summary>
    /// <param name="from">The first time.</param>
    /// <param name="to">The end of the range, exclusive.</param>
    /// <param name="sizeMax">Bytes after which the copy ends early, but never within one time.</param>
    /// <param name="hiddenFrom">
    /// Events that peers receive under another time are copied under that time. All other events from this
    /// time on are omitted.
    /// </param>
    /// <param name="known">The <see cref="EventId.Mixed"/> of events that are left out.</param>
    /// <param name="compacted">Receives the times of the jobs that are left out, and are not known.</param>
    /// <returns>The first time whose events were not copied.</returns>
    public ulong CopyTimes(
        ulong from, ulong to, int sizeMax, ByteBuffer output, ulong hiddenFrom = ulong.MaxValue,
        HashSet<ulong>? known = null, CompactedJobs? compacted = null)
    {
        List<(ulong Time, int Start, int Size)> found = [];
        using ByteBuffer records = new();
        int start = output.Length;
        int count = 0;
        from = Math.Max(from, Math.Max(Floor, ExpiredBefore));
        int index = Sums.IndexFrom(BlockChecksums.BlockOf(from));
        while (index < Sums.Count)
        {
            ulong block = Sums.At(index).Block;
            if (block * BlockChecksums.BlockSize >= to)
            {
                break;
            }

            found.Clear();
            records.Clear();
            (ulong end, List<EventId> jobs) = Collect(block, (from, to, hiddenFrom), sizeMax, known, found, records);
            foreach (EventId id in jobs)
            {
                if (known?.Contains(id.Mixed) != true)
                {
                    compacted?.Add(id.Time);
                }
            }

            found.Sort();
            for (int next = 0; next < found.Count; next++)
            {
                (ulong time, int offset, int size) = found[next];
                bool isNewTime = next == 0 || found[next - 1].Time != time;
                count++;

                // The receiver must have room for the events of several pieces while they wait for its disk.
                bool isFull = count > Limits.StoreWaitingCountMax / 4 || output.Length - start + size > sizeMax;
                if (isNewTime && isFull && output.Length > start)
                {
                    return time;
                }

                output.Write(records.Written.Slice(offset, size));
            }

            if (end < to)
            {
                // The block may have more.
                from = end;
            }
            else
            {
                index++;
            }
        }

        return to;
    }

    /// <summary>The node has joined a cluster.</summary>
    /// <param name="since">See <see cref="Since"/>.</param>
    /// <returns>Null, or the reason why that was not written.</returns>
    public string? Arrive(ulong since)
    {
        _head.Since = since;
        _head.IsStale = false;
        return WriteHead();
    }

    /// <summary>Replaces the lineages that the store belongs to.</summary>
    /// <returns>Null, or the reason why they were not written.</returns>
    public string? SetLineages(IReadOnlyList<StoreLineage> lineages)
    {
        _head.Lineages.Clear();
        _head.Lineages.AddRange(lineages);
        return WriteHead();
    }

    private static long SizeOf(StoreSegment segment)
    {
        long size = segment.Size + StoreIndex.SizeOf(segment.Count);
        if (segment is { IsCompacted: true, Chunks: [.., StoreSegment.Chunk last] })
        {
            // The identities are followed by a copy of the table, which can be a large part of such a file.
            size += segment.Size - (last.Offset + last.Size);
        }

        return size;
    }

    private void RecordLoss(StoreSegment segment, ulong count)
    {
        if (segment is { Damage: null, IsLossLogged: false })
        {
            segment.IsLossLogged = true;
            _log.Write(
                LogLevel.Err, $"serf: Event store: {count} events cannot be read in {segment.File}");
        }

        // Nothing tells which events these were, so a replay would deliver them again.
        if (segment is { IsPacked: true, HasIndex: false } && Floor <= segment.TimeMax)
        {
            _head.Floor = segment.TimeMax + 1;
            _ = WriteHead();
        }
    }

    // The first segment that ends after a position. If the event at that position was lost, the segment also
    // begins after it.
    private StoreSegment SegmentOf(ulong position) =>
        _segments.Find(segment => segment.End > position) ?? _segments[^1];

    /// <summary>Adds the records of an event to the output buffer, unless the store has it.</summary>
    /// <returns>Whether the event gets a new position.</returns>
    private bool WriteEvent(UserEvent userEvent, long now)
    {
        if (!_known.TryAdd(userEvent.Id))
        {
            return false;
        }

        if (!userEvent.IsOwn && AsStored(userEvent) is { } stored)
        {
            bool isOfDamagedFile = OfferForRepair(stored);
            if (isOfDamagedFile || _known.Has(stored.Id))
            {
                // The records that exclude this copy were lost with a file.
                WriteRenamed(stored, userEvent);
                return false;
            }
        }

        long acceptedAt = userEvent.AcceptedAt == 0 ? now : userEvent.AcceptedAt;
        if (IsNeedlessCopy(userEvent))
        {
            WriteForPeers(userEvent, acceptedAt);
            return false;
        }

        int start = _output.Length;
        EventRecord.Write(userEvent, acceptedAt, _output);
        if (_repair.TryTake(userEvent.Id, _output.Written[start..]))
        {
            // The event returns to its old position.
            _output.Truncate(start);
            return false;
        }

        _written.Enqueue(new WrittenEvent(start, _output.Length, userEvent.Id, acceptedAt));
        ExcludeOriginal(userEvent);
        Cutoff?.Record(userEvent.Origin, now);
        return true;
    }

    /// <param name="sizeMax">Once it has more, it takes no later times. A block of long events has megabytes.</param>
    /// <returns>The end of the times that it has taken, and their compacted jobs.</returns>
    private (ulong End, List<EventId> Compacted) Collect(
        ulong block,
        (ulong From, ulong To, ulong HiddenFrom) times,
        int sizeMax,
        HashSet<ulong>? known,
        List<(ulong Time, int Start, int Size)> found,
        ByteBuffer output)
    {
        HashSet<EventId> withdrawn = [];
        ulong compactedUntil = CompactedUntil;
        List<EventId> compacted = [];
        ulong latest = 0;
        _chunks.Visit(block, block, (in StoreRecord record, ulong _) =>
        {
            bool isSent = record.Kind == StoreRecord.SentKind;
            ulong end = isSent ? times.To : Math.Min(times.To, times.HiddenFrom);
            if (TryReadStoredOrSent(record, out EventRecord eventRecord)
                && BlockChecksums.BlockOf(eventRecord.Time) == block
                && eventRecord.Time >= times.From && eventRecord.Time < end
                && known?.Contains(eventRecord.Id.Mixed) != true)
            {
                int start = output.Length;
                CopyForPeer(record, eventRecord, compactedUntil, output);
                found.Add((eventRecord.Time, start, output.Length - start));
                latest = Math.Max(latest, eventRecord.Time);
                if (output.Length > sizeMax)
                {
                    times.To = latest + 1;
                }
            }
            else if (record.Kind == StoreRecord.ExcludedKind && RecordContent.Of(record) is { Id: EventId id })
            {
                bool isInRange = BlockChecksums.BlockOf(id.Time) == block && id.Time >= times.From && id.Time < end;
                if (isInRange && id.Time <= compactedUntil)
                {
                    compacted.Add(id);
                }
            }
            else if (RecordContent.Of(record) is { IsWithdrawn: true } content)
            {
                withdrawn.Add(content.Id);
            }
        });
        if (withdrawn.Count > 0)
        {
            found.RemoveAll(one => withdrawn.Contains(IdAt(output.Written[one.Start..])));
        }

        return (times.To, compacted.FindAll(id => id.Time < times.To));
    }

    private static void CopyForPeer(
        in StoreRecord record, in EventRecord eventRecord, ulong compactedUntil, ByteBuffer output)
    {
        ulong previous = eventRecord.Origin.PreviousTime;
        if (previous > 0 && previous <= compactedUntil)
        {
            // The peer would wait in vain for a compacted job. It still gets the events in the order of their times.
            UserEvent unchained = eventRecord.ToEvent(NoPosition);
            unchained.Origin = unchained.Origin with { PreviousTime = 0 };
            EventRecord.Write(unchained, eventRecord.AcceptedAt, output);
            return;
        }

        record.CopyAs(StoreRecord.EventKind, output);
        EventRecord.WriteDetails(eventRecord.Time, eventRecord.Sender, eventRecord.Origin.FirstTime, output);
    }

    private static bool TryReadStoredOrSent(in StoreRecord record, out EventRecord eventRecord) =>
        EventRecord.TryRead(record, out eventRecord)
        || EventRecord.TryRead(record, out eventRecord, StoreRecord.SentKind);

    private static EventId IdAt(ReadOnlySpan<byte> records) =>
        StoreRecord.TryRead(ref records, out StoreRecord record)
        && EventRecord.TryRead(record, out EventRecord eventRecord) ? eventRecord.Id : default;

    // Appends the records in the output buffer to the last segment.
    private string? WriteOutput(bool syncs = false)
    {
        if (_output.Length == 0)
        {
            _known.EndBatch();
            return null;
        }

        if (IsFinished(_segments[^1]))
        {
            FinishSegment();
        }

        StoreSegment last = _segments[^1];
        if (AppendToFile(_output.Written, syncs) is { } error)
        {
            _known.Forget();
            _written.Clear();
            return error;
        }

        int end = 0;
        while (_written.TryDequeue(out WrittenEvent written))
        {
            AddRecords(last, _output.Written[end..written.Start]);
            AddEvent(last, written);
            end = written.End;
        }

        AddRecords(last, _output.Written[end..]);
        _known.EndBatch();
        _index.Write(last.First);
        Fallback?.Record(new UnsavedProgress(TimeMax, End));
        return null;
    }

    // The records after the first are those of EventRecord.WriteDetails.
    private void AddEvent(StoreSegment segment, WrittenEvent written)
    {
        RecordContent? content = new RecordContent(written.Id, written.AcceptedAt, IsEvent: true);
        for (ReadOnlySpan<byte> rest = _output.Written[written.Start..written.End]; !rest.IsEmpty; content = null)
        {
            StoreRecord record = StoreRecord.First(rest);
            AddRecord(segment, record, content);
            rest = record.Rest;
        }
    }

    private void AddRecords(StoreSegment segment, ReadOnlySpan<byte> records)
    {
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            AddRecord(segment, record, RecordContent.Of(record));
        }
    }

    private void AddRecord(StoreSegment segment, in StoreRecord record, in RecordContent? content)
    {
        segment.Add(record, content);
        if (content is { IsKnown: true } known)
        {
            Sums.Add(known.Id);
            TimeMax = Math.Max(TimeMax, known.Id.Time);
            if (known.IsEvent)
            {
                _index.Add(known.Id);
            }
        }
        else if (content is { IsWithdrawn: true } withdrawn)
        {
            Sums.Add(BlockChecksums.BlockOf(withdrawn.Id.Time), withdrawn.Sum);
        }
    }

    private bool IsFinished(StoreSegment segment)
    {
        if (segment.IsPacked)
        {
            return true;
        }

        // A file is named after the position of its first event. After a file without events, the next file
        // would have the same name.
        return segment.Size >= _options.FileSize && segment.Count > 0;
    }

    private string? WriteHead() => _head.Write(_directory);

    private bool IsInRange(UserEvent userEvent) =>
        userEvent.LamportTime >= Floor && userEvent.LamportTime < Limits.LamportTimeMax;

    /// <param name="Start">The offset of its records in the output buffer.</param>
    private readonly record struct WrittenEvent(int Start, int End, EventId Id, long AcceptedAt);
}

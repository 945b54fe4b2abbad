using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store.Format;
using Serf.Primitives;

namespace Serf.Cluster.Store.Repair;

/// <summary>
/// A damaged or missing file of the store: the identities of its events, and all of its records that can
/// still be read. The missing events are fetched from other members.
/// </summary>
internal sealed class DamagedSegment
{
    private readonly Dictionary<EventId, int> _indexes = [];
    private readonly ByteBuffer _records = new();
    private readonly bool _isCompacted;

    // The offset of each event among the records. An event that no member still had is listed without a
    // record.
    private readonly (bool IsThere, int Start, int Size)[] _events;

    // Records that are not events, and the number of events before each.
    private readonly List<(int Index, int Start, int Size)> _notes = [];

    /// <param name="file">The rest of the file; null for a missing file.</param>
    /// <param name="table">The chunks of a packed file; null for one that is not packed.</param>
    public DamagedSegment(IStoreDirectory directory, StoreFile? file, StoreSegment? table, List<EventId> ids)
    {
        File = file;
        Ids = ids;
        _isCompacted = table is { IsCompacted: true };
        _events = new (bool IsThere, int Start, int Size)[ids.Count];
        MissingCount = ids.Count;
        for (int index = 0; index < ids.Count; index++)
        {
            _ = _indexes.TryAdd(ids[index], index);
            TimeMax = Math.Max(TimeMax, ids[index].Time);
        }

        if (file is { } rest)
        {
            int last = 0;
            HasRecordsAfterDamage = StoreSalvage.Visit(directory, rest, table, (in StoreRecord record) =>
            {
                RecordContent? content = RecordContent.Of(record);
                if (content is { IsKnown: true } known && _indexes.TryGetValue(known.Id, out int index))
                {
                    Take(index, known.IsEvent ? record.Whole : default);
                    last = index + 1;
                }
                else if (content is not { IsEvent: true })
                {
                    _notes.Add((last, _records.Length, record.Whole.Length));
                    _records.Write(record.Whole);
                }
            });
        }
    }

    public StoreFile? File { get; }

    /// <summary>In the order of their positions.</summary>
    public List<EventId> Ids { get; }

    public int MissingCount { get; private set; }

    /// <summary>Ordinary reads do not reach those, so the file needs a repair even if no event is missing.</summary>
    public bool HasRecordsAfterDamage { get; }

    public ulong TimeMax { get; }

    /// <inheritdoc cref="EventStore.RecordLastTimes"/>
    public void RecordLastTimes(Dictionary<uint, ulong> times)
    {
        ReadOnlySpan<byte> records = _records.Written;
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            if (EventRecord.TryRead(record, out EventRecord eventRecord) && eventRecord.Origin.IsKnown)
            {
                uint sender = eventRecord.Origin.Sender;
                times[sender] = Math.Max(times.GetValueOrDefault(sender), eventRecord.Time);
            }
        }
    }

    /// <summary>Visits the records that are not events.</summary>
    public void VisitNotes(ChunkReader.Visitor visit)
    {
        foreach ((_, int start, int size) in _notes)
        {
            ReadOnlySpan<byte> note = _records.Written.Slice(start, size);
            if (StoreRecord.TryRead(ref note, out StoreRecord record))
            {
                visit(record, EventStore.NoPosition);
            }
        }
    }

    /// <summary>Accepts an event if it belongs to the file.</summary>
    public bool TryTake(EventId id, ReadOnlySpan<byte> record)
    {
        bool isOurs = _indexes.TryGetValue(id, out int index);
        if (isOurs && !_events[index].IsThere)
        {
            Take(index, record);
        }

        return isOurs;
    }

    /// <summary>Writes the records of the file in their order.</summary>
    /// <param name="segment">
    /// Receives their offsets. An event that is still missing leaves its position empty.
    /// </param>
    public void Write(StoreSegment segment, ByteBuffer output)
    {
        segment.IsCompacted = _isCompacted;
        int note = 0;
        for (int index = 0; index <= _events.Length; index++)
        {
            bool isEnd = index == _events.Length;
            for (; note < _notes.Count && (_notes[note].Index <= index || isEnd); note++)
            {
                Add(_records.Written.Slice(_notes[note].Start, _notes[note].Size), segment, output);
            }

            if (isEnd)
            {
                break;
            }

            if (_events[index].Size == 0)
            {
                // The event must not be fetched when handlers have passed its position.
                segment.WriteIdOnly(Ids[index], output);
            }
            else
            {
                Add(_records.Written.Slice(_events[index].Start, _events[index].Size), segment, output);
            }
        }
    }

    /// <summary>Asserts the count of the missing events.</summary>
    public void Verify() => Invariant.Holds(MissingCount == _events.Count(static one => !one.IsThere));

    private static void Add(ReadOnlySpan<byte> record, StoreSegment segment, ByteBuffer output)
    {
        output.Write(record);
        while (StoreRecord.TryRead(ref record, out StoreRecord read))
        {
            segment.Add(read, RecordContent.Of(read));
        }
    }

    private void Take(int index, ReadOnlySpan<byte> record)
    {
        if (!_events[index].IsThere)
        {
            _events[index].IsThere = true;
            MissingCount--;
        }

        if (!record.IsEmpty)
        {
            _events[index].Start = _records.Length;
            _events[index].Size = record.Length;
            _records.Write(record);
        }
    }
}

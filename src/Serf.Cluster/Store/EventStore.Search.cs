using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

namespace Serf.Cluster.Store;

// Single events.
internal sealed partial class EventStore
{
    /// <param name="results">Receives the runs of handlers for the event, in their order.</param>
    /// <returns>Null if the store does not contain the event.</returns>
    public UserEvent? Find(EventId id, List<HandlerResult> results)
    {
        UserEvent? found = null;
        ulong block = BlockChecksums.BlockOf(id.Time);
        _chunks.Visit(block, block, (in StoreRecord record, ulong position) =>
        {
            if (EventRecord.TryRead(record, out EventRecord eventRecord))
            {
                if (eventRecord.Time == id.Time && eventRecord.Id == id)
                {
                    found = eventRecord.ToEvent(position);
                }
            }
            else if (AuxiliaryRecords.TryRead(record, out EventId other, out VarintReader parts) && other == id
                && HandlerResult.Read(ref parts) is { } result && !parts.IsDamaged)
            {
                results.Add(result);
            }
        }, countsPositions: true, StoreSegment.SliceOf(id.Time));
        return found;
    }

    /// <summary>Finds the runs of handlers for many events, and reads each block of times only once.</summary>
    /// <returns>An entry for each ID, with the runs in their order.</returns>
    public Dictionary<EventId, List<HandlerResult>> FindResults(List<EventId> ids)
    {
        Dictionary<EventId, List<HandlerResult>> found = [];
        SortedDictionary<ulong, uint> slices = [];
        foreach (EventId id in ids)
        {
            found[id] = [];
            ulong block = BlockChecksums.BlockOf(id.Time);
            slices[block] = slices.GetValueOrDefault(block) | StoreSegment.SliceOf(id.Time);
        }

        foreach ((ulong block, uint wanted) in slices)
        {
            _chunks.Visit(block, block, (in StoreRecord record, ulong _) =>
            {
                if (AuxiliaryRecords.TryRead(record, out EventId id, out VarintReader parts)
                    && BlockChecksums.BlockOf(id.Time) == block && found.TryGetValue(id, out List<HandlerResult>? runs)
                    && HandlerResult.Read(ref parts) is { } result && !parts.IsDamaged)
                {
                    runs.Add(result);
                }
            }, slices: wanted);
        }

        return found;
    }

    /// <param name="visit">Receives the events of that name since this one, or its rollout, and some before.</param>
    /// <returns>The last event that outdates this one and that a handler has run for; null for none.</returns>
    public EventId? FindNewerRun(UserEvent userEvent, Action<UserEvent> visit)
    {
        EventId? found = null;
        HashSet<EventId> newer = [];
        HistoryFilter filter = new(since: 0, userEvent.Name);
        ulong time = userEvent.Series == default ? userEvent.LamportTime : userEvent.Series.Time;
        _chunks.Visit(BlockChecksums.BlockOf(time), ulong.MaxValue, (in StoreRecord record, ulong position) =>
        {
            if (EventRecord.TryRead(record, out EventRecord eventRecord))
            {
                if (filter.Admits(record) && eventRecord.ToEvent(position) is { } other)
                {
                    visit(other);
                    if (userEvent.IsOutdatedBy(other))
                    {
                        newer.Add(other.Id);
                    }
                }
            }
            else if (AuxiliaryRecords.TryRead(record, out EventId id, out VarintReader parts) && newer.Contains(id))
            {
                HandlerResult result = HandlerResult.Read(ref parts);
                if (result.IsFetchOnly)
                {
                    newer.Remove(id);
                }
                else if (!result.Kind.IsRefusal)
                {
                    // A refusal does not count, and may be followed by a run.
                    newer.Remove(id);
                    found = id;
                }
            }
        }, mayWant: filter.MayWant);
        return found;
    }

    /// <summary>Lists the events of a range of Lamport times. It ends with the block that exceeds a count.</summary>
    /// <param name="to">Exclusive.</param>
    public List<EventId> ListIds(ulong from, ulong to, int enoughCount)
    {
        List<EventId> ids = [];
        int index = Sums.IndexFrom(BlockChecksums.BlockOf(from));
        while (index < Sums.Count && ids.Count <= enoughCount && Sums.At(index).Block * BlockChecksums.BlockSize < to)
        {
            ulong block = Sums.At(index++).Block;
            _chunks.Visit(block, block, (in StoreRecord record, ulong _) =>
            {
                if (RecordContent.Of(record) is { IsKnown: true, Id: EventId id }
                    && BlockChecksums.BlockOf(id.Time) == block && id.Time >= from && id.Time < to)
                {
                    ids.Add(id);
                }
            });
        }

        return ids;
    }

    /// <summary>Visits the completions of the jobs of a block of Lamport times, in their order.</summary>
    /// <param name="block">See <see cref="BlockChecksums.BlockOf"/>.</param>
    public void VisitCompletions(ulong block, Action<JobCompletion> visit) =>
        _chunks.VisitWithDamaged(block, (in StoreRecord record, ulong _) =>
        {
            if (record.Kind == StoreRecord.DoneKind
                && AuxiliaryRecords.ReadCompletion(record, out bool _) is { } completion
                && BlockChecksums.BlockOf(completion.Id.Time) == block)
            {
                visit(completion);
            }
        });

    /// <summary>Visits all completions in the files from the one that has a position on.</summary>
    internal void VisitCompletionsFrom(ulong position, Action<JobCompletion> visit)
    {
        foreach (StoreSegment segment in _segments.Where(segment => segment.End >= position))
        {
            segment.Damage?.VisitNotes(Take);
            for (int chunk = 0; chunk < segment.Chunks.Length; chunk++)
            {
                ReadOnlySpan<byte> records = _chunks.Read(segment, chunk);
                while (StoreRecord.TryRead(ref records, out StoreRecord record))
                {
                    Take(record, 0);
                }
            }
        }

        void Take(in StoreRecord record, ulong _)
        {
            if (record.Kind == StoreRecord.DoneKind
                && AuxiliaryRecords.ReadCompletion(record, out bool _) is { } completion)
            {
                visit(completion);
            }
        }
    }

    /// <summary>The store contains the previous event of the given event's sender.</summary>
    public bool HoldsPrevious(EventOrigin origin)
    {
        // The ID of a compacted job does not tell its sender.
        if (origin.PreviousTime <= CompactedUntil)
        {
            return true;
        }

        bool isFound = false;
        ulong block = BlockChecksums.BlockOf(origin.PreviousTime);
        _chunks.Visit(block, block, (in StoreRecord record, ulong _) =>
        {
            if (!TryReadStoredOrSent(record, out EventRecord eventRecord) || eventRecord.Time != origin.PreviousTime)
            {
                return;
            }

            // An event that came through an original does not name its sender.
            if (eventRecord.Origin.Sender == origin.Sender || !eventRecord.Origin.IsKnown)
            {
                isFound = true;
            }
        });
        return isFound;
    }

    /// <param name="from">The first Lamport time.</param>
    /// <returns>Events that peers must not get.</returns>
    public HashSet<EventId> Withdrawn(ulong from)
    {
        HashSet<EventId> withdrawn = [];
        _chunks.Visit(BlockChecksums.BlockOf(from), ulong.MaxValue, (in StoreRecord record, ulong _) =>
        {
            if (RecordContent.Of(record) is { IsWithdrawn: true } content)
            {
                withdrawn.Add(content.Id);
            }
        });
        return withdrawn;
    }
}

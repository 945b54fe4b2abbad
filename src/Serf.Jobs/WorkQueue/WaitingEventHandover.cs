using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Passes waiting events to a member whose store is too new to have them, when it joins and when this node stops
/// (<c>docs/protocol/queue.md#copies</c>). In these records, an event has its age in place of a time, because the
/// two clocks may differ.
/// </summary>
internal sealed class WaitingEventHandover(
    NodeContext node, UserEventState eventState, JobTable table, StoreWriter writer, WorkerRegistry registry,
    JobClassifier classifier, UnhandledEvents unhandled, JobScanner scanner)
{
    // The latest request of each member that waits for the next read of the store. One read serves them all.
    private readonly List<Reader> _pending = [];

    // The result of the last read, and the members that have not had its last piece. Null if there are none.
    private readonly HashSet<ByteString> _unfinished = new(ByteString.Comparer);
    private Offer? _offer;
    private bool _isCollecting;

    private readonly FetchPause _pause = new();

    // The present fetch has brought an event.
    private bool _hasGained;

    // This node's store has no earlier event, or does not know whether it waits.
    private ulong StoredFrom => Math.Max(JoinedAt, table.Journal!.Progress.ClassesFrom ?? 0);

    // A node that joins through a member without a store gets its lineage only at a later state exchange.
    private ulong JoinedAt => writer.Lineages.Count == 0 ? eventState.TimeMin : writer.Since;

    // Of earlier times, a store whose cluster has merged with another has only the events of its own side.
    private ulong CompleteFrom => writer.Lineages.Select(static one => one.Since).Append(StoredFrom).Max();

    private long Room => Math.Min(table.Room / 2, 16 * 1024 * 1024);

    /// <returns>One of the members that seem to have waiting events which this node lacks; null for none.</returns>
    public QueuePeer? ChooseSource(List<QueuePeer> members, Instant now)
    {
        if (now < _pause.Until)
        {
            return null;
        }

        WaitingSummary own = WaitingSummary.Of(table, node.WallTime);
        List<QueuePeer> sources = members.FindAll(peer => HasMore(peer.Hello!.Waiting));
        return sources.Count == 0 ? null : sources[node.Random.Next(sources.Count)];

        bool HasMore(WaitingSummary other) =>
            other.FirstTime < CompleteFrom && (other.FirstTime < own.FirstTime || other.Count > own.Count);
    }

    /// <summary>Finds out which waiting events this node needs from a member.</summary>
    /// <param name="other">From the member's hello.</param>
    public void FindWanted(WaitingSummary other, Action<Wanted, Instant> onFound, Instant now)
    {
        ulong until = CompleteFrom;
        bool differs = other.Count > 0 && other.FirstTime < until && other != WaitingSummary.Of(table, node.WallTime);
        if (until == StoredFrom || !differs)
        {
            onFound(new Wanted(StoredFrom, []), now);
            return;
        }

        Wanted wanted = new(until, []);
        unhandled.Refresh(now);
        scanner.ReadWaiting([.. unhandled.Names], static _ => true, Exclude, (_, at) => onFound(wanted, at));

        void Exclude(JobQueue queue, WaitingEvent stored, Instant _)
        {
            if (IdOf(stored).Time < until)
            {
                wanted.Except.Add(IdOf(stored));
            }
        }
    }

    /// <summary>The last piece has come from a member that <see cref="ChooseSource"/> has named.</summary>
    public void RecordFetched(Instant now)
    {
        _pause.Record(_hasGained, now);
        _hasGained = false;
    }

    /// <summary>Finds the next piece for a member.</summary>
    /// <param name="respond">Receives the records, and the first ID that has not fitted, or null.</param>
    public void Read(
        ByteString member, JobTableRequest request, int sizeMax, Action<byte[], EventId?, Instant> respond, Instant now)
    {
        Reader reader = new(member, request, sizeMax, respond);
        if (request.From != default && _offer is { } offer && request.Until <= offer.Until)
        {
            Serve(reader, offer, now);
            return;
        }

        _pending.RemoveAll(one => one.Member == member);
        _pending.Add(reader);
        CollectForPending(now);
    }

    /// <summary>A member needs no further piece.</summary>
    public void Forget(ByteString member)
    {
        _unfinished.Remove(member);
        if (_unfinished.Count == 0)
        {
            _offer = null;
        }
    }

    /// <summary>Keeps the events of a piece.</summary>
    /// <param name="isHandover">The member stops, so events without room may be lost.</param>
    public void Add(List<JobRecord> records, Wanted wanted, bool isHandover, Instant now)
    {
        // The newest events may have arrived after the store was read.
        wanted.Except.UnionWith(unhandled.Names.SelectMany(static queue => queue.Waiting!.Listed).Select(IdOf));
        long size = table.CopySize;
        int lostCount = 0;
        foreach (JobRecord record in records)
        {
            record.Event.Position = EventStore.NoPosition;
            if (!JobClassifier.CanBeJob(record.Event) || table.QueueOf(record.Event.Name) is not { } queue)
            {
                continue;
            }

            if (wanted.Except.Contains(record.Event.Id) || queue.Waiting?.HasCopy(record.Event.Id) == true)
            {
                continue;
            }

            if (!HasRoom(size, queue.Waiting?.CopySize ?? 0))
            {
                lostCount++;
                continue;
            }

            long acceptedAt = Math.Max(node.WallTime - record.AcceptedAt, 1);
            WaitingEvent copy = new(record.Event.At(record.Event.LamportTime, acceptedAt), acceptedAt);
            if (unhandled.AddCopy(queue, copy, now))
            {
                _hasGained = true;
                registry.OnWaitingEvent(copy.Event.LamportTime, now);
                classifier.AwaitTable(queue, now);
                size += copy.Size;
            }
        }

        if (isHandover)
        {
            Report(lostCount, "this node has no room to take them over from a member that stops");
        }
    }

    /// <summary>Keeps the waiting ones of the events that were sent before this node's start.</summary>
    public void AddSkipped(List<UserEvent> events, Instant now)
    {
        List<JobRecord> records = events.FindAll(static one => one.Origin.Class == EventClass.Waiting)
            .ConvertAll(one => new WaitingEvent(one, Math.Max(node.WallTime - one.AcceptedAt, 0)).Record);
        Add(records, new Wanted(StoredFrom, []), isHandover: false, now);
    }

    private static EventId IdOf(WaitingEvent waiting) => JobClassifier.OriginalOf(waiting.Event).Id;

    // A name with many events leaves some room to those with few.
    private bool HasRoom(long size, long sizeOfName) => size < (sizeOfName < Room / 16 ? Room * 3 / 2 : Room);

    private void CollectForPending(Instant now)
    {
        if (_isCollecting || _pending.Count == 0)
        {
            return;
        }

        List<Reader> readers = [.. _pending];
        Offer offer = new(readers.Max(static one => one.Request.Until), []);
        _pending.Clear();
        _isCollecting = true;
        Collect(offer, OnCollected, now);

        void OnCollected(Instant at)
        {
            _isCollecting = false;
            readers.ForEach(reader => Serve(reader, offer, at));
            CollectForPending(at);
        }
    }

    private void Serve(Reader reader, Offer offer, Instant now)
    {
        using ByteBuffer records = new();
        EventId? next = Write(offer, reader.Request, reader.SizeMax, records);
        if (next is null)
        {
            Forget(reader.Member);
        }
        else
        {
            _offer = offer;
            _unfinished.Add(reader.Member);
        }

        reader.Respond(records.Written.ToArray(), next, now);
    }

    private void Collect(Offer offer, Action<Instant> onCollected, Instant now)
    {
        unhandled.Refresh(now);
        Dictionary<JobQueue, long> sizes = [];
        long size = 0;
        int lostCount = 0;
        List<JobQueue> queues = [.. unhandled.Names];
        foreach (JobQueue queue in queues)
        {
            queue.Waiting!.Copies.ToList().ForEach(copy => Take(queue, copy, now));
        }

        scanner.ReadWaiting(queues, range => range.FirstTime < offer.Until, Take, (_, at) =>
        {
            offer.Events.Sort(static (left, right) => EventId.Compare(left.Event.Id, right.Event.Id));
            if ((registry.Traits & HelloTraits.Stopping) != 0)
            {
                Report(lostCount, "they are too many to hand over. If they are jobs, keep this event store");
            }

            onCollected(at);
        });

        void Take(JobQueue queue, WaitingEvent waiting, Instant _)
        {
            if (waiting.Event.LamportTime >= offer.Until)
            {
                return;
            }

            if (!HasRoom(size, sizes.GetValueOrDefault(queue)))
            {
                lostCount++;
                return;
            }

            offer.Events.Add(waiting with { Event = JobClassifier.OriginalOf(waiting.Event) });
            sizes[queue] = sizes.GetValueOrDefault(queue) + waiting.Size;
            size += waiting.Size;
        }
    }

    private EventId? Write(Offer offer, JobTableRequest request, int sizeMax, ByteBuffer records)
    {
        foreach (WaitingEvent waiting in offer.Events
            .SkipWhile(one => EventId.Compare(one.Event.Id, request.From) < 0)
            .TakeWhile(one => one.Event.LamportTime < request.Until))
        {
            if (records.Length >= sizeMax)
            {
                return waiting.Event.Id;
            }

            long age = Math.Max(node.WallTime - waiting.AcceptedAt, 0);
            (waiting.Record with { AcceptedAt = age }).Write(records, isForPeer: true, JobRecordKind.WaitingCopy);
        }

        return null;
    }

    private void Report(int count, string reason)
    {
        if (count > 0)
        {
            node.Log.Write(
                LogLevel.Warn,
                $"serf: Work queue: {count} events without a handler may not become jobs, because {reason}");
        }
    }

    /// <summary>The waiting events before a Lamport time, except those that this node's store has.</summary>
    public sealed record Wanted(ulong Until, HashSet<EventId> Except);

    /// <summary>The waiting events before a Lamport time, in the order of their IDs.</summary>
    private sealed record Offer(ulong Until, List<WaitingEvent> Events);

    private sealed record Reader(
        ByteString Member, JobTableRequest Request, int SizeMax, Action<byte[], EventId?, Instant> Respond);
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Passes waiting events from a node that stops to a member whose store is too new to have them
/// (<c>docs/protocol/queue.md#stopping</c>). In these records, an event has its age in place of a time, because the
/// two clocks may differ.
/// </summary>
internal sealed class WaitingEventHandover(
    NodeContext node, JobTable table, StoreWriter writer, JobClassifier classifier, UnhandledEvents unhandled,
    JobScanner scanner)
{
    // What the member that was asked last needs; null before the first request.
    private Offer? _offer;

    /// <summary>This node's store has no earlier event, or does not know whether it waits.</summary>
    public ulong StoredFrom => Math.Max(writer.Since, table.Journal!.Progress.ClassesFrom ?? 0);

    private long Room => Math.Min(table.Room / 2, 16 * 1024 * 1024);

    /// <summary>Finds the next piece for a member.</summary>
    /// <param name="respond">Receives the records, and the first ID that has not fitted, or null.</param>
    public void Read(JobTableRequest request, int sizeMax, Action<byte[], EventId?, Instant> respond, Instant now)
    {
        if (_offer is null || _offer.Until != request.Until || (_offer.IsComplete && request.From == default))
        {
            _offer = new Offer(request.Until);
            Collect(_offer, now);
        }

        Offer offer = _offer;
        offer.Respond = at =>
        {
            using ByteBuffer records = new();
            EventId? next = Write(offer, request.From, sizeMax, records);
            respond(records.Written.ToArray(), next, at);
        };
        if (offer.IsComplete)
        {
            offer.Respond(now);
        }
    }

    /// <summary>Keeps the events of a piece.</summary>
    public void Add(List<JobRecord> records, Instant now)
    {
        long size = table.CopySize;
        int lostCount = 0;
        foreach (JobRecord record in records)
        {
            record.Event.Position = EventStore.NoPosition;
            if (!JobClassifier.CanBeJob(record.Event) || table.QueueOf(record.Event.Name) is not { } queue)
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
            unhandled.AddCopy(queue, copy, now);
            classifier.AwaitTable(queue, now);
            size += copy.Size;
        }

        Report(lostCount, "this node has no room to take them over from a member that stops");
    }

    // A name with many events leaves some room to those with few.
    private bool HasRoom(long size, long sizeOfName) => size < (sizeOfName < Room / 16 ? Room * 3 / 2 : Room);

    private void Collect(Offer offer, Instant now)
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
            offer.IsComplete = true;
            Report(lostCount, "they are too many to hand over. If they are jobs, keep this event store");
            offer.Respond?.Invoke(at);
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

    private EventId? Write(Offer offer, EventId from, int sizeMax, ByteBuffer records)
    {
        foreach (WaitingEvent waiting in offer.Events.SkipWhile(one => EventId.Compare(one.Event.Id, from) < 0))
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

    private sealed class Offer(ulong until)
    {
        public ulong Until => until;

        public List<WaitingEvent> Events { get; } = [];

        /// <summary>The store has been read, and the events are in the order of their IDs.</summary>
        public bool IsComplete { get; set; }

        /// <summary>Answers the latest request.</summary>
        public Action<Instant>? Respond { get; set; }
    }
}

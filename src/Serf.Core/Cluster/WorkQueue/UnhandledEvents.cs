using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Keeps the <see cref="WaitingRanges"/> of all names (<c>docs/protocol/queue.md#events-without-a-handler</c>).
/// <see cref="JobScanner"/> turns them into jobs. Only a node with an event store has any.
/// </summary>
/// <param name="ageMax">That of the event store.</param>
internal sealed class UnhandledEvents(NodeContext node, JobTable table, TimeSpan ageMax)
{
    // A range covers this part of the age at most, so an expired event is not counted for much longer.
    private const int RangesPerAge = 16;

    private readonly long _ageMax = (long)ageMax.TotalMilliseconds;
    private readonly uint _self = EventOrigin.HashOf(node.Name.Span);

    private IEnumerable<JobQueue> Queues => table.Queues.Where(static queue => queue.Waiting is not null);

    /// <returns>Until when the event waits, in milliseconds since 1970.</returns>
    public long EndOf(UserEvent userEvent, long acceptedAt) => Math.Min(acceptedAt + _ageMax, userEvent.ExpiresAt);

    /// <summary>Whether an event from a store is too old to become a job.</summary>
    public bool IsTooOld(UserEvent stored) => stored.AcceptedAt != 0 && stored.AcceptedAt + _ageMax <= node.WallTime;

    /// <summary>Remembers where a stored event is, unless a range has it already.</summary>
    public void Add(JobQueue queue, UserEvent stored, Instant now)
    {
        WaitingRanges waiting = queue.Waiting ??= new();
        if (stored.IsFetched && waiting.RangeOf(stored) is not null)
        {
            return;
        }

        long acceptedAt = stored.IsFetched ? stored.AcceptedAt : node.WallTime;
        uint sender = stored.Sender == node.Name ? _self : 0;
        EventRange range = OpenRange(waiting, sender, acceptedAt) ?? Begin(queue, sender, now);
        range.Add(stored.Position, stored.LamportTime, acceptedAt, EndOf(stored, acceptedAt));
        waiting.List(new ListedEvent(stored, acceptedAt, now));
        table.OnChanged(queue);
    }

    /// <summary>An event of the name does not wait, so no range may grow over it.</summary>
    public static void Interrupt(JobQueue? queue) => queue?.Waiting?.Ranges.ForEach(static one => one.IsOpen = false);

    /// <summary>The events up to a Lamport time do not become jobs.</summary>
    /// <returns>How many have waited.</returns>
    public ulong DropUntil(JobQueue queue, ulong time)
    {
        if (queue is not { IsDeclared: false, Waiting: { } waiting })
        {
            return 0;
        }

        foreach (EventRange range in waiting.Ranges.FindAll(one => one.FirstTime <= time && time < one.LastTime))
        {
            range.FirstTime = time + 1;
            range.Count = Math.Min(range.Count, range.LastTime - time);
        }

        table.OnChanged(queue);
        return waiting.Remove(range => range.LastTime <= time);
    }

    /// <summary>A member has a handler, of which this node has heard only after it had sent the last events.</summary>
    /// <param name="since">When the member may have begun to handle them.</param>
    /// <param name="firstTime">The member had no such handler for events before this Lamport time.</param>
    public void DropHandledBy(JobHello hello, Instant since, ulong firstTime)
    {
        foreach (JobQueue queue in Queues.Where(one => one.IsUnhandled && hello.Handles(one.Hash)))
        {
            WaitingRanges waiting = queue.Waiting!;
            ulong count = waiting.Remove(range => range.OpenedAt >= since && range.FirstTime >= firstTime);
            foreach (ListedEvent late in waiting.Listed.Where(one => one.CameAt >= since).Reverse())
            {
                if (late.Event.LamportTime < firstTime)
                {
                    break;
                }

                if (waiting.RangeOf(late.Event) is { Count: > 0 } range && late.Event.Position > range.First)
                {
                    range.Last = late.Event.Position - 1;
                    range.Count--;
                    count++;
                }
            }

            Interrupt(queue);
            waiting.Relist(waiting.Listed);
            table.OnChanged(queue);
            Report(LogLevel.Info, queue, count, "a member's new handler may have received them");
        }
    }

    /// <returns>Null unless the event waits, and is among the newest of its name.</returns>
    public JobInfo? Find(EventId id) => Queues.SelectMany(List).FirstOrDefault(one => one.Id == id);

    /// <summary>The newest waiting events, oldest first.</summary>
    public IEnumerable<JobInfo> List(JobQueue queue) => (queue.Waiting?.Listed ?? [])
        .Select(Describe)
        .Where(one => one.KeptUntil > node.WallTime)
        .Where(one => table.Find(one.Id) is null && !table.Completions.Contains(one.Id));

    /// <summary>An event that <see cref="Find"/> knows gets a tombstone.</summary>
    public void OnCancelled(UserEvent stored)
    {
        JobQueue queue = table.Find(stored.Name)!;
        if (queue.Waiting!.RangeOf(stored) is { Count: > 0 } range)
        {
            range.Count--;
            table.OnChanged(queue);
        }
    }

    /// <summary>Other nodes receive an early event of this node only now, and under another Lamport time.</summary>
    public void Retime(EventId stored, ulong time, Instant now)
    {
        foreach (JobQueue queue in Queues)
        {
            WaitingRanges waiting = queue.Waiting!;
            foreach (EventRange range in waiting.Ranges.FindAll(
                one => one.Sender == _self && one.FirstTime <= stored.Time && stored.Time <= one.LastTime))
            {
                range.LastTime = Math.Max(range.LastTime, time);
                range.OpenedAt = now;
                table.OnChanged(queue);
            }

            if (waiting.Listed.Any(one => one.Event.Id == stored))
            {
                waiting.Relist(waiting.Listed.Select(
                    one => one.Event.Id == stored ? one with { Event = one.Event.At(time) } : one));
            }
        }
    }

    /// <summary>
    /// Releases before 1.20 keep a copy of each such event in the journal. This replaces the copies by ranges, unless
    /// only the journal has the event.
    /// </summary>
    /// <param name="storeStart">The first position of the event store.</param>
    /// <returns>Whether the journal has changed.</returns>
    public bool TakeCopies(JobQueue queue, ulong storeStart)
    {
        List<Job> copies = queue.IsDeclared ? [] : [.. queue.Open];
        EventRange range = new(sender: 0);
        foreach (Job job in copies)
        {
            long endsAt = EndOf(job.Event, job.AcceptedAt);
            if (job.Event.IsStored && job.Event.Position >= storeStart)
            {
                range.Add(job.Event.Position, job.Id.Time, job.AcceptedAt, endsAt);
                table.Unlink(job);
            }
            else if (endsAt <= node.WallTime)
            {
                table.Unlink(job);
            }
        }

        if (range.Count > 0)
        {
            (queue.Waiting ??= new()).Ranges.Add(range);
        }

        return queue.Open.Count < copies.Count;
    }

    /// <summary>A release before 1.20 has counted older events, which only the event store has.</summary>
    /// <param name="storeEnd">The position after the last event.</param>
    public void TakeDropped(JobQueue queue, ulong count, ulong storeEnd)
    {
        List<EventRange> ranges = (queue.Waiting ??= new()).Ranges;
        if (ranges.Count == 0)
        {
            ranges.Add(new EventRange(sender: 0));
        }

        ulong time = Math.Max(queue.HandledUntil, table.UnknownUntil) + 1;
        long wallTime = node.WallTime;
        ranges[0].Add(0, time, wallTime, wallTime + _ageMax);
        ranges[0].Last = Math.Max(storeEnd, 1) - 1;
        ranges[0].Count += count - 1;
    }

    /// <summary>This node leaves for good.</summary>
    public void WarnOfLoss()
    {
        foreach (JobQueue queue in Queues)
        {
            if (queue.Waiting!.CountAt(node.WallTime) is > 0 and int count)
            {
                node.Log.Write(LogLevel.Warn, $"serf: Work queue: {LossOf(queue.Name, count)}");
            }
        }
    }

    /// <summary>For the user who retires a node.</summary>
    public static string LossOf(ByteString name, int count) =>
        $"no handler has received {count} of the events '{name}', and only this node's event store may have them "
        + $"for a first worker. If they are jobs, run 'serf queue -create {name}' while this node is a member. "
        + "If it has left already, start its agent once more";

    /// <param name="reason">Completes a sentence that ends with "because".</param>
    public void Report(LogLevel level, JobQueue queue, ulong count, string reason)
    {
        if (count > 0)
        {
            node.Log.Write(
                level, $"serf: Work queue: {count} events of '{queue.Name}' do not become jobs, because {reason}");
        }
    }

    public void Verify()
    {
        foreach (JobQueue queue in Queues)
        {
            WaitingRanges waiting = queue.Waiting!;
            Invariant.Holds(waiting.Ranges.TrueForAll(static range => range.First <= range.Last));
            Invariant.Holds(
                waiting.Listed.All(one => waiting.RangeOf(one.Event) is not null), "a listed event is in a range");
        }
    }

    private EventRange? OpenRange(WaitingRanges waiting, uint sender, long acceptedAt)
    {
        for (int index = waiting.Ranges.Count - 1; index >= 0; index--)
        {
            if (waiting.Ranges[index] is { IsOpen: true } range && range.Sender == sender)
            {
                range.IsOpen = acceptedAt - range.FirstAt < _ageMax / RangesPerAge;
                return range.IsOpen ? range : null;
            }
        }

        return null;
    }

    private EventRange Begin(JobQueue queue, uint sender, Instant now)
    {
        WaitingRanges waiting = queue.Waiting!;
        while (waiting.Ranges.Count >= WaitingRanges.RangeCountMax)
        {
            EventRange oldest = waiting.Ranges[0];
            ulong count = waiting.Remove(range => range == oldest);
            if (oldest.EndsAt > node.WallTime)
            {
                Report(LogLevel.Warn, queue, count, "its handlers have come and gone too often since");
            }
        }

        waiting.Ranges.Add(new EventRange(sender) { IsOpen = true, OpenedAt = now });
        return waiting.Ranges[^1];
    }

    private JobInfo Describe(ListedEvent listed) =>
        new(listed.Event.Id, listed.Event, listed.AcceptedAt, JobPhase.Waiting, "", JobState.New)
        {
            KeptUntil = EndOf(listed.Event, listed.AcceptedAt),
        };
}

using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Keeps the <see cref="WaitingRanges"/> of all names, and their counts true
/// (<c>docs/protocol/queue.md#events-without-a-handler</c>). <see cref="JobScanner"/> turns them into jobs. Only a
/// node with an event store has any.
/// </summary>
/// <param name="ageMax">That of the event store.</param>
internal sealed class UnhandledEvents(NodeContext node, JobTable table, StoreWriter writer, TimeSpan ageMax)
    : NodePart(node)
{
    // A range covers this part of its events' wait at most, so an expired event is not counted for much longer.
    private const int RangesPerAge = 16;

    // A larger change of the wall clock against the monotonic one is a correction.
    private const long ClockJumpMin = 60_000;

    private static readonly TimeSpan _refreshInterval = TimeSpan.FromMinutes(1);

    private readonly long _ageMax = (long)ageMax.TotalMilliseconds;
    private long? _clockOffset;

    /// <summary>Runs when a name has a range that <see cref="EventRange.IsStale"/>.</summary>
    public Action<JobQueue>? OnStale { get; set; }

    /// <summary>The names whose events can still become jobs. Call <see cref="Refresh(Instant)"/> first.</summary>
    public IEnumerable<JobQueue> Names => Queues.Where(queue => queue.Waiting!.CountAt(Node.WallTime) > 0);

    private IEnumerable<JobQueue> Queues => table.Queues.Where(static queue => queue.HasWaiting);

    /// <returns>Until when the event waits, in milliseconds since 1970.</returns>
    public long EndOf(UserEvent userEvent, long acceptedAt) => Math.Min(acceptedAt + _ageMax, userEvent.ExpiresAt);

    /// <summary>Whether an event from a store is too old to become a job.</summary>
    public bool IsTooOld(UserEvent stored) => stored.AcceptedAt != 0 && stored.AcceptedAt + _ageMax <= Node.WallTime;

    /// <summary>An event from a range, whose time replaces a stamp from a clock that was behind.</summary>
    public static WaitingEvent EventOf(EventRange range, UserEvent stored) =>
        new(stored, Math.Max(stored.AcceptedAt, range.FirstAt));

    public bool HasExpired(WaitingEvent waiting) => EndOf(waiting.Event, waiting.AcceptedAt) <= Node.WallTime;

    /// <summary>The event is withdrawn or cancelled, or has been a job.</summary>
    public bool IsOver(JobQueue queue, UserEvent userEvent) =>
        queue.Withdrawn?.Contains(userEvent) == true
        || (table.Completions.Count > 0 && table.Completions.Contains(userEvent.Id));

    /// <summary>Remembers where a stored event is, unless it is in a range or among the copies already.</summary>
    /// <param name="acceptedAt">When its wait began.</param>
    public void Add(JobQueue queue, UserEvent stored, long acceptedAt, Instant now)
    {
        WaitingRanges waiting = queue.Waiting ??= new();
        if (stored.IsFetched && waiting.RangeOf(stored) is not null)
        {
            return;
        }

        if (IsOver(queue, stored) || waiting.HasCopy(JobClassifier.OriginalOf(stored).Id))
        {
            Interrupt(queue);
            return;
        }

        FollowClock(now);
        long endsAt = EndOf(stored, acceptedAt);
        EventRange range = OpenRange(waiting, stored, acceptedAt, endsAt) ?? Begin(waiting, endsAt);
        range.Add(stored.Position, stored.LamportTime, acceptedAt, endsAt);
        waiting.List(new WaitingEvent(stored, acceptedAt));
        table.OnChanged(queue);
        DueAt = Instant.Min(DueAt, now + _refreshInterval);
    }

    /// <summary>Keeps an event that the store lacks.</summary>
    /// <returns>False if the event no longer waits, or if this node has it already.</returns>
    public bool AddCopy(JobQueue queue, WaitingEvent copy, Instant now)
    {
        if (IsOver(queue, copy.Event) || HasExpired(copy) || table.Find(copy.Event.Id) is not null)
        {
            return false;
        }

        if (!(queue.Waiting ??= new()).AddCopy(copy))
        {
            return false;
        }

        table.Journal!.Write(copy);
        DueAt = Instant.Min(DueAt, now + _refreshInterval);
        return true;
    }

    /// <summary>A new queue may have waiting events whose ranges had to make room for other names.</summary>
    public void AddUnindexed(JobQueue queue)
    {
        if (table.UnindexedEnd <= writer.FirstPosition)
        {
            return;
        }

        WaitingRanges waiting = queue.Waiting ??= new();
        MakeRoom(waiting);
        waiting.Ranges.Add(new EventRange(EventRange.OnlyDecided)
        {
            First = writer.FirstPosition,
            Last = table.UnindexedEnd - 1,
            FirstTime = 0,
            LastTime = Limits.LamportTimeMax - 1,
            FirstAt = 0,
            EndsAt = Node.WallTime + _ageMax,
        });
        table.OnChanged(queue);
    }

    /// <summary>An event of the name does not wait, so no range may grow over it.</summary>
    public static void Interrupt(JobQueue? queue)
    {
        if (queue?.Waiting is { Ranges: [.., { } last] })
        {
            last.IsOpen = false;
        }
    }

    /// <summary>Takes the events at the <see cref="JobQueue.Withdrawn"/> times out of the count.</summary>
    public void DropWithdrawn(JobQueue queue)
    {
        if (queue is not { Waiting: { } waiting, Withdrawn: { } withdrawn })
        {
            return;
        }

        ulong count = (ulong)waiting.RemoveCopies(copy => withdrawn.Contains(copy.Event)).Count;
        waiting.Relist(waiting.Listed.Where(one => !withdrawn.Contains(one.Event)));
        table.OnChanged(queue);
        ReportWithdrawn(queue, count);
        foreach (EventRange range in waiting.Ranges.FindAll(one => withdrawn.Overlaps(one.FirstTime, one.LastTime)))
        {
            range.IsOpen = false;
            range.IsStale = true;
        }

        OnStale?.Invoke(queue);
    }

    /// <summary>Takes out of the counts what has expired, has been cancelled, or is no longer in the store.</summary>
    public void Refresh(Instant now)
    {
        FollowClock(now);
        DueAt = Instant.Never;
        foreach (JobQueue queue in table.Queues.FindAll(static one => one.HasWaiting))
        {
            Refresh(queue, now);
            DueAt = now + _refreshInterval;
        }
    }

    /// <summary>The same for one name.</summary>
    public void Refresh(JobQueue queue, Instant now)
    {
        if (queue.Waiting is not { IsEmpty: false } waiting)
        {
            return;
        }

        FollowClock(now);
        int countBefore = waiting.CountAt(wallTime: 0);
        waiting.RemoveCopies(HasExpired);
        DropUnstored(waiting);
        if (waiting.TombstoneSum != table.Completions.Sums.Total && !queue.IsDeclared)
        {
            waiting.TombstoneSum = table.Completions.Sums.Total;
            DropCancelled(waiting);
        }

        if (waiting.CountAt(wallTime: 0) != countBefore)
        {
            table.OnChanged(queue);
        }
    }

    public override void Advance(Instant now) => Refresh(now);

    /// <returns>Null unless the event waits, and is among the newest of its name.</returns>
    public JobInfo? Find(EventId id)
    {
        foreach (JobQueue queue in table.Queues)
        {
            if (queue.HasWaiting && queue.Waiting!.IsInMemory(id)
                && List(queue).FirstOrDefault(one => one.Id == id) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    /// <summary>The newest waiting events, oldest first.</summary>
    public IEnumerable<JobInfo> List(JobQueue queue)
    {
        if (queue.Waiting is not { } waiting)
        {
            return [];
        }

        return waiting.Copies.Concat(waiting.Listed)
            .TakeLast(WaitingRanges.ListedCountMax)
            .Where(one => !HasExpired(one) && !IsOver(queue, one.Event) && table.Find(one.Event.Id) is null)
            .Select(Describe);
    }

    /// <summary>Other nodes receive an early event of this node only now, and under another Lamport time.</summary>
    public void Retime(EventId stored, ulong time)
    {
        foreach (JobQueue queue in Queues)
        {
            WaitingRanges waiting = queue.Waiting!;
            foreach (EventRange range in waiting.Ranges.FindAll(
                one => one.FirstTime <= stored.Time && stored.Time <= one.LastTime))
            {
                range.LastTime = Math.Max(range.LastTime, time);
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
    /// Releases before 1.20 keep each such event as a job in the journal. This replaces those by a range, or by copies
    /// if the store lacks them.
    /// </summary>
    /// <returns>Whether the journal has changed.</returns>
    public bool TakeEarlierJobs(JobQueue queue)
    {
        if (queue.IsDeclared || queue.Open.Count == 0)
        {
            return false;
        }

        WaitingRanges waiting = queue.Waiting ??= new();
        EventRange range = new(EventRange.AnySender);
        foreach (Job job in queue.Open.ToList())
        {
            table.Unlink(job);
            UserEvent userEvent = job.Event;
            if (userEvent.IsStored && userEvent.Position >= writer.FirstPosition)
            {
                range.Add(userEvent.Position, job.Id.Time, job.AcceptedAt, EndOf(userEvent, job.AcceptedAt));
            }
            else
            {
                waiting.AddCopy(new WaitingEvent(userEvent, job.AcceptedAt));
            }
        }

        if (range.Count > 0)
        {
            MakeRoom(waiting);
            waiting.Ranges.Add(range);
        }

        return true;
    }

    /// <summary>A release before 1.20 has counted older events, which only the event store has.</summary>
    /// <param name="storeEnd">The position after the last event.</param>
    public void TakeDropped(JobQueue queue, ulong count, ulong storeEnd)
    {
        List<EventRange> ranges = (queue.Waiting ??= new()).Ranges;
        if (ranges.Count == 0)
        {
            ranges.Add(new EventRange(EventRange.AnySender));
        }

        ulong time = Math.Max(queue.HandledUntil, table.UnknownUntil) + 1;
        long wallTime = Node.WallTime;
        ranges[0].Add(writer.FirstPosition, time, wallTime, wallTime + _ageMax);
        ranges[0].Last = Math.Max(storeEnd, writer.FirstPosition + 1) - 1;
        ranges[0].LastTime = Math.Max(ranges[0].LastTime, writer.TimeMax);
        ranges[0].Count += count - 1;
    }

    /// <summary>For the user whose node goes while no other store is there to take its waiting events.</summary>
    /// <param name="name">One of their names.</param>
    public static string LossOf(ByteString name) =>
        $"no other member has taken over the events that no handler has received, such as those of '{name}'. "
        + "If they are jobs, keep this event store, and start its agent again";

    public void ReportWithdrawn(JobQueue queue, ulong count)
    {
        if (count > 0)
        {
            Node.Log.Write(
                LogLevel.Info,
                $"serf: Work queue: {count} events of '{queue.Name}' do not become jobs, because a handler has "
                + "received them after all, or their name was deleted");
        }
    }

    public override void Verify()
    {
        foreach (JobQueue queue in Queues)
        {
            WaitingRanges waiting = queue.Waiting!;
            Invariant.Holds(waiting.Ranges.Count <= WaitingRanges.RangeCountMax);
            Invariant.Holds(waiting.Ranges.TrueForAll(static range => range.First <= range.Last));
            Invariant.Holds(
                waiting.Listed.All(one => waiting.RangeOf(one.Event) is not null), "a listed event is in a range");
            Invariant.Holds(waiting.CopySize == waiting.Copies.Sum(static copy => (long)copy.Size));
        }
    }

    private EventRange Begin(WaitingRanges waiting, long endsAt)
    {
        MakeRoom(waiting);
        waiting.Ranges.Add(new EventRange(EventRange.AnySender) { IsOpen = true, FirstEndsAt = endsAt });
        return waiting.Ranges[^1];
    }

    // Joins the two neighbours with the fewest positions, so that the counts stay as exact as they can.
    private void MakeRoom(WaitingRanges waiting)
    {
        List<EventRange> ranges = waiting.Ranges;
        if (ranges.Count >= WaitingRanges.RangeCountMax)
        {
            waiting.Remove(range => range.EndsAt <= Node.WallTime);
        }

        if (ranges.Count < WaitingRanges.RangeCountMax)
        {
            return;
        }

        int index = Enumerable.Range(0, ranges.Count - 1).MinBy(one => ranges[one + 1].Last - ranges[one].First);
        ranges[index] = EventRange.Join(ranges[index], ranges[index + 1]);
        ranges.RemoveAt(index + 1);
        waiting.Relist(waiting.Listed);
    }

    private EventRange? OpenRange(WaitingRanges waiting, UserEvent stored, long acceptedAt, long endsAt)
    {
        if (waiting.Ranges is not [.., { IsOpen: true, FirstEndsAt: { } firstEndsAt } range])
        {
            return null;
        }

        // The store drops whole files, and then no count has to be divided.
        bool isInNewFile = range.First < writer.LastFilePosition && writer.LastFilePosition <= stored.Position;
        bool endsWithFirst = Math.Abs(endsAt - firstEndsAt) < (endsAt - acceptedAt) / RangesPerAge;
        range.IsOpen = !isInNewFile && endsWithFirst;
        return range.IsOpen ? range : null;
    }

    // As for the files of the store, the age of what has arrived since the start does not depend on the wall clock.
    private void FollowClock(Instant now)
    {
        long offset = Node.WallTime - (now.Nanoseconds / 1_000_000);
        long jump = offset - (_clockOffset ?? offset);
        _clockOffset = offset;
        if (Math.Abs(jump) < ClockJumpMin)
        {
            return;
        }

        foreach (JobQueue queue in Queues)
        {
            WaitingRanges waiting = queue.Waiting!;
            foreach (EventRange range in waiting.Ranges.FindAll(static one => one.FirstEndsAt is not null))
            {
                range.FirstAt += jump;
                range.EndsAt += jump;
                range.FirstEndsAt += jump;
            }

            waiting.Relist(waiting.Listed.Select(one => waiting.RangeOf(one.Event)!.FirstEndsAt is null
                ? one
                : one with { AcceptedAt = one.AcceptedAt + jump }));
            table.OnChanged(queue);
        }
    }

    private void DropUnstored(WaitingRanges waiting)
    {
        ulong start = writer.FirstPosition;
        int countBefore = waiting.CountAt(Node.WallTime);
        waiting.Remove(range => range.Last < start);

        // Only a joined range, or one of an earlier release, has several files. Its events count as evenly spread.
        foreach (EventRange range in waiting.Ranges.FindAll(one => one.First < start))
        {
            range.Count = (ulong)(range.Count * ((range.Last - start + 1.0) / (range.Last - range.First + 1.0)));
            range.First = start;
            waiting.Relist(waiting.Listed);
        }

        waiting.DroppedCount += (ulong)Math.Max(countBefore - waiting.CountAt(Node.WallTime), 0);
    }

    private void DropCancelled(WaitingRanges waiting)
    {
        waiting.RemoveCopies(IsCancelled);
        foreach (WaitingEvent cancelled in waiting.Listed.Where(IsCancelled))
        {
            EventRange range = waiting.RangeOf(cancelled.Event)!;
            range.Count -= Math.Min(range.Count, 1);
        }

        waiting.Relist(waiting.Listed.Where(one => !IsCancelled(one)));

        bool IsCancelled(WaitingEvent one) => table.Completions.Contains(one.Event.Id);
    }

    private JobInfo Describe(WaitingEvent listed) =>
        new(listed.Event.Id, listed.Event, listed.AcceptedAt, JobPhase.Waiting, "", JobState.New)
        {
            KeptUntil = EndOf(listed.Event, listed.AcceptedAt),
        };
}

using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Decides which events stop waiting although their sender knew of no handler, and shares that with the members
/// (<c>docs/protocol/queue.md#withdrawn-times</c>).
/// </summary>
/// <param name="unsent">Null without an event store.</param>
/// <param name="unhandled">Null without an event store.</param>
internal sealed class EventWithdrawals(
    NodeContext node, UserEventState eventState, JobTable table, WorkerRegistry registry, UnsentEvents? unsent,
    UnhandledEvents? unhandled)
    : NodePart(node)
{
    private static readonly TimeSpan _settleInterval = TimeSpan.FromMilliseconds(100);

    // The names whose withdrawn times have grown since the last review.
    private readonly List<JobQueue> _grown = [];
    private ulong _tombstoneFloor;

    /// <summary>
    /// The node knows which names are queues. Until then, it could take a job for an event that a handler has received.
    /// </summary>
    public bool KnowsQueues { get; set; }

    /// <summary>Looks at all waiting events soon, because the handlers of a member may have changed.</summary>
    public void Review(Instant now) => DueAt = Instant.Min(DueAt, now);

    /// <summary>Withdraws the events up to a Lamport time, as far as a handler for their name has existed.</summary>
    /// <param name="sentAt">When the last of them was sent, if it is not listed yet; otherwise 0.</param>
    public void WithdrawHandled(JobQueue queue, ulong last, long sentAt, Instant now)
    {
        if (KnowsQueues && queue.IsUnhandled && registry.HandledFrom(queue) is { } first)
        {
            Withdraw(queue, first, last, now, sentAt);
        }
    }

    /// <summary>A handler of this node receives an event late, so its sender may have known of no handler.</summary>
    public void RecordCaughtUp(UserEvent userEvent, Instant now)
    {
        if (!JobClassifier.MayWait(userEvent) || table.QueueOf(userEvent.Name) is not { IsDeclared: false } queue)
        {
            return;
        }

        ulong time = userEvent.LamportTime;
        bool isNews = time > queue.HandledUntil;
        table.RecordHandled(queue, time);
        if (userEvent.Origin.Class is EventClass.Waiting or EventClass.Unknown)
        {
            isNews |= Withdraw(queue, time, time, now, userEvent.Origin.SentAt);
        }

        if (isNews)
        {
            registry.Announce(queue, now);
        }
    }

    /// <summary>The name is deleted, with all its events so far.</summary>
    public void WithdrawAll(JobQueue queue, Instant now)
    {
        Withdraw(queue, 0, Math.Max(eventState.Clock.Time, 1) - 1, now);
        queue.Waiting?.Clear();
    }

    /// <summary>Takes the changes of names that a member has announced.</summary>
    public void Merge(JobHello hello, Instant now)
    {
        hello.Withdrawn.ForEach(one => Merge(one.Name, one.Times, now));
    }

    /// <summary>Takes a record from a member's table.</summary>
    public void Merge(in StoreRecord record, Instant now)
    {
        VarintReader parts = new(record.Body);
        ByteString name = ByteString.Copy(parts.Text());
        WithdrawnTimes times = WithdrawnTimes.Read(ref parts);
        if (!parts.IsDamaged)
        {
            Merge(name, times, now);
        }
    }

    /// <summary>Writes the records of all names, for a member that fetches the table.</summary>
    public void WriteAll(ByteBuffer output, Instant now)
    {
        WithdrawForgotten(now);
        table.Queues.ForEach(queue => queue.WriteWithdrawn(output));
    }

    /// <summary>
    /// A node that returns late could not tell that a job without a tombstone has ended. Call this before a name
    /// becomes a queue, because its own events have not been jobs until then.
    /// </summary>
    public void WithdrawForgotten(Instant now)
    {
        if (table.Completions.Floor <= _tombstoneFloor)
        {
            return;
        }

        _tombstoneFloor = table.Completions.Floor;
        ulong last = (_tombstoneFloor * BlockChecksums.BlockSize) - 1;
        foreach (JobQueue queue in table.Queues.FindAll(static one => one is { IsDeclared: true, HasWaiting: false }))
        {
            Withdraw(queue, 0, last, now);
        }
    }

    public override void Advance(Instant now)
    {
        // Early events are still listed under times that mean other events to the members.
        if (eventState.IsContacted && unsent is { HiddenFrom: < ulong.MaxValue })
        {
            DueAt = now + _settleInterval;
            return;
        }

        foreach (JobQueue queue in table.Queues.FindAll(static one => one.HasWaiting))
        {
            WithdrawHandled(queue, queue.Waiting!.LastTime, sentAt: 0, now);
        }

        foreach (JobQueue queue in _grown.Where(static one => one.HasWaiting))
        {
            unhandled!.DropWithdrawn(queue);
        }

        _grown.Clear();
        DueAt = Instant.Never;
    }

    public override void Verify() =>
        Invariant.Holds(_grown.Count == 0 || DueAt != Instant.Never, "withdrawn events will leave the counts");

    private void Merge(ByteString name, WithdrawnTimes times, Instant now)
    {
        if (name.Length > Limits.UserEventSizeMax || !Node.IsPlausible(times.Last, eventState.Clock.Time, now))
        {
            return;
        }

        if (table.QueueOf(name) is { } queue && (queue.Withdrawn ??= new()).Merge(times))
        {
            OnGrown(queue, now);
        }
    }

    private bool Withdraw(JobQueue queue, ulong first, ulong last, Instant now, long sentAt = 0)
    {
        if (first > last)
        {
            return false;
        }

        // The clocks of the senders may be ahead.
        long sentUntil = Math.Max(Node.WallTime, Math.Max(sentAt, queue.Waiting?.LastSentAt ?? 0));
        if (!(queue.Withdrawn ??= new()).Add(first, last, sentUntil))
        {
            return false;
        }

        OnGrown(queue, now);
        return true;
    }

    private void OnGrown(JobQueue queue, Instant now)
    {
        table.OnChanged(queue);
        if (queue.HasWaiting && !_grown.Contains(queue))
        {
            _grown.Add(queue);
            Review(now);
        }
    }
}

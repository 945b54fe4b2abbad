using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Events;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Sends a job with a delay, if it can run at its time and no sooner (<c>docs/protocol/queue.md#sending</c>).
/// </summary>
/// <param name="awaitsQueues">The node is about to learn which names are queues.</param>
internal sealed class DelayedSender(
    NodeContext node, JobTable table, QueuePeers peers, WorkerRegistry registry, JobMarker marker,
    UserEventProcessor events, KeyedSender keyed, Func<bool> awaitsQueues)
    : NodePart(node)
{
    // Members answer much sooner, unless they are cut off.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(10);

    private readonly Queue<Call> _postponed = new();
    private bool _isClosed;

    /// <summary>The node expects members, and has not met them yet. They may outvote its clock.</summary>
    public required Func<Instant, bool> AwaitsCluster { get; init; }

    public static bool IsDelayed(ReadOnlySpan<byte> wireName) =>
        JobDelay.MayBeIn(wireName) && new UserEvent(0, ByteString.Copy(wireName), null, coalesce: false).IsDelayed;

    /// <inheritdoc cref="ClusterNode.Send"/>
    public void Send(EventOrder order, Action<EventReceipt, EventRejection?> onCompleted, Instant now)
    {
        if (table.Journal is null)
        {
            onCompleted(default, JobRejections.OfDelay("this agent has no event store"));
            return;
        }

        if (_postponed.Count >= Limits.StoreWaitingCountMax)
        {
            onCompleted(
                default, new(EventRejectionKind.Overload, "event queue is full: too many delayed jobs are waiting"));
            return;
        }

        _postponed.Enqueue(new Call(order, onCompleted, now + _timeout));
        Advance(now);
    }

    /// <summary>Refuses the postponed jobs and all later ones, so that no sender waits for a stopped agent.</summary>
    public void Close(Instant now)
    {
        _isClosed = true;
        Advance(now);
    }

    public override void Advance(Instant now)
    {
        while (_postponed.TryPeek(out Call? call))
        {
            long error = 0;
            ClockVerdict verdict =
                AwaitsCluster(now) ? ClockVerdict.Unknown : Node.Observer.Clocks.Compare(now, out error);
            if ((verdict == ClockVerdict.Unknown || awaitsQueues()) && now < call.Until && !_isClosed)
            {
                DueAt = now + _interval;
                return;
            }

            Decide(_postponed.Dequeue(), RejectionOf(verdict, error), now);
        }

        DueAt = Instant.Never;
    }

    public override void Verify() =>
        Invariant.Holds(_postponed.Count == 0 || DueAt != Instant.Never, "a postponed job has a timer");

    // A lifetime counts from the sending, so it must include the delay.
    private static uint LifetimeOf(uint fromDue, TimeSpan delay) =>
        fromDue == 0 ? 0 : (uint)Math.Min(fromDue + Math.Ceiling(delay.TotalSeconds), uint.MaxValue);

    private static EventRejection? RejectionOf(ClockVerdict verdict, long error) => verdict switch
    {
        ClockVerdict.Unknown => new EventRejection(
            EventRejectionKind.Overload,
            "this node has not heard from its cluster yet: it compares its clock with theirs before it delays a job"),
        ClockVerdict.Outvoted => new EventRejection(
            EventRejectionKind.Unfit,
            $"{JobDelay.RejectionPrefix}{JobDelays.DescribeOutvoted(error)}. {WrongClock.Advice}"),
        _ => null,
    };

    private void Decide(Call call, EventRejection? byClock, Instant now)
    {
        // The wall time is rounded down, and the job must not be early.
        UserEvent unsent = new(0, call.Order.WireName, null, coalesce: false)
        {
            Origin = new EventOrigin(peers.Self.Hash, Node.WallTime + 1, PreviousTime: 0, Lifetime: 0),
        };
        if (RejectionOf(unsent, hasKey: !call.Order.Key.IsEmpty, byClock) is { } rejection)
        {
            call.OnCompleted(default, rejection);
            return;
        }

        EventOrder order = call.Order with
        {
            SentAt = unsent.Origin.SentAt,
            Lifetime = LifetimeOf(call.Order.Lifetime, unsent.Delay),
        };
        if (!order.Key.IsEmpty)
        {
            keyed.Send(order, End, now);
        }
        else if (events.RejectionOf(order) is { } refusal)
        {
            End(default, refusal);
        }
        else
        {
            events.SendStored(events.WithMarks(order), (id, error) => End(new EventReceipt(id), error), now);
        }

        void End(EventReceipt receipt, EventRejection? error)
        {
            if (error is null && !receipt.IsRepeat)
            {
                receipt = receipt with { DueAt = unsent.DueAt, Warning = WarningOf(unsent) };
            }
            else if (error is null)
            {
                // The first job has its own time.
                receipt = receipt with { Warning = WarningOf(unsent) };
            }

            call.OnCompleted(receipt, error);
        }
    }

    private EventRejection? RejectionOf(UserEvent unsent, bool hasKey, EventRejection? byClock)
    {
        if (_isClosed)
        {
            return new EventRejection(EventRejectionKind.Overload, StoredDelivery.Stopping);
        }

        if (ObstacleOf(unsent, hasKey) is { } obstacle)
        {
            return JobRejections.OfDelay(obstacle);
        }

        if (byClock is not null)
        {
            return byClock;
        }

        return unsent.Signature?.ExpiresAt <= unsent.DueAt
            ? JobRejections.OfDelay("its signature expires before its time")
            : null;
    }

    private string? ObstacleOf(UserEvent unsent, bool hasKey)
    {
        if (marker.ForeignMember is { } foreign)
        {
            return JobDelay.ObstacleOf(foreign);
        }

        // Nobody knows whether an event that waits for its first handler is a job, unless it has a key.
        if (!JobClassifier.CanBeJob(unsent) || (!hasKey && table.Find(unsent.Name) is not { IsUnhandled: false }))
        {
            return $"this node knows no queue {GoText.Quote(unsent.Name.ToString())}. "
                + "Start a worker, or run 'serf queue -create'";
        }

        return unsent.Target?.Error;
    }

    private string? WarningOf(UserEvent job) => registry.IsHandledByName(job.Name)
        ? VisibleText.Of($"only one: handlers get a delayed job, so the user:{job.Name} handlers do not run for it")
        : null;

    private sealed record Call(EventOrder Order, Action<EventReceipt, EventRejection?> OnCompleted, Instant Until);
}

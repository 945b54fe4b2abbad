using System;
using Serf.Cluster;
using Serf.Jobs.Copies;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Jobs;

/// <summary>
/// Takes the events of clients that are large, delayed or keyed jobs, and holds back the answer for a job until it is
/// on a disk.
/// </summary>
internal sealed class JobSender(
    NodeContext node, LargeJobSender large, DelayedSender delayed, KeyedSender keyed, JobDeposits deposits,
    FileHandover handover, IEventSender next, bool hasStore)
    : IEventSender
{
    public void Send(in EventOrder order, Action<EventReceipt, EventRejection?> onCompleted, Instant now)
    {
        if (!IsJobWithFiles(order))
        {
            Route(order, onCompleted, now);
        }
        else if (handover.IsClosed)
        {
            onCompleted(default, new EventRejection(EventRejectionKind.Overload, LargeJobSender.Leaving));
        }
        else
        {
            Route(order, handover.Track(onCompleted), now);
        }
    }

    public bool MayChange(ReadOnlySpan<byte> wireName, byte[]? payload) =>
        DelayedSender.IsDelayed(wireName) || LargeJobSender.MayConcern(wireName, payload)
        || next.MayChange(wireName, payload);

    public void Close(Instant now)
    {
        large.FirstCopies.Close(now);
        deposits.Close(now);
        if (hasStore)
        {
            delayed.Close(now);
            keyed.Close(now);
        }

        next.Close(now);
    }

    private void Route(EventOrder order, Action<EventReceipt, EventRejection?> onCompleted, Instant now)
    {
        if (large.Concerns(order))
        {
            large.Send(order, onCompleted);
        }
        else if (DelayedSender.IsDelayed(order.WireName.Span))
        {
            delayed.Send(order, Answer, now);
        }
        else if (!order.Key.IsEmpty)
        {
            keyed.Send(order, Answer, now);
        }
        else
        {
            next.Send(order, Answer, now);
        }

        void Answer(EventReceipt receipt, EventRejection? rejection) =>
            deposits.Answer(order, receipt, rejection, onCompleted);
    }

    private bool IsJobWithFiles(in EventOrder order)
    {
        if (order.WireName.Span.IndexOf(EventFiles.TagName.Span) < 0)
        {
            return false;
        }

        // A key may create its queue.
        UserEvent unsent = new(0, order.WireName, null, coalesce: false);
        return unsent.Files is not null && (!order.Key.IsEmpty || node.Queues.IsJob(unsent));
    }
}

using System;
using Serf.Cluster;
using Serf.Cluster.Events;
using Serf.Cluster.Files;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>Sends an order whose payload fits into its event.</summary>
internal delegate void OrderSender(in EventOrder order, Action<EventReceipt, EventRejection?> onCompleted, Instant now);

/// <summary>
/// Stores a payload that does not fit into its job as a file, and then sends the job with the ID of that file
/// (<c>docs/protocol/queue.md#large-jobs</c>).
/// </summary>
/// <param name="files">Null if the node keeps none.</param>
internal sealed class LargeJobSender(
    NodeContext node, JobTable table, WorkerRegistry registry, JobMarker marker, FileStore? files, OrderSender send)
{
    public const string Leaving = "the agent is leaving, and takes no job that is large or has files";

    // The payloads that wait for the disk. More than the HTTP port reads at a time.
    private const int UnwrittenSizeMax = 16 * Limits.JobPayloadSizeMax;

    // No marks, delay and encoding take more.
    private const int OverheadMax = 512;

    // The filter of the longest delay.
    private const int DelaySizeMax = 24;

    private int _unwrittenSize;

    public required FirstCopies FirstCopies { get; init; }

    public PayloadRefusals Refusals { get; } = new(files);

    /// <summary>False if the event is too small to be of concern. That is much cheaper to find out.</summary>
    public static bool MayConcern(ReadOnlySpan<byte> wireName, byte[]? payload) =>
        wireName.Length + payload?.Length > Limits.UserEventSizeMax - OverheadMax;

    /// <returns>False if the order is sent as it is, or refused for its size like any event.</returns>
    public bool Concerns(in EventOrder order)
    {
        if (files is null || order.Payload is not [_, ..] || !MayConcern(order.WireName.Span, order.Payload))
        {
            return false;
        }

        UserEvent unsent = new(0, order.WireName, null, coalesce: false);
        if (!JobClassifier.CanBeJob(unsent) || !JobMarker.IsWellFormed(unsent) || unsent.Files is { IsPayload: false })
        {
            return false;
        }

        // The senders of the others know best whether the name is a queue.
        if (order.Key.IsEmpty && !unsent.IsDelayed && !node.Queues.IsJob(unsent))
        {
            return false;
        }

        return unsent.HasLargePayload || !UserEventProcessor.Fits(NameSizeOf(order), order.Payload.Length);
    }

    /// <inheritdoc cref="ClusterNode.Send"/>
    public void Send(EventOrder order, Action<EventReceipt, EventRejection?> onCompleted)
    {
        UserEvent unsent = new(0, order.WireName, null, coalesce: false);
        int size = order.Payload!.Length;
        if (RejectionOf(order, unsent) is { } rejection)
        {
            onCompleted(default, rejection);
            return;
        }

        _unwrittenSize += size;
        EventOrder rest = order with { Payload = null };
        files!.StorePayload(order.Payload, RoomFor(unsent), (set, error, now) =>
        {
            _unwrittenSize -= size;
            Refusals.Record(unsent, size, error?.Text, now);
            SendStored(rest, unsent, set, RejectionAfterWrite(unsent, set, error), onCompleted, now);
        });
    }

    // A repeat must take the same form whatever its delay is, or its key would not find the first job.
    private static int NameSizeOf(in EventOrder order) => order.Key.IsEmpty
        ? order.WireName.Length
        : KeyMark.AddTo(KeyMark.WithoutDelay(order.WireName.Span), key: [], payload: []).Length + DelaySizeMax;

    private static EventRejection? RejectionAfterWrite(UserEvent unsent, FileSet set, EventRejection? error)
    {
        if (error is { Kind: EventRejectionKind.Overload })
        {
            return error with { Text = $"no room in work queue '{unsent.Name}': {error.Text}" };
        }

        return error ?? (unsent.Files is { } signed && signed.Id != set.Id
            ? EventRejection.Invalid("the ID of the payload's file is not that of the payload")
            : null);
    }

    private static ByteString WithFile(ByteString wireName, ByteString id)
    {
        ByteString name = EventTarget.NameIn(wireName);
        EventTarget target = name.Length == wireName.Length ? EventTarget.Of([], []) : EventTarget.In(wireName);
        return target.With(new EventFiles(id) { IsPayload = true }).AddTo(name);
    }

    private long RoomFor(UserEvent unsent)
    {
        // Delayed jobs may stay for months, so they leave room to those that are due.
        if (unsent.IsDelayed)
        {
            return files!.JobRoom * 3 / 4;
        }

        // A queue whose jobs pause for a dead endpoint leaves room to the other queues.
        if (table.Find(unsent.Name)?.Delayed.Size > table.JobSize / 2)
        {
            return files!.JobRoom * 7 / 8;
        }

        return files!.JobRoom;
    }

    private EventRejection? RejectionOf(in EventOrder order, UserEvent unsent)
    {
        int size = order.Payload!.Length;
        if (size > Limits.JobPayloadSizeMax)
        {
            return EventRejection.Invalid(PayloadFile.TooLarge(size));
        }

        // The signature would not cover the file, so each worker would refuse the job.
        if (!unsent.HasLargePayload && (unsent.Signature is not null || SenderMark.IsIn(order.WireName.Span)))
        {
            return EventRejection.Invalid(
                $"signed job exceeds limit of {Limits.UserEventSizeMax} bytes. Sign it with 'serf event' or the "
                + "library of release 2.0, or open its name and send it unsigned");
        }

        if (marker.ForeignMember is { } foreign)
        {
            return EventRejection.Invalid($"job exceeds limit of {Limits.UserEventSizeMax} bytes: a larger one needs "
                + $"Serf.Native on all members, and '{foreign}' does not show it");
        }

        if (_unwrittenSize + size > UnwrittenSizeMax)
        {
            return new(EventRejectionKind.Overload, "event queue is full: too many large jobs wait for the disk");
        }

        // The repeat of a job with a key needs no room in the table.
        return order.Key.IsEmpty ? node.Observer.RejectionOf(order.WireName.Span, null) : null;
    }

    private void SendStored(
        EventOrder order, UserEvent unsent, FileSet set, EventRejection? rejection,
        Action<EventReceipt, EventRejection?> onCompleted, Instant now)
    {
        ByteString wireName = unsent.HasLargePayload ? order.WireName : WithFile(order.WireName, set.Id);

        // No member fetches from a node that leaves.
        if (!node.IsAlive)
        {
            rejection ??= new(EventRejectionKind.Overload, Leaving);
        }

        if (rejection is not null)
        {
            End(default, rejection);
            return;
        }

        send(order with { WireName = wireName }, End, now);

        void End(EventReceipt receipt, EventRejection? error)
        {
            // After a failed write, the event may be on the disk all the same.
            bool mayBeSent = error is null
                ? !receipt.IsRepeat
                : error.Kind is EventRejectionKind.Unwritten or EventRejectionKind.Unconfirmed;
            files!.EndSending(set, mayBeSent && rejection is null, node.Swim.Now);
            if (error is null && registry.IsHandledByName(unsent.Name))
            {
                string warning = "only one: handlers get a large job, so the user: handlers do not run for it";
                receipt = receipt with { Warning = receipt.Warning ?? warning };
            }

            if (error is not null)
            {
                onCompleted(receipt, error);
                return;
            }

            UserEvent job = new(0, wireName, null, coalesce: false);
            FirstCopies.Await(job, receipt, set, () => onCompleted(receipt, null), node.Swim.Now);
        }
    }
}

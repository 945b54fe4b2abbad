using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Holds back the answer for a job that is not on this node's disk, until a member's store has it
/// (<c>docs/protocol/queue.md#senders-without-a-store</c>). The job travels like any event, and one call at a time
/// reads the waiting ones back.
/// </summary>
/// <param name="writer">Null without an event store.</param>
internal sealed class JobDeposits(
    NodeContext node, JobTable table, WorkerRegistry registry, IMemberView members, PeerClient peers,
    StoreWriter? writer)
    : CopyWait(node, peers, pauseMax: TimeSpan.FromMilliseconds(256))
{
    // Senders begin with different members, and stay with one that confirms.
    private readonly uint _firstTurn = EventOrigin.HashOf(node.Name.Span);
    private bool _isClosed;

    // Many events have the same name as the previous one.
    private UserEvent? _lastSent;

    /// <summary>Whether a live member with a working event store answers.</summary>
    public required Predicate<Instant> ReachesStore { get; init; }

    protected override TimeSpan? ResponseTime => TimeSpan.FromSeconds(1);

    /// <summary>Whether the event is a job that this node cannot write to its own disk.</summary>
    public bool Concerns(ReadOnlySpan<byte> wireName)
    {
        // A cluster without any store has no queues.
        if (writer is { KeepsInMemory: false } || !registry.IsActive)
        {
            return false;
        }

        if (_lastSent is null || !_lastSent.WireName.Equals(wireName))
        {
            _lastSent = new UserEvent(0, ByteString.Copy(wireName), null, coalesce: false);
        }

        return Node.Queues.IsJob(_lastSent);
    }

    /// <returns>Why the job is not sent, because no member would confirm it; null if it may be.</returns>
    public EventRejection? RejectionOf(ReadOnlySpan<byte> wireName)
    {
        if (!Concerns(wireName))
        {
            return null;
        }

        if (_isClosed || !Node.IsAlive)
        {
            return new(EventRejectionKind.Overload, StoredDelivery.Stopping);
        }

        if (Waits.Count >= Limits.StoreWaitingCountMax)
        {
            return new(EventRejectionKind.Overload, "event queue is full: too many jobs wait for a member's store");
        }

        // A default store tries its own disk again.
        if (writer is null && !ReachesStore(Node.Swim.Now))
        {
            return new(
                EventRejectionKind.Unfit,
                $"no room in work queue '{_lastSent!.Name}': this node has no event store, and reaches no member with "
                + "one that works. Send it again later");
        }

        return null;
    }

    /// <summary>Passes the outcome of a send on: at once, unless it is a job that no disk is known to have.</summary>
    public void Answer(
        in EventOrder order, EventReceipt receipt, EventRejection? rejection,
        Action<EventReceipt, EventRejection?> onCompleted)
    {
        if (rejection is not null || !MustWait(order, receipt))
        {
            onCompleted(receipt, rejection);
            return;
        }

        bool hasKey = !order.Key.IsEmpty;
        if (_isClosed)
        {
            onCompleted(receipt, Unconfirmed(receipt.Id, hasKey));
            return;
        }

        Await(receipt, hasKey, onCompleted, Node.Swim.Now);
    }

    /// <summary>Ends all waits, so that no sender waits for a stopped agent.</summary>
    public void Close(Instant now)
    {
        _isClosed = true;
        EndAll(isCopied: false);
        TellEnded(now);
    }

    protected override void Review(Instant now)
    {
        // A disk that works again has taken all that was in memory.
        if (writer is { KeepsInMemory: false })
        {
            EndAll(isCopied: true);
        }

        // A job that has run needs no store, and may be gone from it.
        _ = End(wait => table.Completions.Contains(wait.Id), isCopied: true);
    }

    protected override CopyCall? Prepare(ByteBuffer request, Instant now)
    {
        List<ClusterMember> stores =
            members.FindOthers(static member => member is { Status: MemberStatus.Alive, AnnouncesStore: true });
        if (stores.Count == 0)
        {
            return null;
        }

        request.WriteByte((byte)SerfMessageType.StoreRequest);
        new StoreRequest
        {
            Token = StoreRequest.SyncToken,
            From = Waits.Min(static wait => wait.Id.Time),
            To = Waits.Max(static wait => wait.Id.Time) + 1,
            Node = Node.Name.Span,
        }.Write(request);
        return new CopyCall(stores[(int)((_firstTurn + Turn) % stores.Count)], (outcome, _) =>
        {
            HashSet<ulong> ids = IdsIn(outcome.Response is { } response ? response.Written : []);
            return End(wait => ids.Contains(wait.Id.Mixed), isCopied: true);
        });
    }

    // Only a key makes the repeat safe.
    private static EventRejection Unconfirmed(EventId job, bool hasKey)
    {
        string text = $"job {job} is sent, but it is not on this node's disk, and no member has confirmed that it "
            + "stores it. ";
        return hasKey
            ? new(EventRejectionKind.Unwritten, text + "Send it again with the same key")
            : new(EventRejectionKind.Unconfirmed, text + "It may still run, so a repeat may run it twice");
    }

    /// <returns>The <see cref="EventId.Mixed"/> of the events in a member's response.</returns>
    private static HashSet<ulong> IdsIn(ReadOnlySpan<byte> message)
    {
        HashSet<ulong> ids = [];
        using ByteBuffer unpacked = new();
        if (message is not [(byte)SerfMessageType.StoreResponse, ..]
            || !StoreResponse.TryRead(message[1..], out StoreResponse piece) || piece.RawSize == 0
            || !Lz4Block.TryUnpack(piece.Packed, piece.RawSize, unpacked))
        {
            return ids;
        }

        ReadOnlySpan<byte> records = unpacked.Written;
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            if (EventRecord.TryRead(record, out EventRecord stored))
            {
                ids.Add(stored.Id.Mixed);
            }
        }

        return ids;
    }

    private bool MustWait(in EventOrder order, EventReceipt receipt)
    {
        // A repeat must not overtake the first request, which may go on to wait for a copy of its payload.
        if (receipt.IsRepeat && IsAwaited(receipt.Id))
        {
            return true;
        }

        return Concerns(order.WireName.Span);
    }

    private bool IsAwaited(EventId job) => Waits.Any(wait => wait.Id == job);

    // A method of its own, so that other events allocate no closure.
    private void Await(
        EventReceipt receipt, bool hasKey, Action<EventReceipt, EventRejection?> onCompleted, Instant now)
    {
        Begin(new Wait(receipt.Id, now + ClientWaitMax, Answer), now);

        void Answer(bool isStored, Instant _) =>
            onCompleted(receipt, isStored ? null : Unconfirmed(receipt.Id, hasKey));
    }
}

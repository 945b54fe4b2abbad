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
using Serf.Swim.PushPull;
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
    : NodePart(node)
{
    // A member that lacks the jobs this often in a row may be catching up, or have a full disk.
    private const int MissCountMax = 8;

    // Below the timeouts of clients.
    private static readonly TimeSpan _waitMax = TimeSpan.FromSeconds(8);

    // The next member is asked after this time. A later response still counts.
    private static readonly TimeSpan _responseTime = TimeSpan.FromSeconds(1);

    // Oldest first.
    private readonly List<Wait> _waits = [];

    // Senders begin with different members, and stay with one that confirms.
    private uint _memberIndex = EventOrigin.HashOf(node.Name.Span);
    private int _missCount;
    private Instant _askAt;
    private long _callNumber;
    private bool _isCalling;
    private bool _isClosed;

    // Many events have the same name as the previous one.
    private UserEvent? _lastSent;

    /// <summary>Whether a live member with a working event store answers.</summary>
    public required Predicate<Instant> ReachesStore { get; init; }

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

        if (Node.Queues.IsJob(_lastSent))
        {
            return true;
        }

        return JobClassifier.CanBeJob(_lastSent) && Node.Options.UnservedQueues.Contains(_lastSent.Name);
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

        if (_waits.Count >= Limits.StoreWaitingCountMax)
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

        Instant now = Node.Swim.Now;
        Wait wait = new(receipt, !order.Key.IsEmpty, onCompleted, now + _waitMax);
        if (_isClosed)
        {
            wait.End(isStored: false);
            return;
        }

        if (_waits.Count == 0 && !_isCalling)
        {
            (_missCount, _askAt) = (0, now);
        }

        _waits.Add(wait);
        Schedule();
    }

    /// <summary>Ends all waits, so that no sender waits for a stopped agent.</summary>
    public void Close()
    {
        _isClosed = true;
        Wait[] open = [.. _waits];
        _waits.Clear();
        Schedule();
        Array.ForEach(open, static wait => wait.End(isStored: false));
    }

    public override void Advance(Instant now)
    {
        // A disk that works again has taken all that was in memory.
        if (writer is { KeepsInMemory: false })
        {
            _ = End(static _ => true, isStored: true);
        }

        // A job that has run needs no store, and may be gone from it.
        _ = End(wait => table.Completions.Contains(wait.Id), isStored: true);
        _ = End(wait => wait.Until <= now, isStored: false);
        if (_waits.Count > 0 && _askAt <= now)
        {
            Ask(now);
        }

        Schedule();
    }

    public override void Verify() =>
        Invariant.Holds(_waits.Count == 0 || DueAt != Instant.Never, "a client will get its answer");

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

    private bool IsAwaited(EventId job) => _waits.Exists(wait => wait.Id == job);

    private void Schedule() => DueAt = _waits.Count == 0 ? Instant.Never : Instant.Min(_askAt, _waits[0].Until);

    /// <returns>Whether any wait has ended.</returns>
    private bool End(Predicate<Wait> isOver, bool isStored)
    {
        List<Wait> ended = _waits.FindAll(isOver);
        if (ended.Count == 0)
        {
            return false;
        }

        _waits.RemoveAll(isOver);
        Node.Later(_ => ended.ForEach(wait => wait.End(isStored)));
        return true;
    }

    private void Ask(Instant now)
    {
        if (_isCalling)
        {
            _memberIndex++;
        }

        ulong first = ulong.MaxValue;
        ulong last = 0;
        foreach (Wait wait in _waits)
        {
            (first, last) = (Math.Min(first, wait.Id.Time), Math.Max(last, wait.Id.Time));
        }

        using ByteBuffer message = new();
        message.WriteByte((byte)SerfMessageType.StoreRequest);
        new StoreRequest { Token = StoreRequest.SyncToken, From = first, To = last + 1, Node = Node.Name.Span }
            .Write(message);
        List<ClusterMember> stores =
            members.FindOthers(static member => member is { Status: MemberStatus.Alive, AnnouncesStore: true });
        long number = ++_callNumber;
        (_isCalling, _askAt) = (true, now + _responseTime);
        if (stores.Count == 0
            || !peers.Call(stores[(int)(_memberIndex % stores.Count)], message.Written, now, OnOutcome))
        {
            Pause(hasResponse: false, now);
        }

        void OnOutcome(PeerOutcome outcome, Instant at) => Handle(number, outcome.Response, at);
    }

    /// <param name="response">Null if the call has failed.</param>
    private void Handle(long number, ByteBuffer? response, Instant now)
    {
        HashSet<ulong> ids = IdsIn(response is null ? [] : response.Written);
        response?.Dispose();
        bool hasConfirmed = End(wait => ids.Contains(wait.Id.Mixed), isStored: true);
        if (number == _callNumber && hasConfirmed)
        {
            (_isCalling, _missCount, _askAt) = (false, 0, now);
        }
        else if (number == _callNumber)
        {
            Pause(response is not null, now);
        }

        Schedule();
    }

    // The first call may overtake its job, so the pauses begin with two milliseconds.
    private void Pause(bool hasResponse, Instant now)
    {
        _isCalling = false;
        _missCount++;
        _askAt = now + TimeSpan.FromMilliseconds(1 << Math.Min(_missCount, MissCountMax));
        if (!hasResponse || _missCount >= MissCountMax)
        {
            _memberIndex++;
        }
    }

    private sealed class Wait(
        EventReceipt receipt, bool hasKey, Action<EventReceipt, EventRejection?> onCompleted, Instant until)
    {
        public EventId Id => receipt.Id;

        public Instant Until => until;

        public void End(bool isStored) => onCompleted(receipt, isStored ? null : Unconfirmed());

        // Only a key makes the repeat safe.
        private EventRejection Unconfirmed()
        {
            string text = $"job {Id} is sent, but it is not on this node's disk, and no member has confirmed that it "
                + "stores it. ";
            return hasKey
                ? new(EventRejectionKind.Unwritten, text + "Send it again with the same key")
                : new(EventRejectionKind.Unconfirmed, text + "It may still run, so a repeat may run it twice");
        }
    }
}

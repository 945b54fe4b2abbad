using System;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.Gossip;
using Serf.Swim.Gossip.Tree;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Gossip;

/// <summary>
/// The messages that wait to be gossiped, in three queues: intents, queries and user events
/// (<c>docs/protocol/cluster.md#broadcast-queues</c>).
/// </summary>
internal sealed class BroadcastQueues : NodePart
{
    /// <summary>
    /// Events that stay queued for the first peer of a node that was alone: a few packets, no flood.
    /// </summary>
    public const int KeptEventCountMax = 64;

    // A queue that the last packet had no room for gets at least 1/4 of the next packet.
    private const int SharePart = 4;

    private readonly IMemberView _members;
    private readonly LongEventTree _longEvents;
    private readonly Lane _intents;
    private readonly Lane _queries;
    private readonly Lane _events;
    private readonly BroadcastTree _tree;
    private Instant _longEventAt = Instant.LongAgo;

    public BroadcastQueues(NodeContext node, IMemberView members, LongEventTree longEvents)
        : base(node)
    {
        _members = members;
        _longEvents = longEvents;

        // A user message takes one byte more in a packet, for its type.
        MessageSizeMax = node.Swim.Options.BroadcastSizeMax - 1;
        _intents = NewLane("Intent", Metric.IntentQueueDepth, isNew: true);
        _queries = NewLane("Query", Metric.QueryQueueDepth);
        _events = NewLane(
            "Event", Metric.EventQueueDepth, repeatCountMax: EventBursts.RepeatCountMax);
        _tree = node.Swim.CreateTree(_events.Queue);
        Bursts = new EventBursts(node, members, _tree);
    }

    public EventBursts Bursts { get; }

    public int IntentCount => _intents.Queue.Count;

    public int QueryCount => _queries.Queue.Count;

    public int EventCount => _tree.Count;

    /// <summary>Messages that were dropped before any member received them.</summary>
    public long DroppedCount => _longEvents.Sender.DroppedCount + _intents.Queue.DroppedCount
        + _queries.Queue.DroppedCount + _events.Queue.DroppedCount;

    /// <summary>Bytes of the longest message that fits into a packet.</summary>
    private int MessageSizeMax { get; }

    public void Start(Instant now) => DueAt = now + Node.Options.QueueCheckInterval;

    /// <summary>
    /// Queues an intent. It replaces an older one about the same node, which is now obsolete.
    /// </summary>
    public void AddIntent(ReadOnlySpan<byte> message, ReadOnlySpan<byte> node) =>
        _intents.Queue.Add(message, _members.Find(node)?.Name ?? ByteString.Copy(node));

    /// <summary>Queues an intent of another node, or notes that a member repeats one.</summary>
    public void PassOn(ReadOnlySpan<byte> intent, ReadOnlySpan<byte> node, bool isNew)
    {
        if (isNew)
        {
            AddIntent(intent, node);
        }
        else
        {
            _intents.Queue.RecordEcho(intent, node);
        }
    }

    /// <summary>Queues an intent that a call waits for. Nothing replaces it.</summary>
    /// <param name="onCompleted">
    /// Called with true when the message was sent often enough, false when it was dropped.
    /// </param>
    public void AddIntent(ReadOnlySpan<byte> message, Action<bool, Instant> onCompleted) =>
        _intents.Queue.Add(message, onCompleted: isSent => Node.Later(now => onCompleted(isSent, now)));

    public void AddQuery(ReadOnlySpan<byte> message) => _queries.Queue.Add(message);

    /// <summary>Queues a query or event of another node, or notes that a member repeats one.</summary>
    public void PassOn(ReadOnlySpan<byte> message, bool isNew, in LongEventPlace place = default)
    {
        if (message[0] == (byte)SerfMessageType.Query)
        {
            if (isNew)
            {
                AddQuery(message);
            }
            else
            {
                _queries.Queue.RecordEcho(message);
            }
        }
        else if (message.Length <= MessageSizeMax)
        {
            if (_tree.PassOn(message, isNew))
            {
                OnEventQueued(message);
            }
        }
        else
        {
            _longEvents.PassOn(message, isNew, place);
        }
    }

    public void Handle(LongEventReceipt receipt) => _longEvents.Handle(receipt);

    private void AddEvent(ReadOnlySpan<byte> message)
    {
        if (message.Length > MessageSizeMax)
        {
            _longEvents.Add(message);
            _longEventAt = Node.Swim.Now;
        }
        else
        {
            _tree.Add(message);
            OnEventQueued(message);
        }
    }

    private void OnEventQueued(ReadOnlySpan<byte> message)
    {
        Bursts.Record(message, Node.Swim.Now);
        if (EventCount >= 2 * KeptEventCountMax && !_members.HasOtherAlive)
        {
            // A first peer would not get them.
            _events.Queue.Prune(KeptEventCountMax);
        }
    }

    /// <summary>Queues a user event of this node.</summary>
    public void AddEvent(in UserEventMessage message) => AddEvent(Encode(message));

    /// <summary>The bytes of a user event of this node, valid until the next message is encoded.</summary>
    public ReadOnlySpan<byte> Encode(in UserEventMessage message)
    {
        ReadOnlySpan<byte> encoded = Node.Encode(message);
        return encoded.Length <= MessageSizeMax ? encoded : Node.Encode(Fitted(message));
    }

    /// <summary>All members have acknowledged the events that this node has queued since that time.</summary>
    public bool IsConfirmed(Instant since) => _tree.IsSettled && since > _tree.HandedOverAt && since > _longEventAt;

    /// <summary>Queues an event that this node has delivered already.</summary>
    public void AddEvent(UserEvent userEvent) => AddEvent(new UserEventMessage
    {
        LamportTime = userEvent.LamportTime,
        Name = userEvent.WireName.Span,
        Payload = userEvent.Payload,
        Coalesce = userEvent.Coalesce,
        Origin = userEvent.Origin.IsKnown ? userEvent.Origin.ToBytes() : default,
        Sender = userEvent.Sender.Span,
        IsAwaited = userEvent.IsAwaited,
    });

    // The sender's name is left out if the event fits into a packet only without it, or if peers would refuse it. The
    // origin always stays, because it has the order and the time limit of the event.
    private UserEventMessage Fitted(UserEventMessage message)
    {
        UserEventMessage plain = message;
        plain.Sender = default;
        plain.IsAwaited = false;
        int limit = WireCodec.SizeOf(plain) <= MessageSizeMax ? MessageSizeMax : Limits.UserEventSizeMax;
        if (WireCodec.SizeOf(message) > limit)
        {
            message.Sender = default;
            message.IsAwaited &= WireCodec.SizeOf(message) <= limit;
        }

        return WireCodec.SizeOf(message) > limit ? plain : message;
    }

    /// <summary>One more event of this size would push out another that no member has received yet.</summary>
    public bool IsFullOfUnsentEvents(int size) =>
        size > MessageSizeMax ? _longEvents.Sender.IsFull : _tree.IsFullOfUnsent;

    /// <summary>
    /// Drops old messages when a first peer comes to a node that was alone. Old queries have ended, and the
    /// state exchange replays old events, so gossip need not flood the peer with them.
    /// </summary>
    public void DropMessagesWhileAlone()
    {
        if (EventCount + QueryCount > 0 && !_members.HasOtherAlive)
        {
            _queries.Queue.Prune(0);
            _events.Queue.Prune(KeptEventCountMax);
        }
    }

    /// <summary>
    /// Fills a packet: intents first, then queries, then events. If an earlier queue crowds a queue out, that
    /// queue goes first in the next packet, so that no queue starves.
    /// </summary>
    public void Fill(GossipTarget target, int overhead, int limit, IBroadcastSink sink)
    {
        Packet packet = new(target, overhead, limit, sink);
        bool queriesFirst = _queries.IsStarved;
        bool eventsFirst = _events.IsStarved;
        if (queriesFirst)
        {
            _queries.TakeShare(ref packet);
        }

        if (eventsFirst)
        {
            _events.TakeShare(ref packet);
        }

        int before = packet.Used;
        packet.Take(_intents.Queue);
        if (!queriesFirst)
        {
            _queries.TakeRest(ref packet, before);
        }

        if (!eventsFirst)
        {
            _events.TakeRest(ref packet, before);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = now + Node.Options.QueueCheckInterval;
        Node.ThrottledLog.Report(now);
        Check(_intents);
        Check(_events);
        Check(_queries);
        Node.Metrics.Add(Metric.BroadcastQueueDepth, Node.Swim.Broadcasts.Count);
    }

    private Lane NewLane(
        string label, Metric depth, bool isNew = false, int repeatCountMax = int.MaxValue) => new(
        Node.Swim.CreateQueue(
            Node.Options.QueueDepthMax, MessageSizeMax, isNew, repeatCountMax),
        label,
        depth);

    private void Check(Lane lane)
    {
        GossipQueue queue = lane.Queue;
        Node.Metrics.Add(lane.Depth, queue.Count);
        if (queue.Count >= Node.Options.QueueDepthWarning)
        {
            Node.Log.Write(LogLevel.Warn, $"serf: {lane.Label} queue depth: {queue.Count}");
        }

        long dropped = queue.DroppedCount - lane.LoggedDropCount;
        if (dropped > 0)
        {
            lane.LoggedDropCount = queue.DroppedCount;
            Node.Log.Write(
                LogLevel.Warn,
                $"serf: {lane.Label} queue exceeds its limit of {Node.Options.QueueDepthMax}, "
                + $"messages dropped: {dropped}");
        }
    }

    /// <summary>A packet that is being filled.</summary>
    private ref struct Packet(GossipTarget target, int overhead, int limit, IBroadcastSink sink)
    {
        /// <summary>Bytes taken so far, overheads included.</summary>
        public int Used { get; private set; }

        public int Take(GossipQueue queue, int part = 1, int countMax = Limits.CompoundPartCountMax)
        {
            int taken = queue.Take(target, overhead, (limit - Used) / part, countMax, sink);
            Used += taken;
            return taken;
        }
    }

    private sealed class Lane(GossipQueue queue, string label, Metric depth)
    {
        public GossipQueue Queue { get; } = queue;

        public string Label { get; } = label;

        public Metric Depth { get; } = depth;

        /// <summary>The last packet had no room for this queue.</summary>
        public bool IsStarved { get; private set; }

        public long LoggedDropCount { get; set; }

        /// <summary>Takes a part of the packet, and at least one message.</summary>
        public void TakeShare(ref Packet packet)
        {
            bool hasTaken = packet.Take(Queue, SharePart) > 0 || packet.Take(Queue, countMax: 1) > 0;
            IsStarved = !hasTaken && Queue.Count > 0;
        }

        /// <param name="before">Bytes that were used before the first queue had its turn.</param>
        public void TakeRest(ref Packet packet, int before)
        {
            bool hasTaken = packet.Take(Queue) > 0;
            IsStarved = !hasTaken && packet.Used > before && Queue.Count > 0;
        }
    }
}

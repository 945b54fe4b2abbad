using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Cluster.Store.Replication;

/// <summary>
/// Fetches events from the stores of other members (<c>docs/protocol/event-store.md#replication</c>). They
/// are handled like live events: each waits for its sender's previous event, and the store keeps the events
/// that it lacks. One request is open at a time, unless its member is silent, and it names the events that this node
/// has. So each event crosses the link once, whichever parts want it.
/// </summary>
internal sealed class EventFetcher(
    NodeContext node, UserEventState eventState, StoreWriter writer, ReorderBuffer reorderBuffer, PeerClient peers,
    BroadcastQueues broadcasts, StartCutoff cutoff)
    : NodePart(node)
{
    // The maximum number of events of one piece that are gossiped to members that may lack them too. If there
    // are more, none is gossiped: they were not lost by chance, and the other stores will fetch them.
    private const int SpreadCountMax = 64;

    // The same in bytes. More than that is also a sign of a transfer in progress.
    private const int SpreadSizeMax = 8 * 1024;

    // A request names one known event for this many bytes of its piece, so it has a quarter of that size at most.
    private const int SizePerKnown = 32;

    // Known events that 128 kbit/s carry in a second.
    private const double KnownRate = 2000;

    // Members that hear of events from before this node's start. Each that lacks them tells as many.
    private const int ToldCountMax = 3;

    // A handshake, the request, and one to spare.
    private const int TimeoutCount = 3;

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(100);

    private readonly Queue<RangeRequest> _queued = new();
    private readonly List<RangeRequest> _open = [];

    private readonly long _startedAt = node.WallTime;

    // The member that has answered while others were overdue. Its link is not what holds them up.
    private ClusterMember? _lastSource;
    private Instant _flowsUntil = Instant.LongAgo;

    public MissedJobs MissedJobs { get; } = new(node, writer.TimeMax);

    /// <summary>A further request would have to wait.</summary>
    public bool IsBusy(Instant now) => _open.Exists(request => now < request.OverdueAt) || IsReceiving(now);

    /// <summary>Events are arriving, so none that is missing may count as lost.</summary>
    public bool IsFlowing(Instant now) => now < _flowsUntil || IsReceiving(now);

    public void Ask(RangeRequest request, Instant now)
    {
        _queued.Enqueue(request);
        Advance(now);
    }

    public override void Advance(Instant now)
    {
        if (!IsBusy(now) && _queued.Count > 0)
        {
            RangeRequest request = _queued.Dequeue();
            _open.Add(request);
            Prepare(request, now);
        }

        DueAt = _queued.Count == 0 ? Instant.Never : now + _interval;
    }

    public override void Verify()
    {
        Invariant.Holds(_queued.Count == 0 || DueAt != Instant.Never, "a queued request will be sent");
        foreach (RangeRequest request in _open)
        {
            // The events of an answered request may still wait for a search in the store.
            bool awaitsResponse = request.Fetch is { IsClosed: false };
            Invariant.Holds(awaitsResponse == (request.OverdueAt != Instant.Never));
        }
    }

    /// <summary>Takes a member's answer, even if the part that has asked has turned to another member.</summary>
    public void HandleResponse(in StoreResponse piece, Instant now)
    {
        ulong token = piece.Token;
        if (_open.Find(one => one.Token == token) is not { Fetch: { IsClosed: false } fetch } request)
        {
            return;
        }

        using ByteBuffer unpacked = new();
        if (piece.RawSize > 0 && !Lz4Block.TryUnpack(piece.Packed, piece.RawSize, unpacked))
        {
            Node.ThrottledLog.Write(now, LogLevel.Warn, $"serf: Refusing damaged events of {request.Member.Name}");
            return;
        }

        List<UserEvent> events = [];
        CompactedJobs compacted = new();
        ReadOnlySpan<byte> records = unpacked.Written;
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            if (EventRecord.TryRead(record, out EventRecord eventRecord)
                && Node.Accepts(eventRecord, eventState.Clock.Time, now))
            {
                events.Add(eventRecord.ToEvent(EventStore.NoPosition, events.Count > 0 ? events[^1] : null));
            }
            else
            {
                compacted.Read(record);
            }
        }

        MissedJobs.Record(compacted, request);
        if (writer.HasDamage)
        {
            UserEvent[] all = [.. events];
            writer.Run(store => store.Repair(all));
        }

        peers.Transfers.Complete(fetch);
        _lastSource = _open.Count > 1 ? request.Member : null;
        events.RemoveAll(userEvent => userEvent.LamportTime < request.TakenFrom);
        request.Next = piece.Next;
        request.HasEvents = events.Count > 0;
        request.OverdueAt = Instant.Never;
        reorderBuffer.Recall(events, now, at =>
        {
            Add(events, request.Member, at);
            _open.Remove(request);
            request.OnTaken(request, at);
            Advance(at);
        });
    }

    private bool IsReceiving(Instant now) => _open.Exists(one => now < Node.Swim.ReceivingUntil(one.Member.Address));

    private TimeSpan PatienceWith(ClusterMember member) => Node.Requests.TimeoutOf(member.Address) * TimeoutCount;

    // Finds the events of the range that this node has.
    private void Prepare(RangeRequest request, Instant now)
    {
        int countMax = Math.Min(
            peers.Transfers.PieceSizeFor(request.Member, now) / SizePerKnown, CallHeader.KnownCountMax);
        if (!request.Member.Release.IsSupported || writer.HasDamage)
        {
            request.LackedFrom = writer.TimeMax + 1;
            Send(request, [], countMax, now);
            return;
        }

        List<EventId> known = reorderBuffer.ListIds(request.From, request.To);
        if (request.From > writer.TimeMax && request.From >= eventState.FetchedUntil)
        {
            Send(request, known, countMax, now);
            return;
        }

        writer.Follow((_, _) => writer.Run((store, _) =>
        {
            known.AddRange(store.ListIds(request.From, request.To, countMax));
            return at => Send(request, known, countMax, at);
        }));
    }

    private void Send(RangeRequest request, List<EventId> known, int countMax, Instant now)
    {
        known.Sort(EventId.Compare);
        ulong to = known.Count > countMax ? Math.Max(known[countMax].Time, request.From + 1) : request.To;

        // The store may have an awaited event without its sender. The member's copy releases the events after it.
        HashSet<ulong> awaited = [.. reorderBuffer.Waiting.Select(static one => one.MissingTime)];
        known.RemoveAll(id => id.Time >= to || awaited.Contains(id.Time));
        request.Token = Node.Random.NextUInt64();
        request.OverdueAt = now + PatienceWith(request.Member) + TimeSpan.FromSeconds(known.Count / KnownRate);
        request.Fetch = new PieceFetch(request.Member, "events", Fail)
        {
            Known = known.ConvertAll(static id => id.Mixed),
            WorkTime = request.WorkTime,
            IsHedged = _open.Count > 1 && request.Member != _lastSource,
        };
        using ByteBuffer message = new();
        message.WriteByte((byte)SerfMessageType.StoreRequest);
        new StoreRequest { Token = request.Token, From = request.From, To = to, Node = Node.Name.Span }.Write(message);
        peers.Transfers.Begin(request.Fetch, message.Written, now);

        void Fail(Instant at)
        {
            _open.Remove(request);
            request.OnFailed(at);
            Advance(at);
        }
    }

    private void Add(List<UserEvent> events, ClusterMember member, Instant now)
    {
        List<UserEvent> excluded = [];
        List<UserEvent> update = [];
        int size = 0;
        foreach (UserEvent userEvent in events)
        {
            // Gossip may bring the event again, as a duplicate.
            eventState.Clock.Witness(userEvent.LamportTime);
            eventState.FetchedUntil = Math.Max(eventState.FetchedUntil, userEvent.LamportTime + 1);
            eventState.Missed.RecordArrival(userEvent.LamportTime);
            bool isNew = eventState.Offer(userEvent) == EventVerdict.New;
            if (cutoff.Excludes(userEvent))
            {
                excluded.Add(userEvent);
                reorderBuffer.Record(userEvent);
                continue;
            }

            if (isNew)
            {
                update.Add(userEvent);
                size += userEvent.WireName.Length + (userEvent.Payload?.Length ?? 0);
            }

            reorderBuffer.Add(userEvent, now);
        }

        if (excluded.Count > 0)
        {
            writer.Run(store => store.KeepForPeers(excluded));
            Node.Observer.OnEventsSkipped(excluded, now);
            Node.ThrottledLog.Write(
                now,
                LogLevel.Info,
                $"serf: Skipping {excluded.Count} user events that were sent before this node's first start");
        }

        bool isLarge = update.Count > 1 && size > SpreadSizeMax;
        if (update.Count > SpreadCountMax || isLarge)
        {
            _flowsUntil = now + PatienceWith(member);
        }
        else
        {
            Spread(update);
        }
    }

    private void Spread(List<UserEvent> events)
    {
        // Other members may have been down too. They must fetch these, because a new node would run them as live ones.
        if (events.RemoveAll(one => one.AcceptedAt <= _startedAt) > 0)
        {
            writer.Follow((_, at) => peers.CompareWithSome(ToldCountMax, isWhole: false, at, static (_, _) => { }));
        }

        if (!eventState.IsCatchingUp)
        {
            // This node was not behind, but still lacked these events. Other members may lack them too.
            events.ForEach(broadcasts.AddEvent);
        }
    }
}

using System;
using System.Collections.Generic;
using Serf.Cluster.Delivery;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Store.Pipeline;

/// <summary>
/// The path of user events through the event store: an accepted event waits for earlier events, is written,
/// and is then delivered.
/// </summary>
/// <remarks>
/// An own event is synced before it is sent. Reserving Lamport times would save that sync, but the clock would have
/// to skip the reserved times after a crash. To other nodes that looks like missing events, and it pushes events out
/// of the original's window of 512 times.
/// </remarks>
internal sealed class StoredDelivery
{
    /// <summary>Why an event is not written after <see cref="Close"/>.</summary>
    public const string Stopping = "the agent is stopping";

    private readonly NodeContext _node;
    private readonly UserEventState _eventState;
    private readonly Action<EventId> _recordOwn;
    private readonly Action<EventId> _forgetOwn;
    private readonly ReorderBuffer _reorderBuffer;
    private readonly GapRecovery _gapRecovery;
    private readonly IMemberView _members;
    private readonly BroadcastQueues _broadcasts;
    private readonly uint _sender;
    private readonly ulong _lastTime;
    private readonly ulong _unrunCount;
    private readonly ByteBuffer _digest = new();

    // The calls that wait for missed events or for copies.
    private readonly LinkedList<Action<Instant>> _heldCalls = [];
    private UserEvent? _lastSent;
    private bool _isClosed;
    private Action? _onClosed;

    /// <param name="store">Handed over to the runner's thread afterwards.</param>
    /// <param name="recordOwn">Receives the ID of each event that this node sends.</param>
    /// <param name="forgetOwn">Receives that ID again if the event could not be written.</param>
    public StoredDelivery(
        NodeContext node,
        (EventStore Store, IStoreRunner Runner) store,
        UserEventState eventState,
        Action<EventId> recordOwn,
        Action<EventId> forgetOwn,
        EventDispatcher dispatcher,
        IMemberView members,
        PeerClient peers,
        BroadcastQueues broadcasts)
    {
        _node = node;
        _eventState = eventState;
        _recordOwn = recordOwn;
        _forgetOwn = forgetOwn;
        _members = members;
        _broadcasts = broadcasts;
        _sender = EventOrigin.HashOf(node.Name.Span);
        Writer = new StoreWriter(node, store.Store, store.Runner, eventState, dispatcher, OnRejected);
        _lastTime = Writer.LastTimes.GetValueOrDefault(_sender);
        _reorderBuffer = new ReorderBuffer(eventState, Writer);
        Cutoff = new StartCutoff(
            node, eventState, Writer.HasPast, store.Store.FirstStart,
            start => Writer.Run(opened => opened.SetFirstStart(start)));
        Fetcher = new EventFetcher(node, eventState, Writer, _reorderBuffer, peers, broadcasts, Cutoff);
        _gapRecovery = new GapRecovery(node, eventState, Writer, _reorderBuffer, Fetcher, members, peers);
        Unsent = new UnsentEvents(node, store.Store, eventState, Writer, recordOwn, members, broadcasts, _sender);
        CatchUp = new CatchUp(node, eventState, Writer, _reorderBuffer, Fetcher, Unsent, members);
        Server = new EventServer(node, Writer, Unsent, members, peers);
        SegmentRecovery missing = new(node, Writer, CatchUp, members, peers);
        Provisional = new ProvisionalEvents(node, eventState, Writer, Unsent, members, _sender, SendCopy);
        DigestRequests requests = new(node, eventState, peers);
        Replay = new ReplayCheck(eventState, requests, store.Store.Since);
        OtherRuns = new OtherRuns(node, store.Store, eventState, Writer, members);
        Return = new ClusterReturn(
            node, store.Store, eventState, Writer, Unsent, members, peers, requests, Replay, OtherRuns);
        _unrunCount = store.Store.UnrunCount;
        Search = new StoreSearch(node, eventState, Writer, CatchUp, members);
        Parts = [Writer, Fetcher, _gapRecovery, CatchUp, missing, Unsent, Provisional, Search];
    }

    public StoreWriter Writer { get; }

    public EventFetcher Fetcher { get; }

    /// <summary>Lamport times whose events were missed, because this store or the others have lost them.</summary>
    public ulong LostCount => CatchUp.LostCount + Fetcher.MissedJobs.Count + _unrunCount;

    public EventServer Server { get; }

    public CatchUp CatchUp { get; }

    public ClusterReturn Return { get; }

    public OtherRuns OtherRuns { get; }

    public StartCutoff Cutoff { get; }

    public ReplayCheck Replay { get; }

    public StoreSearch Search { get; }

    public UnsentEvents Unsent { get; }

    public ProvisionalEvents Provisional { get; }

    public NodePart[] Parts { get; }

    /// <summary>
    /// The section <c>event_store</c> of <c>serf info</c>: whether the node still fetches missed events, how
    /// many it has fetched, and the range of Lamport times that it has.
    /// </summary>
    public IReadOnlyList<KeyValuePair<string, string>> Stats() =>
    [
        new("catching_up", CatchUp.IsBehind ? "true" : "false"),
        new("fetched_events", NodeContext.Text(Writer.FetchedCount)),
        new("newest_time", NodeContext.Text(Writer.TimeMax)),
        new("oldest_time", NodeContext.Text(Writer.Floor)),
    ];

    public void Start(Instant now)
    {
        Cutoff.Start(now);
        OtherRuns.Start();
        Return.Start();
        CatchUp.Start(now);
    }

    /// <summary>This node's summary of its store, for a state exchange.</summary>
    /// <param name="dialled">The member that gets it, unless it is an answer.</param>
    public ReadOnlySpan<byte> WriteDigest(ClusterMember? dialled)
    {
        bool isAnswer = WireCodec.TryReadState(_node.Swim.AnsweredState, out SerfPushPullView view);
        StoreDigest? peer = isAnswer ? StoreDigest.Read(view.Store) : null;
        ClusterMember? reader = peer is { IsTentative: true } ? _members.Find(peer.Node.Span) : dialled;
        StoreDigest digest = CatchUp.NewDigest(peer);
        digest.IsTentative = Return.IsOpen;
        digest.WithholdsWork = Return.WithholdsWork;
        digest.MayBeBehind = Cutoff.MayBeBehind;
        digest.StoreId = OtherRuns.StoreId;
        digest.WallTime = _node.WallTime;
        digest.LastRun = OtherRuns.LastRunOf(reader);
        digest.SawNoStore = digest.LastRun is { StoreId: 0 };
        _digest.Clear();
        digest.Write(_digest);
        return _digest.Written;
    }

    /// <summary>A state exchange has shown a peer's store.</summary>
    public void Learn(StoreDigest digest, ulong clusterTime, Instant now)
    {
        Writer.Ages.Learn(digest);
        OtherRuns.Record(digest, clusterTime);
        if (digest.Lineages.Exists(lineage => !Writer.Lineages.Exists(own => own.Id == lineage.Id)))
        {
            Cutoff.MeetOlder(digest, now);
        }

        if (digest.Lineages.Count > 0
            && Writer.Lineages.TrueForAll(own => digest.Lineages.Exists(lineage => lineage.Id == own.Id)))
        {
            Cutoff.MeetMember(digest, clusterTime);
        }

        Cutoff.RecordClock(EventOrigin.HashOf(digest.Node.Span), digest.WallTime, now);
    }

    /// <summary>The node has met a peer for the first time since its start.</summary>
    /// <param name="before">The event clock before that.</param>
    /// <param name="clusterTime">The peer's event clock.</param>
    /// <param name="digest">The peer's event store; null for none.</param>
    public void Arrive(ulong before, ulong clusterTime, StoreDigest? digest, Instant now)
    {
        if (!Writer.HasPast)
        {
            HashSet<uint> present = [.. _members.FindOthers(static member => member.Status == MemberStatus.Alive)
                .ConvertAll(static member => EventOrigin.HashOf(member.Name.Span))];
            ArrivalCutoff cutoff = new(_eventState.TimeMin, _node.WallTime, present);
            Writer.Arrive(Math.Max(_eventState.TimeMin, 1), cutoff);
        }

        bool keepsTimes = digest is not null && CatchUp.SharesPastWith(digest);
        Unsent.Begin(before, clusterTime, keepsTimes, now);
    }

    /// <summary>Accepts an event from another node.</summary>
    public void Accept(UserEvent userEvent, Instant now)
    {
        if (userEvent.Origin.Class == EventClass.Unknown)
        {
            userEvent.Origin = userEvent.Origin with { Class = _node.Queues.ClassOf(userEvent) };
        }

        Cutoff.RecordLive(userEvent, now);
        if (CatchUp.IsReplaying)
        {
            CatchUp.ReleaseUntil(userEvent.LamportTime, now);
            _reorderBuffer.Add(userEvent, now);
        }
        else if (CatchUp.IsBehind)
        {
            CatchUp.Hold(userEvent);
        }
        else
        {
            _reorderBuffer.Add(userEvent, now);
        }
    }

    /// <summary>Sends an event of this node once it is written.</summary>
    /// <param name="lifetime">
    /// Seconds after which handlers no longer run for the event; 0 for no limit.
    /// </param>
    /// <param name="written">Called with the event, or the reason why it was not written.</param>
    /// <param name="timeMin">The lowest Lamport time that the event may get.</param>
    public void Send(
        ByteString name,
        byte[]? payload,
        bool coalesce,
        uint lifetime,
        Action<UserEvent?, string?> written,
        Instant now,
        ulong timeMin = 0,
        bool isAwaited = false,
        long sentAt = 0)
    {
        if (_isClosed)
        {
            written(null, Stopping);
            return;
        }

        bool isDecided = false;
        LinkedListNode<Action<Instant>>? held = null;
        void Run(Instant at)
        {
            // Close has refused it while it was held.
            if (isDecided)
            {
                return;
            }

            if (!_isClosed && Provisional.HoldsCalls(at))
            {
                Provisional.RunAfterCopies(Run);
                return;
            }

            isDecided = true;
            if (held is not null)
            {
                _heldCalls.Remove(held);
            }

            if (_isClosed)
            {
                written(null, Stopping);
                return;
            }

            _eventState.Clock.WitnessClock(timeMin);
            EventOrigin origin = new(_sender, sentAt == 0 ? _node.Effects.WallTime : sentAt, 0, lifetime);
            Write(name, payload, coalesce, origin, written, isAwaited);
        }

        bool isTaken = CatchUp.TryRunWhenCurrent(Run, now);
        if (!isTaken)
        {
            _node.Later(_ => written(
                null, "this node still fetches events that it has missed: too many new ones wait"));
        }
        else if (!isDecided)
        {
            held = _heldCalls.AddLast(Run);
        }
    }

    /// <summary>Refuses all events of this node that are not on their way to the disk yet.</summary>
    /// <param name="onClosed">Runs when the senders of all events have their answers.</param>
    public void Close(Action onClosed, Instant now)
    {
        _isClosed = true;
        while (_heldCalls.First is { } held)
        {
            held.Value(now);
        }

        _onClosed = onClosed;
        EndCloseIfWritten();
    }

    /// <summary>An event of this node is neither written nor refused yet.</summary>
    public bool IsUnwritten(EventId id) => _eventState.Unwritten.Contains(Unsent.StoredId(id).Time);

    /// <summary>Events up to this Lamport time may be on their way from a member, or to the disk.</summary>
    public bool IsReceivingUpTo(ulong time)
    {
        // A disk may fail for good.
        if (Writer.IsRejected)
        {
            return false;
        }

        // A busy node always has unwritten events, but soon passes the time.
        return CatchUp.IsFetching || (Writer.HasUnwritten && Writer.TimeMax < time);
    }

    /// <summary>Resends a written event of this node under a new ID.</summary>
    /// <param name="collision">An equal event, which is sent if the store has dropped this node's.</param>
    /// <inheritdoc cref="Send"/>
    public void SendAgain(UserEvent collision, ulong timeMin, Action<UserEvent?, string?> written)
    {
        EventId stored = Unsent.StoredId(collision.Id);
        Writer.Run((store, _) =>
        {
            UserEvent sent = store.Find(stored, []) ?? collision;
            return at => Send(
                sent.WireName, sent.Payload, sent.Coalesce, sent.Origin.Lifetime, written, at, timeMin,
                sentAt: sent.Marks.IsDelayed ? sent.Origin.SentAt : 0);
        });
    }

    private void Write(
        ByteString name, byte[]? payload, bool coalesce, EventOrigin origin, Action<UserEvent?, string?> written,
        bool isAwaited = false)
    {
        ulong time = _eventState.Clock.Increment();
        UserEvent sent = new(time, name, payload, coalesce, _lastSent)
        {
            Origin = origin with { PreviousTime = LastTime() },
            Sender = _node.Name,
            IsOwn = true,
            IsAwaited = isAwaited,
        };
        sent.Origin = sent.Origin with { Class = _node.Queues.ClassOf(sent) };
        _lastSent = sent;

        // A copy is not sent again after a collision, because no node would recognise it then.
        if (origin.FirstTime == 0)
        {
            _recordOwn(sent.Id);
        }

        Unsent.Record(time);
        _eventState.Unwritten.Add(time);
        Writer.Keep(sent, (error, _) =>
        {
            _eventState.Unwritten.Remove(time);
            if (error is not null)
            {
                _forgetOwn(sent.Id);
                written(null, error);
            }
            else
            {
                UserEvent told = WithWrittenPrevious(sent);
                _reorderBuffer.Record(sent);
                written(told, null);
            }

            EndCloseIfWritten();
        });
    }

    private void EndCloseIfWritten()
    {
        if (_onClosed is null || _eventState.Unwritten.Count > 0)
        {
            return;
        }

        ReportClosed(_onClosed);
        _onClosed = null;
    }

    // A method of its own, so that the events before a stop allocate no closure.
    private void ReportClosed(Action onClosed)
    {
        // The answers are deferred work too, and come first.
        _node.Later(_ => onClosed());

        // A node that has lost its name has shut itself down, and no longer advances.
        if (_node.State == LifecycleState.Shutdown)
        {
            Writer.Run((_, _) => _node.RunLaterWork);
        }
    }

    private void SendCopy(UserEvent original, Action<Instant> failed)
    {
        EventOrigin origin = original.Origin with { FirstTime = original.LamportTime };
        Write(original.WireName, original.Payload, original.Coalesce, origin, (copy, _) =>
        {
            if (copy is null)
            {
                _node.Later(failed);
                return;
            }

            _eventState.Offer(copy);
            _broadcasts.AddEvent(copy);
        });
    }

    private void OnRejected(UserEvent userEvent)
    {
        _reorderBuffer.Forget(userEvent);
        _gapRecovery.Restart();
    }

    private ulong LastTime() =>
        Math.Max(_eventState.Unwritten.Count > 0 ? _eventState.Unwritten.Max : 0, LastWrittenTime());

    // If its store was damaged or restored, this node may have fetched events of its own from other members.
    private ulong LastWrittenTime() =>
        Unsent.AsPrevious(Math.Max(_lastTime, Math.Max(Unsent.LastTime, _reorderBuffer.LastOf(_sender))));

    // An event that was sent while its predecessor was being written names that predecessor. If the
    // predecessor's write failed, other nodes would wait for it in vain, so they receive the event with the
    // last written event as its predecessor instead.
    private UserEvent WithWrittenPrevious(UserEvent sent)
    {
        ulong last = LastWrittenTime();
        return sent.Origin.PreviousTime <= last
            ? sent
            : new UserEvent(sent.LamportTime, sent.WireName, sent.Payload, sent.Coalesce)
            {
                Origin = sent.Origin with { PreviousTime = last },
                Sender = sent.Sender,
            };
    }
}

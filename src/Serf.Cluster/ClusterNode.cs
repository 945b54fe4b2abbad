using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Delivery;
using Serf.Cluster.Events;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Health;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Cluster.Operations;
using Serf.Cluster.PushPull;
using Serf.Cluster.Queries;
using Serf.Cluster.Reconnect;
using Serf.Cluster.Results;
using Serf.Cluster.Snapshot;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Coordinates;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Wire.Messages;
using static Serf.Cluster.NodeContext;

namespace Serf.Cluster;

/// <summary>
/// The centre of a Serf node: members, user events and queries, on top of one <see cref="SwimNode"/>. One thread owns
/// it. Bytes and instants go in, effects come out. Its parts do the work; docs/architecture.md names the main ones.
/// A derived class lists the extensions.
/// </summary>
internal abstract partial class ClusterNode
{
    // The maximum number of passes in one Advance. It takes several, because one part may create work for
    // another. The next call does the rest.
    private const int PassCountMax = 8;

    private readonly NodeContext _node;
    private readonly ClusterMemberTable _members;
    private readonly UserEventState _eventState;
    private readonly BroadcastQueues _broadcasts;
    private readonly EventDispatcher _dispatcher;
    private readonly MembershipParts _membership;
    private readonly MissedDepartures _departures;
    private readonly UserEventParts _events;
    private readonly QueryParts _queries;
    private readonly PushPullParts _pushPull;
    private readonly KeyOperations _keys;
    private readonly ReconnectParts _reconnect;
    private readonly OperationParts _operations;
    private readonly NameSuccession _succession;
    private readonly MemberClocks _clocks;
    private readonly LamportClock _memberClock = new();
    private readonly GossipParts _gossip;
    private readonly ulong _storeEnd;

    // Extend sets these. Advance runs the parts in their order.
    private INodeExtension[] _extensions = [];
    private NodePart[] _parts = [];
    private IEventSender _sender;
    private CoordinateTracker? _coordinates;

    /// <exception cref="SerfException">
    /// Options that the original refuses, with the same error message.
    /// </exception>
    protected ClusterNode(
        SerfOptions options,
        SwimOptions swimOptions,
        ISerfEffects effects,
        ISwimEffects swimEffects,
        ulong seed,
        SnapshotLog? snapshot,
        (EventStore Store, IStoreRunner Runner)? store)
    {
        Validate(options);
        ValidateName(options, swimOptions.Name);
        _node = new NodeContext(options, swimOptions, effects, swimEffects, this, this, seed) { Snapshot = snapshot };
        _node.HasDefaultStore = store?.Store.Options.IsDefault == true;
        _members = new ClusterMemberTable(swimOptions.Name);
        _eventState = NewEventState(options, ~seed);
        _gossip = new GossipParts(_node, _members);
        _broadcasts = _gossip.Broadcasts;
        _dispatcher = new EventDispatcher(_node, _members, _memberClock);
        _membership = new MembershipParts(_node, _members, _memberClock, _eventState, _gossip, _dispatcher);
        _dispatcher.Departures = _departures = new MissedDepartures(_node, _members, Absent, _dispatcher);
        _clocks = new MemberClocks(_node, _members);
        _events = new UserEventParts(_node, _eventState, _members, Absent.Lost, _gossip, _dispatcher, store);
        _sender = _events.Processor;
        _queries = new QueryParts(_node, _members, _gossip, _dispatcher, Shutdown);
        _pushPull = new PushPullParts(_node, _eventState, _members, _membership, _events, _queries.Clock);
        _keys = new KeyOperations(_node, _members, _queries.Sender);
        _reconnect = new ReconnectParts(_node, _members, _membership, _gossip.Peers);
        _operations = new OperationParts(_node, _members, _membership.Intents, _gossip, _events.Handover);
        _succession = NewSuccession(_gossip.Peers, store?.Store.FormerNode ?? default);
        _storeEnd = store?.Store.End ?? 0;
        Files = new FileExchange(_node, _members, Absent, _gossip.Peers);
        Health = new ClusterHealth(_node, _members, _clocks, _events.Stored?.Writer);
        OtherStores = new OtherStores(_node, _members, Absent, _dispatcher.CutOff.IsOutOfReach, store is not null);
        Parts = new ClusterParts(
            _node, _members, _membership, _gossip.Peers, _eventState, _events, _dispatcher, store?.Store);
        Results = new ResultParts(Parts, Files);
    }

    /// <summary>The node is alone, and has not finished its first attempts to reach its last peers.</summary>
    public bool IsRejoining => _reconnect.Rejoiner.IsFirstRound || _succession.IsOnlyObstacle;

    /// <summary>For extensions. Hosts use the other members of this class.</summary>
    public ClusterParts Parts { get; }

    /// <summary>The gossip layer. The host hands packets and streams to it directly.</summary>
    public SwimNode Swim => _node.Swim;

    /// <summary>The files of events. The host calls it for uploads, and for the runs of its handlers.</summary>
    public FileExchange Files { get; }

    /// <summary>Whether another node can store what this one accepts.</summary>
    public OtherStores OtherStores { get; }

    /// <summary>The members whose clocks are wrong, or whose disks fail.</summary>
    public ClusterHealth Health { get; }

    public SerfOptions Options => _node.Options;

    /// <inheritdoc cref="StoreOptions.IsDefault"/>
    public bool HasDefaultStore => _node.HasDefaultStore;

    /// <summary>The node has fetched events from the store of a member.</summary>
    public bool HasFetchedEvents => _events.Stored is { Writer.FetchedCount: > 0 };

    /// <inheritdoc cref="StoreStatus.SafeFrom"/>
    public ulong SafeFrom => _events.Stored?.Writer.SafeFrom ?? 0;

    public LifecycleState State => _node.State;

    /// <inheritdoc cref="NodeContext.IsStopping"/>
    public bool IsStopping => _node.IsStopping;

    /// <summary>The tags of this node.</summary>
    public Tags Tags => _node.Tags;

    public ByteString Name => _node.Name;

    /// <summary>The node's own record. Only after <see cref="Start"/>.</summary>
    public MemberInfo LocalMember => _members.Find(Name.Span)!.Info;

    /// <summary>When <see cref="Advance"/> next has work, the gossip layer included.</summary>
    public Instant NextDeadline
    {
        get
        {
            if (State == LifecycleState.Shutdown)
            {
                return Instant.Never;
            }

            Instant next = _node.HasLaterWork ? default : Swim.NextDeadline;
            foreach (NodePart part in _parts)
            {
                next = Instant.Min(next, part.Deadline);
            }

            return next;
        }
    }

    /// <summary>How long a query lasts unless it sets its own timeout. Grows with the cluster.</summary>
    public TimeSpan DefaultQueryTimeout => _queries.Sender.DefaultTimeout;

    /// <summary>The logical clocks: of intents, of user events, of queries.</summary>
    internal (ulong Member, ulong Event, ulong Query) ClockTimes =>
        (_membership.Intents.Time, _eventState.Clock.Time, _queries.Clock.Time);

    /// <inheritdoc cref="UserEventState.SentClock"/>
    internal ulong SentEventClock => _eventState.SentClock;

    /// <summary>Events of earlier Lamport times are not delivered.</summary>
    internal ulong EventTimeMin => _eventState.TimeMin;

    /// <summary>User events that arrived too late, never arrived, or did not fit into the event buffer.</summary>
    internal ulong LostEventCount => _events.Processor.LateCount + MissedEventCount + _events.Processor.RejectedCount;

    private ulong MissedEventCount =>
        _events.Gaps.MissedCount + _eventState.Missed.UnfoundCount + (_events.Stored?.LostCount ?? 0);

    /// <summary>Those of <see cref="LostEventCount"/> that have arrived after all.</summary>
    internal ulong RecoveredEventCount => _eventState.Missed.RecoveredCount;

    /// <summary>Messages that wait to be gossiped, without those of the gossip layer.</summary>
    internal (int Intents, int Events, int Queries) QueueDepths =>
        (_broadcasts.IntentCount, _broadcasts.EventCount, _broadcasts.QueryCount);

    /// <summary>Sums over the members and intents that this node knows.</summary>
    internal IntentChecksums StatusSums => _members.Sums;

    /// <summary>Some member events are held back, so the application does not know them yet.</summary>
    internal bool HoldsMemberEvents => _dispatcher.HoldsMemberEvents;

    /// <summary>Checks the options before anything is opened.</summary>
    /// <exception cref="SerfException">
    /// Options that the original refuses, with the same error message.
    /// </exception>
    public static void Validate(SerfOptions options)
    {
        int version = options.ProtocolVersion;
        if (version is < SerfOptions.ProtocolVersionMin or > SerfOptions.ProtocolVersionMax)
        {
            string direction = version < SerfOptions.ProtocolVersionMin ? "low" : "high";
            throw new SerfException(
                $"Protocol version '{version}' too {direction}. Must be in range: "
                + $"[{SerfOptions.ProtocolVersionMin}, {SerfOptions.ProtocolVersionMax}]")
            {
                Setting = "protocol",
            };
        }

        if (options.UserEventSizeMax > Limits.UserEventSizeMax)
        {
            throw new SerfException(
                $"user event size limit exceeds limit of {Limits.UserEventSizeMax} bytes")
            {
                Setting = "user_event_size_limit",
            };
        }

        if (LocalTags.Error(options.Tags, options) is { } error)
        {
            throw new SerfException(error) { Setting = "tags" };
        }
    }

    /// <summary>Checks the node's own name before anything is opened.</summary>
    /// <exception cref="SerfException">Peers would refuse the name, or the options forbid it.</exception>
    public static void ValidateName(SerfOptions options, ByteString name)
    {
        if (NodeName.Error(name.Span, options.ValidateNodeNames) is { } error)
        {
            throw new SerfException(error) { Setting = "node_name" };
        }
    }

    /// <summary>Announces the node, which raises its own member-join, and starts the timers.</summary>
    public void Start(Instant now)
    {
        _membership.Start(now);
        _broadcasts.Start(now);
        Swim.Start(now);
        _events.Stored?.Start(now);
        Array.ForEach(_extensions, extension => extension.Start(now));
        Files.Start(_storeEnd, now);
        _succession.Start(now);
        _reconnect.Start(_node.Snapshot?.KnownPeers, now);
    }

    /// <inheritdoc cref="NodeContext.Later"/>
    public void Later(Action<Instant> work) => _node.Later(work);

    /// <summary>Does everything that is due.</summary>
    public void Advance(Instant now)
    {
        for (int pass = 0; pass < PassCountMax && NextDeadline <= now; pass++)
        {
            Swim.Advance(now);
            _node.RunLaterWork(now);
            foreach (NodePart part in _parts)
            {
                if (part.Deadline <= now)
                {
                    part.Advance(now);
                }
            }
        }
    }

    /// <summary>
    /// Asserts the invariants of all parts, between two calls into the node. It takes time in proportion to the
    /// node's state, so only the simulator, the fuzzer and tests call it.
    /// </summary>
    public void Verify() => Array.ForEach(_parts, static part => part.Verify());

    /// <summary>Stops the node without a leave of its own, and ends open calls. May be called twice.</summary>
    /// <param name="now">The time at which the calls end.</param>
    public void Shutdown(Instant now = default)
    {
        if (State == LifecycleState.Shutdown)
        {
            return;
        }

        if (State != LifecycleState.Left)
        {
            _node.Log.Write(LogLevel.Warn, "serf: Shutdown without a Leave");
        }

        _operations.Leave.BeforeShutdown(Instant.Max(now, Swim.Now));
        _membership.Persisted.Close(now);
        _node.State = LifecycleState.Shutdown;
        Swim.Shutdown();
        _dispatcher.Flush();
        _departures.Close();
        _operations.EndAll();
        _node.RunLaterWork(now);
        _queries.Collector.EndAll();
        _node.RunLaterWork(now);
        Array.ForEach(_extensions, static extension => extension.OnShutdown());
        _node.Snapshot?.Close(_membership.Intents.Time);
    }

    /// <summary>
    /// Joins through every target; joins run one after another. The call completes with the number of targets
    /// that answered, and with an error if no target answered, if the store cuts the replay short, or if it has work
    /// that may belong to another cluster. The number is 0 if this node has reached only itself.
    /// </summary>
    /// <param name="ignoreOld">User events older than the join are not delivered.</param>
    /// <param name="onFailed">Receives the error of each target that fails. It must not call the node.</param>
    /// <param name="isRequested">A client has named the targets, not the configuration.</param>
    public void BeginJoin(
        IReadOnlyList<JoinTarget> targets, bool ignoreOld, CallCompleted onCompleted, Instant now,
        Action<string>? onFailed = null, bool isRequested = false)
    {
        onCompleted = _events.Stored?.Return.OnJoin(isRequested, onCompleted) ?? onCompleted;

        // A client that repeats a failed join must not be told that it has its replay now.
        if (!ignoreOld && _events.Stored is { } stored
            && (stored.Return.IsOpen || (isRequested && stored.Replay.MayBeShort)))
        {
            onCompleted = stored.Replay.Guard(onCompleted, isRequested);
        }

        _operations.Joins.Begin(targets, ignoreOld, onCompleted, now, onFailed);
    }

    /// <summary>
    /// Changes a failed member to left. With <paramref name="prune"/>, also removes it from the list.
    /// </summary>
    public void BeginForceLeave(ReadOnlySpan<byte> name, bool prune, CallCompleted onCompleted, Instant now) =>
        _operations.BeginForceLeave(name, prune, onCompleted, now);

    /// <summary>Replaces the tags. A set that is too long fails at once and changes nothing.</summary>
    public void BeginSetTags(Tags tags, CallCompleted onCompleted, Instant now) =>
        _operations.Tags.BeginSet(tags, _node.Queues.HasOwnWorkers, onCompleted, now);

    /// <returns>Null, or why <see cref="BeginSetTags"/> would refuse these tags.</returns>
    public string? RefusalOfTags(Tags tags) => _operations.Tags.RefusalOf(tags, _node.Queues.HasOwnWorkers);

    /// <summary>
    /// Makes every node change or list its keys, this one included. The call completes when all members that
    /// are believed alive have answered, or after <see cref="DefaultQueryTimeout"/>. It reports an error
    /// unless all of them succeeded.
    /// </summary>
    /// <param name="key">Empty for a list.</param>
    /// <param name="report">Receives the answers. It is final when the call completes.</param>
    public void BeginKeyOperation(
        KeyOperation operation, ReadOnlySpan<byte> key, KeyReport report, CallCompleted onCompleted, Instant now) =>
        _keys.Begin(operation, key, report, onCompleted, now);

    /// <summary>
    /// Queries the cluster, this node included. The query waits for all members that its filters select and
    /// that are believed alive, and for all nodes that acknowledge it. It ends when these nodes have
    /// answered, or when it times out.
    /// </summary>
    /// <returns>Null, or the reason why the query was refused. The sink is not called then.</returns>
    public EventRejection? BeginQuery(QueryParameters parameters, IQuerySink sink, Instant now) =>
        _queries.Sender.Begin(parameters, sink, now);

    /// <summary>Closes a query whose answers are no longer needed. Its sink is not called again.</summary>
    public void AbandonQuery(IQuerySink sink) => _queries.Collector.Abandon(sink);

    /// <summary>The rollout sends no more batches.</summary>
    public void EndRollout(QueryRollout rollout) => _queries.Receiver.EndRollout(rollout);

    /// <summary>The node takes no events before this Lamport time, as it may have been no member then.</summary>
    public ulong NewSince => _eventState.TimeMin;

    /// <summary>Answers a query, at most once.</summary>
    /// <returns>Null, or the reason why no answer was sent, such as <c>response already sent</c>.</returns>
    public string? Respond(QueryEvent query, ReadOnlySpan<byte> payload, Instant now) =>
        _queries.Responder.Respond(query, payload, now);

    /// <summary>
    /// Reports to the sender of a query why this node has no answer. The host may call this while an event is
    /// being delivered to it.
    /// </summary>
    /// <param name="mayChange">An answer may still follow.</param>
    /// <param name="detail">The reason for a failure, a newline, and the last line of the output.</param>
    public void Report(QueryEvent query, QuerySilence reason, bool mayChange, byte[] detail) =>
        _node.Later(now => _queries.Responder.Report(query, reason, mayChange, detail, now));

    /// <summary>
    /// Joins the configured addresses that do not belong to a member. <see cref="ISerfEffects.SeedsWanted"/>
    /// asks for this call.
    /// </summary>
    /// <param name="targets">All configured addresses, freshly resolved.</param>
    public void JoinSeeds(IReadOnlyList<JoinTarget> targets, Instant now, bool isQuiet = false) =>
        _reconnect.Seeds.Dial(targets, isQuiet, now);

    /// <summary>The machine's address has changed. Announces the new address to the cluster.</summary>
    /// <returns>False if the node cannot use the address, or is shutting down.</returns>
    public bool ChangeAddress(in NodeAddress address, Instant now) =>
        _node.IsAlive && Swim.Move(address, now);

    /// <summary>All members, whatever their status, ordered by name.</summary>
    public List<MemberInfo> Members()
    {
        IReadOnlyList<ClusterMember> all = _members.All;
        List<MemberInfo> members = new(all.Count);
        foreach (ClusterMember member in all)
        {
            members.Add(member.Info);
        }

        return members;
    }

    /// <summary>
    /// Call this when a client has read <see cref="Members"/> and follows the events from there on. Each
    /// change that the list shows will be delivered.
    /// </summary>
    public void OnMembersListed() => _dispatcher.OnMembersListed();

    /// <inheritdoc cref="EventDispatcher.ReviewStored"/>
    public void ReviewStored(UserEvent userEvent) => _dispatcher.ReviewStored(userEvent);

    /// <inheritdoc cref="EventDispatcher.ReviewRefused"/>
    public void ReviewRefused(UserEvent userEvent) => _dispatcher.ReviewRefused(userEvent);

    /// <returns>A copy of the node's own coordinate; null if coordinates are off.</returns>
    public Coordinate? GetCoordinate() => _coordinates?.Find(Name.Span);

    /// <returns>A copy of the last coordinate of the member, or of this node; null if none is
    /// known.</returns>
    public Coordinate? GetCachedCoordinate(ReadOnlySpan<byte> name) => _coordinates?.Find(name);

    /// <summary>
    /// The statistics of <c>serf info</c>, ordered by key (<c>docs/protocol/agent.md#statistics</c>).
    /// </summary>
    /// <param name="now">Without it, members that failed before the start are not counted.</param>
    public IReadOnlyList<KeyValuePair<string, string>> Stats(Instant now = default)
    {
        List<MemberInfo> before = FailedBefore(now);
        int failedBefore = before.Count(static member => member.Status == MemberStatus.Failed);
        List<KeyValuePair<string, string>> stats =
        [
            .. EncryptionState.Stats(Swim.Options.Encryption),
            new("event_queue", Text((ulong)(_broadcasts.EventCount + _events.Early.Count))),
            new("event_time", Text(_eventState.Clock.Time)),
            new("failed", Text((ulong)(_members.Failed.Count + failedBefore))),
            new("health_score", Text((ulong)Swim.HealthScore)),
            new("intent_queue", Text((ulong)_broadcasts.IntentCount)),
            new("left", Text((ulong)(_members.Left.Count + before.Count - failedBefore))),
            new("member_time", Text(_membership.Intents.Time)),
            new("members", Text((ulong)(_members.Count + before.Count))),
            new("query_queue", Text((ulong)_broadcasts.QueryCount)),
            new("query_time", Text(_queries.Clock.Time)),
        ];
        if (_coordinates is not null)
        {
            stats.Insert(0, new("coordinate_resets", Text((ulong)_coordinates.ResetCount)));
        }

        return stats;
    }

    /// <summary>The state of the event store, ordered by key. Empty without one.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> StoreStats() => _events.Stored?.Stats() ?? [];

    /// <summary>
    /// Counters of everything that was lost, ordered by name: messages that did not fit into a queue, and
    /// user events that arrived too late, never arrived, or did not fit into the event buffer. Empty if
    /// nothing was lost.
    /// </summary>
    public IReadOnlyList<KeyValuePair<string, string>> Losses()
    {
        List<KeyValuePair<string, string>> losses =
        [
            new("broadcasts", Text((ulong)(_broadcasts.DroppedCount + Swim.Broadcasts.DroppedCount))),
            new("late_events", Text(_events.Processor.LateCount)),
            new("missed_events", Text(MissedEventCount)),
            new("refused_events", Text(_events.Processor.RejectedCount)),
        ];
        Array.ForEach(_extensions, extension => extension.AddLosses(losses));
        losses.RemoveAll(static loss => loss.Value == "0");
        losses.Sort(static (one, other) => string.CompareOrdinal(one.Key, other.Key));
        return losses;
    }

    /// <summary>
    /// Members that failed and were reaped, and that the node still looks for; the longest lost first.
    /// </summary>
    internal IReadOnlyList<ClusterMember> LostPeers() => Absent.Lost.All;

    internal void BeginRejoin(IReadOnlyList<KnownPeer> peers, Instant now) => _reconnect.Rejoiner.Begin(peers, now);

    private static UserEventState NewEventState(SerfOptions options, ulong seed)
    {
        Prng keys = new(seed);
        return new UserEventState(
            new EventBuffer(options.EventBufferCount, (keys.NextUInt64(), keys.NextUInt64())));
    }

    /// <summary>Ends the construction. Call this once.</summary>
    /// <param name="extensions">They advance, and hear of everything, in this order.</param>
    protected void Extend(INodeExtension[] extensions)
    {
        _extensions = [Results, .. extensions];
        _coordinates = Options.DisableCoordinates ? null : new CoordinateTracker(_node, _members);
        foreach (INodeExtension extension in _extensions)
        {
            _sender = extension.SenderBefore(_sender);
        }

        SignedSender signed = new(_node, RefusalForOwnClock, _sender);
        _sender = signed;
        _parts =
        [
            _operations.Leave, _membership.Tracker, _membership.Intents, .. _reconnect.Parts, _broadcasts,
            .. _events.Parts, _dispatcher, _departures, _gossip.LongEvents, _membership.JoinSync, .. _operations.Parts,
            .. _queries.Parts, .. _extensions.SelectMany(static extension => extension.PartsBeforeStore),
            _membership.Persisted, .. _events.Stored?.Parts ?? [], Files, _succession, _gossip.Peers.Transfers,
            _broadcasts.Bursts, .. _extensions.SelectMany(static extension => extension.PartsAfterStore), signed,
        ];
        SetClocks(_node.Snapshot);
    }

    private NameSuccession NewSuccession(PeerClient peers, ByteString formerName) =>
        new(_node, _members, Absent, _membership.Persisted, peers, _operations, _eventState, formerName);

    private void SetClocks(SnapshotLog? snapshot)
    {
        // Time 0 is never sent, so that any intent is newer than a fresh record.
        _memberClock.Increment();
        _eventState.Clock.WitnessClock(1);
        _queries.Clock.Increment();
        PreviousMembership? stay = snapshot?.LastStay;
        bool isStored = _events.Stored is { Writer.HasPast: true };
        _eventState.HasPast = isStored || snapshot is { HasPast: true } || stay is not null;

        // An event store has a more accurate record of the node's progress.
        _eventState.LastStay =
            isStored ? new PreviousMembership(stay?.Peers ?? [], _events.Stored!.Writer.TimeMax) : stay;
        if (snapshot is not null)
        {
            (ulong memberTime, ulong eventTime, ulong queryTime) = snapshot.Times;
            _memberClock.Witness(memberTime);
            _eventState.Clock.Witness(eventTime);
            _queries.Clock.Witness(queryTime);

            // An event store has a more accurate record of which events were delivered.
            if (!isStored)
            {
                _eventState.TimeMin = eventTime + 1;
            }

            _queries.Receiver.TimeMin = queryTime + 1;
            _events.Stored?.Replay.SnapshotEnd = eventTime + 1;
            _events.Stored?.OtherRuns.SnapshotEnd = Math.Max(eventTime, stay?.EventTime ?? 0) + 1;
        }
    }
}

using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.FailureDetection;
using Serf.Swim.Gossip;
using Serf.Swim.Gossip.Eager;
using Serf.Swim.Gossip.Tree;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Swim.Requests;
using Serf.Wire.Framing;

namespace Serf.Swim;

/// <summary>
/// The gossip layer of one node: members, failure detection, gossip, state exchange. One thread owns it.
/// Bytes and instants go in, effects and reports come out. Its parts do the work; docs/architecture.md names
/// the main ones.
/// </summary>
internal sealed class SwimNode : IGossipNode
{
    private readonly SwimContext _node;
    private readonly PacketHandler _packets;
    private readonly GossipPeerSet _gossipPeers;
    private readonly List<GossipQueue> _queues = [];
    private readonly List<GossipQueue> _updatesQueues = [];
    private readonly List<GossipQueue> _urgentQueues = [];
    private readonly UserMessages _messages;
    private readonly CallClient _calls;
    private readonly LocalClaims _own;
    private readonly FailureClaimHandler _failureClaims;
    private readonly LocalAddressChange _moves;
    private readonly RejoinSync _rejoinSync;
    private readonly LocalHealth _health;
    private readonly PingRequests _pings;
    private readonly ProbeScheduler _probes;
    private readonly ConfirmationProbes _confirmations;
    private readonly DeathAnnouncer _deathAnnouncer;
    private readonly IndirectPingHandler _indirectPings;
    private readonly EagerSender _updatesSender;
    private readonly EagerSender _urgentSender;
    private readonly FirstHopSender _firstSender;
    private readonly GossipScheduler _ticks;
    private readonly StreamTable _streams;
    private readonly PushPullScheduler _exchanges;
    private readonly PushPullExchange _exchange;
    private readonly DeltaExchange _comparison;
    private readonly Func<GossipQueue, BroadcastTree> _newTree;

    // Advance runs the parts in this order.
    private TimedPart[] _parts;

    private bool _isStopped;

    /// <param name="reader">Null to make a new one. Nodes of one thread may share it if their options are the
    /// same.</param>
    /// <param name="writer">As for <paramref name="reader"/>.</param>
    public SwimNode(
        SwimOptions options,
        ISwimEffects effects,
        ISwimObserver observer,
        ulong seed,
        PacketReader? reader = null,
        PacketWriter? writer = null)
    {
        reader ??= new PacketReader(options.Label.Span, options.Encryption)
        {
            LabelTransition = options.LabelTransition,
        };
        writer ??= new PacketWriter(options.Label.Span, options.Compression, options.Encryption);
        _node = new SwimContext(options, effects, observer, seed);
        _gossipPeers = new GossipPeerSet(_node);
        Broadcasts = CreateQueue(Limits.BroadcastCountMax, options.BroadcastSizeMax, isNew: true);
        OutgoingPacket packet = new(_node, writer, Broadcasts);
        _streams = new StreamTable(_node);
        _exchanges = new PushPullScheduler(_node, _streams);
        _messages = new UserMessages(_node, packet, _streams);
        _calls = new CallClient(_node, _streams, _messages);

        _health = new LocalHealth(options.AwarenessMaxMultiplier, _node.Metrics);
        ClaimApplier accepted = new(_node, Broadcasts);
        _own = new LocalClaims(_node, Broadcasts, accepted, packet, _health, _exchanges);
        ClaimVerifier verifier = new(_node, _own, packet, _exchanges);
        _moves = new LocalAddressChange(_node, _own, packet);
        _deathAnnouncer = new DeathAnnouncer(_node, packet, Broadcasts);
        _failureClaims = new FailureClaimHandler(_node, accepted, _own, verifier, _exchanges, packet, _deathAnnouncer);
        AliveClaimHandler alive = new(_node, accepted, _own, _moves, _failureClaims, verifier);
        _rejoinSync = new RejoinSync(_node, _own, verifier, packet, _exchanges);

        PingSender sender = new(_node, _gossipPeers, packet);
        _pings = new PingRequests(_node, sender);
        PingResponder responses = new(_node, _gossipPeers, sender, _pings, _rejoinSync);
        _indirectPings = new IndirectPingHandler(_node, _gossipPeers, sender);
        GossipRateLimiter rates = new(_node, _gossipPeers, packet, _pings);
        GossipBatchDelay pace = new(_node);
        EagerNeighbour neighbour = new(_node, Broadcasts, packet, sender, _pings, rates, pace);
        Prober probes = new(_node, sender, _health, rates, _failureClaims, _streams);
        probes.BulkProbe = new BulkProbe(_node, probes, _health, packet);
        _probes = new ProbeScheduler(_node, probes, new SuccessorProbe(_node, probes));
        _confirmations = new ConfirmationProbes(_node, probes);
        _packets = new PacketHandler(_node, reader, alive, _failureClaims, responses, _pings, _indirectPings, probes);

        _updatesSender = new EagerSender(_node, _gossipPeers, neighbour, rates, _updatesQueues, pace);
        _urgentSender = new EagerSender(_node, _gossipPeers, neighbour, rates, _urgentQueues, null);
        _firstSender = new FirstHopSender(_node, _gossipPeers, rates, _urgentQueues);
        _newTree = queue => new BroadcastTree(_node, _gossipPeers, rates, packet, queue);
        _ticks = new GossipScheduler(_node, _gossipPeers, packet, Broadcasts, _queues);
        StateMerge merge = new(_node, _gossipPeers, alive, _failureClaims, _moves);
        _exchange = new PushPullExchange(_node, _streams, _exchanges, merge);
        _comparison = new DeltaExchange(_node, _streams, _exchanges, _exchange, merge);
        StreamServer server = new(_node, _streams, _exchange, _comparison, responses, _messages);
        _streams.Users = [server, _exchange, probes, _messages, _comparison, _calls];
        _parts =
        [
            _indirectPings, _streams, _moves, _pings, probes, _failureClaims, _deathAnnouncer, _probes, _confirmations,
            neighbour,
            _updatesSender, _firstSender, _urgentSender, _ticks, _exchanges,
        ];
    }

    public SwimOptions Options => _node.Options;

    public RequestPolicy Requests => _node.Requests;

    /// <summary>The node itself. Null before <see cref="Start"/>.</summary>
    public SwimMember Self => _node.Self;

    /// <summary>The address at which members reach this node.</summary>
    public NodeAddress Address => Self?.Address ?? Options.AdvertiseAddress;

    /// <summary>The time of the call in progress, for an observer that is not told it.</summary>
    public Instant Now => _node.Now;

    /// <summary>
    /// All known nodes, including this node and nodes that are gone, in the order of the probes.
    /// </summary>
    public IReadOnlyList<SwimMember> Members => _node.Members.List;

    /// <summary>Alive and suspect members, this node included.</summary>
    public int AliveCount => _node.Members.AliveCount;

    /// <summary>Alive and suspect members that take new messages at once.</summary>
    public int EagerCount => _node.Members.EagerCount;

    /// <summary>0 is best (<c>docs/protocol/membership.md#health-score</c>).</summary>
    public int HealthScore => _health.Score;

    /// <summary>The node is answering a state exchange that a peer began.</summary>
    public bool IsAnswering => _exchange.IsServing || _comparison.IsServing;

    /// <summary>The node is merging the state of a peer that it joins.</summary>
    public bool IsJoining => _exchange.IsJoining;

    /// <summary>The peer's state of the layer above, while this node writes its answer.</summary>
    public ReadOnlySpan<byte> AnsweredState => _exchange.ServedUserState;

    /// <inheritdoc cref="SwimContext.OwnMetaAtPeer"/>
    public byte[]? OwnMetaAtPeer => _node.OwnMetaAtPeer;

    /// <inheritdoc cref="PushPullExchange.DialledPeer"/>
    public NodeAddress? DialledPeer => _exchange.DialledPeer;

    /// <summary>When <see cref="Advance"/> next has work; <see cref="Instant.Never"/> when idle.</summary>
    public Instant NextDeadline
    {
        get
        {
            Instant next = Instant.Never;
            if (IsRunning)
            {
                foreach (TimedPart part in _parts)
                {
                    next = Instant.Min(next, part.Deadline);
                }
            }

            return next;
        }
    }

    /// <summary>Equal on two nodes that have the same knowledge of members.</summary>
    internal ReadOnlySpan<ulong> StateSums => _node.Members.Sums.All;

    /// <summary>Claims that wait to be gossiped.</summary>
    internal GossipQueue Broadcasts { get; }

    /// <summary>There are members, and all take new messages at once.</summary>
    internal bool HasOnlyEagerPeers => _gossipPeers.HasEager && !_gossipPeers.HasOthers;

    private bool IsRunning => Self is not null && !_isStopped;

    public SwimMember? Find(ReadOnlySpan<byte> name) => _node.Members.Find(name);

    /// <summary>Makes a queue for <see cref="ISwimObserver.CollectBroadcasts"/>.</summary>
    /// <param name="countMax">The capacity of the queue.</param>
    /// <param name="sizeMax">A longer message is dropped.</param>
    /// <param name="isNew">For news about members, which is batched when there is a lot of it.</param>
    /// <param name="repeatCountMax">Messages that may wait for a repetition to eager members.</param>
    public GossipQueue CreateQueue(
        int countMax, int sizeMax, bool isNew = false, int repeatCountMax = int.MaxValue)
    {
        GossipQueue queue = new(_node, _gossipPeers, countMax, sizeMax, isNew, repeatCountMax);
        _queues.Add(queue);
        (isNew ? _updatesQueues : _urgentQueues).Add(queue);
        return queue;
    }

    /// <summary>Null before <see cref="CreateTree"/>.</summary>
    public BroadcastTree? Tree => _packets.Tree;

    /// <summary>Makes the node's only tree, which spares the messages of a queue their repetitions.</summary>
    public BroadcastTree CreateTree(GossipQueue queue)
    {
        Invariant.Holds(_packets.Tree is null);
        _packets.Tree = _newTree(queue);
        _parts = [_packets.Tree, .. _parts];
        return _packets.Tree;
    }

    /// <summary>Announces the node to itself and starts the timers.</summary>
    public void Start(Instant now)
    {
        Invariant.Holds(Self is null && !_isStopped);
        Invariant.Holds(!Options.Name.IsEmpty && !Options.AdvertiseAddress.IsNone);
        _node.Now = now;
        SwimMember self = new(Options.Name) { Address = Options.AdvertiseAddress, Versions = Options.Versions };
        _node.Members.Add(self, ref _node.Random);
        _node.Self = self;
        _own.Announce(now);
        StartTimers(now, isConverged: false);
    }

    /// <summary>Starts as one of many nodes that know each other already. No member is reported.</summary>
    internal void StartConverged(BaseMembers members, Instant now)
    {
        Invariant.Holds(Self is null && !_isStopped);
        _node.Now = now;
        _node.Members.TakeOver(members, ref _node.Random);
        SwimMember? self = Find(Options.Name.Span);
        Invariant.Holds(self is not null && self.Address == Options.AdvertiseAddress);
        _node.Self = _node.Members.EnsureWritable(self);
        _own.Incarnation = self.Incarnation;
        StartTimers(now, isConverged: true);
    }

    /// <summary>Does everything that is due.</summary>
    public void Advance(Instant now)
    {
        _node.Now = now;
        while (NextDeadline <= now)
        {
            _node.ThrottledLog.Report(now);
            foreach (TimedPart part in _parts)
            {
                if (part.Deadline <= now)
                {
                    part.Advance(now);
                }
            }
        }
    }

    /// <summary>The host called the node later than <see cref="NextDeadline"/>.</summary>
    public void RecordLag(TimeSpan lateness, Instant now) => _node.Lag.Add(lateness, now);

    /// <summary>Gossips once more, closes every stream and stops. Nothing is announced.</summary>
    public void Shutdown()
    {
        if (IsRunning && _gossipPeers.FirstTick != Instant.Never)
        {
            _packets.Tree?.Finish();
            _updatesSender.Finish(_node.Now);
            _firstSender.Advance(_node.Now);
            _urgentSender.Finish(_node.Now);
            _ticks.Run(_node.Now);
        }

        _streams.DropAll();
        _isStopped = true;
    }

    /// <summary>A packet has come in.</summary>
    public void Receive(in NodeAddress source, ReadOnlySpan<byte> packet, Instant now)
    {
        if (IsRunningAt(now))
        {
            _packets.Receive(source, packet, now);
        }
    }

    /// <summary>
    /// The host at the address has itself answered a packet with "port unreachable". Either no process
    /// listens there, or its firewall rejects UDP.
    /// </summary>
    public void Refused(in NodeAddress address, Instant now)
    {
        if (IsRunningAt(now))
        {
            _indirectPings.HandleRefusal(address);
            _deathAnnouncer.HandleRefusal(address);
            if (Options.ActsOnRefusals)
            {
                _confirmations.HandleRefusal(address, now);
            }
        }
    }

    /// <summary>A connection has come in.</summary>
    /// <returns>
    /// The stream's ID. <see cref="StreamId.None"/> means that the connection is refused and must be closed.
    /// </returns>
    public StreamId StreamAccepted(in NodeAddress source, Instant now) =>
        IsRunningAt(now) ? _streams.Accept(source, now) : StreamId.None;

    /// <summary>A dial has succeeded.</summary>
    /// <param name="local">This node's end of the connection, by which it notices that it has reached
    /// itself.</param>
    public void StreamConnected(StreamId stream, Instant now, in NodeAddress local = default)
    {
        _node.Now = now;
        _streams.Connected(stream, local, now);
    }

    public bool IsConnected(StreamId stream) => _streams.IsConnected(stream);

    /// <returns>Null if the stream is not open.</returns>
    public StreamKind? KindOf(StreamId stream) => _streams.KindOf(stream);

    public void StreamReceived(StreamId stream, ReadOnlySpan<byte> bytes, Instant now)
    {
        _node.Now = now;
        _streams.Received(stream, bytes, now);
    }

    /// <summary>The peer has closed its side: no more bytes will come.</summary>
    public void StreamEnded(StreamId stream, Instant now)
    {
        _node.Now = now;
        _streams.ReceivedEnd(stream, now);
    }

    /// <summary>The host has closed the stream.</summary>
    /// <param name="reason">Such as <c>dial tcp 10.0.0.1:7946: connect: connection refused</c>.</param>
    /// <param name="isRefused">The dial was refused, by the peer's host or by any firewall.</param>
    public void StreamFailed(StreamId stream, string reason, Instant now, bool isRefused = false)
    {
        _node.Now = now;
        _streams.Failed(stream, reason, isRefused, now);
    }

    /// <summary>Announces <see cref="ISwimObserver.LocalMeta"/> with the next incarnation.</summary>
    /// <returns>True if there are peers to hear it. <see cref="ISwimObserver.AnnouncementFinished"/>
    /// follows.</returns>
    public bool UpdateMeta(Instant now) => IsRunningAt(now) && _own.UpdateMeta(now);

    /// <summary>Announces that the node leaves. The node continues to work until it is shut down.</summary>
    /// <returns>As <see cref="UpdateMeta"/>.</returns>
    public bool Leave(Instant now) => IsRunningAt(now) && _own.Leave(now);

    /// <summary>Changes the node's address. The members learn the new address within a second.</summary>
    /// <returns>False if the node cannot have the address, or is leaving.</returns>
    public bool Move(in NodeAddress address, Instant now) => IsRunningAt(now) && _moves.Begin(address, now);

    /// <summary>Pings a member, whose ack goes to <see cref="ISwimObserver.HealthReported"/>.</summary>
    public void AskHealth(ByteString name, in NodeAddress address, Instant now)
    {
        if (IsRunningAt(now))
        {
            _pings.AskHealth(name, address, now);
        }
    }

    /// <summary>Pings a node once.</summary>
    /// <param name="name">Only a node with this name answers.</param>
    /// <param name="onCompleted">
    /// Called with the round trip, or null without an answer. Like every completion callback, it is called in
    /// the middle of work, and must not call the node.
    /// </param>
    /// <param name="isRelayed">Some members ping the node, too: a broken link must not look like a
    /// death.</param>
    /// <returns>
    /// False if no callback will follow: the node does not run or has too many open pings.
    /// </returns>
    public bool Ping(
        ReadOnlySpan<byte> name, in NodeAddress address, Instant now, Action<TimeSpan?> onCompleted,
        bool isRelayed = false) =>
        IsRunningAt(now) && _pings.TryBegin(name, address, now, onCompleted, isRelayed);

    /// <summary>Begins a state exchange.</summary>
    /// <returns><see cref="StreamId.None"/> if the node does not run. No callback follows then.</returns>
    public StreamId PushPull(
        in NodeAddress target, bool join, Instant now, Action<PeerOutcome>? onCompleted = null) =>
        IsRunningAt(now)
            ? _exchanges.Begin(default, target, now, join, onCompleted ?? (static _ => { })) : StreamId.None;

    /// <summary>Sends one user message in a packet.</summary>
    /// <param name="checksum">The receiver is known to understand checksums.</param>
    /// <returns>
    /// False if the system refused the packet, or if the message does not fit into a packet.
    /// </returns>
    public bool SendUserMessage(
        in NodeAddress target, ReadOnlySpan<byte> message, bool checksum, bool compresses = true) =>
        IsRunning && _messages.SendPacket(target, message, checksum, compresses);

    /// <summary>Sends one user message over a connection.</summary>
    /// <returns>As <see cref="PushPull"/>; also if too many streams are open or the message is too
    /// long.</returns>
    public StreamId SendUserMessageStream(
        in NodeAddress target, ReadOnlySpan<byte> message, Instant now, Action<PeerOutcome> onCompleted,
        bool isPacked = false) =>
        IsRunningAt(now) ? _messages.SendStream(target, message, now, onCompleted, isPacked) : StreamId.None;

    /// <inheritdoc cref="UserMessages.EncodeStream"/>
    public byte[] EncodeUserStream(ReadOnlySpan<byte> message) => _messages.EncodeStream(message);

    /// <inheritdoc cref="CallClient.TryBegin"/>
    public bool Call(in NodeAddress target, OutgoingCall call, Instant now) =>
        IsRunningAt(now) && _calls.TryBegin(target, call, now);

    /// <summary>Passes the response to a call to the layer above, like any other user message.</summary>
    public void Dispatch(ReadOnlySpan<byte> response, Instant now)
    {
        if (IsRunningAt(now))
        {
            _node.Observer.UserMessage(response, now);
            _node.Observer.UserMessagesEnded(now);
        }
    }

    /// <inheritdoc cref="StreamTable.ReceivingUntil"/>
    public Instant ReceivingUntil(in NodeAddress peer) => _streams.ReceivingUntil(peer);

    /// <summary>Sends claims about living members to a member that has just returned.</summary>
    public void SendMembersTo(SwimMember member, Instant now)
    {
        if (IsRunningAt(now))
        {
            _rejoinSync.SendMembers(member, now);
        }
    }

    /// <summary>
    /// A member did not answer at its address, but a node with its name answers at another address.
    /// </summary>
    public void SuspectMoved(ByteString name, in NodeAddress known, in NodeAddress claimed, Instant now)
    {
        if (IsRunningAt(now))
        {
            _failureClaims.SuspectMoved(name, known, claimed, now);
        }
    }

    /// <summary>Begins a state exchange like those that come regularly.</summary>
    internal void BeginRegularExchange(SwimMember member, Instant now) => _exchanges.BeginRegular(member, now);

    /// <summary>Begins exchanges with up to <paramref name="count"/> random live members.</summary>
    /// <param name="isWhole">Exchanges whole states, even where what differs would do.</param>
    /// <returns>How often <paramref name="onCompleted"/> will be called.</returns>
    internal int ExchangeWithSome(int count, bool isWhole, Instant now, Action<PeerOutcome> onCompleted)
    {
        bool mayBegin = IsRunningAt(now) && _exchanges.CanBegin;
        List<SwimMember> drawn = mayBegin ? _node.Sampler.Pick([], count, PickRule.Alive, now) : [];
        drawn.ForEach(member => _exchanges.BeginRegular(member, now, onCompleted, isWhole));
        return drawn.Count;
    }

    /// <summary>Exchanges states with one member, by difference if both can.</summary>
    /// <returns>False if the exchange has not begun; <paramref name="onCompleted"/> is not called then.</returns>
    internal bool ExchangeWith(ReadOnlySpan<byte> name, Instant now, Action<PeerOutcome> onCompleted)
    {
        if (!IsRunningAt(now) || !_exchanges.CanBegin || Find(name) is not { } member)
        {
            return false;
        }

        _exchanges.BeginRegular(member, now, onCompleted);
        return true;
    }

    /// <summary>Messages that are queued from now on also go to the sender of the packet being
    /// handled.</summary>
    internal void ForgetSource() => _node.Packet.ForgetSource();

    private void StartTimers(Instant now, bool isConverged)
    {
        _probes.Start(now);
        _gossipPeers.FirstTick = _ticks.Start(now);
        _exchanges.Start(now, isConverged);
    }

    private bool IsRunningAt(Instant now)
    {
        _node.Now = now;
        return IsRunning;
    }
}

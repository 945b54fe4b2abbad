using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Swim;

/// <summary>
/// The gossip layer of one node: members, failure detection, gossip, state exchange. One thread owns it.
/// Bytes and instants go in, effects and reports come out. Its parts do the work; docs/architecture.md names
/// the main ones.
/// </summary>
public sealed class SwimNode : IGossipNode
{
    private readonly SwimContext _node;
    private readonly PacketHandler _packets;
    private readonly Audience _audience;
    private readonly List<GossipQueue> _queues = [];
    private readonly List<GossipQueue> _newsQueues = [];
    private readonly List<GossipQueue> _urgentQueues = [];
    private readonly UserMessages _messages;
    private readonly OwnClaims _own;
    private readonly Accusations _accusations;
    private readonly Moves _moves;
    private readonly Returns _returns;
    private readonly Health _health;
    private readonly PingCalls _pings;
    private readonly ProbeTicks _probes;
    private readonly SecondLooks _looks;
    private readonly Verdicts _verdicts;
    private readonly Relays _relays;
    private readonly EagerSender _newsSender;
    private readonly EagerSender _urgentSender;
    private readonly FirstSender _firstSender;
    private readonly GossipTicks _ticks;
    private readonly Streams _streams;
    private readonly ExchangeTimer _exchanges;
    private readonly StateExchange _exchange;
    private readonly StateComparison _comparison;

    // Advance runs the parts in this order.
    private readonly TimedPart[] _parts;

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
        _audience = new Audience(_node);
        Broadcasts = CreateQueue(Limits.BroadcastCountMax, options.BroadcastSizeMax, isNews: true);
        OutgoingPacket packet = new(_node, writer, Broadcasts);
        _streams = new Streams(_node);
        _exchanges = new ExchangeTimer(_node, _streams);
        _messages = new UserMessages(_node, packet, _streams);

        _health = new Health(options.AwarenessMaxMultiplier, _node.Metrics);
        AcceptedClaims accepted = new(_node, Broadcasts);
        _own = new OwnClaims(_node, Broadcasts, accepted, packet, _health, _exchanges);
        Doubts doubts = new(_node, _own, packet, _exchanges);
        _moves = new Moves(_node, _own, packet);
        _verdicts = new Verdicts(_node, packet, Broadcasts);
        _accusations = new Accusations(_node, accepted, _own, doubts, _exchanges, packet, _verdicts);
        AliveClaims alive = new(_node, accepted, _own, _moves, _accusations, doubts);
        _returns = new Returns(_node, _own, doubts, packet, _exchanges);

        PingSender sender = new(_node, _audience, packet);
        _pings = new PingCalls(_node, sender);
        PingAnswers answers = new(_node, _audience, sender, _pings, _returns);
        _relays = new Relays(_node, _audience, sender);
        GossipRates rates = new(_node, _audience, packet, _pings);
        NewsPace pace = new(_node);
        Neighbour neighbour = new(_node, Broadcasts, packet, sender, _pings, rates, pace);
        Probes probes = new(_node, sender, _health, rates, _accusations, _streams);
        probes.Survey = new Survey(_node, probes, _health, packet);
        _probes = new ProbeTicks(_node, probes, new Watch(_node, probes));
        _looks = new SecondLooks(_node, probes);
        _packets = new PacketHandler(_node, reader, alive, _accusations, answers, _pings, _relays, probes);

        _newsSender = new EagerSender(_node, _audience, neighbour, rates, _newsQueues, pace);
        _urgentSender = new EagerSender(_node, _audience, neighbour, rates, _urgentQueues, null);
        _firstSender = new FirstSender(_node, _audience, rates, _urgentQueues);
        _ticks = new GossipTicks(_node, _audience, packet, Broadcasts, _queues);
        StateMerge merge = new(_node, _audience, alive, _accusations, _moves);
        _exchange = new StateExchange(_node, _streams, _exchanges, merge);
        _comparison = new StateComparison(_node, _streams, _exchanges, _exchange, merge);
        StreamServer server = new(_node, _streams, _exchange, _comparison, answers);
        _streams.Users = [server, _exchange, probes, _messages, _comparison];
        _parts =
        [
            _relays, _streams, _moves, _pings, probes, _accusations, _verdicts, _probes, _looks, neighbour,
            _newsSender, _firstSender, _urgentSender, _ticks, _exchanges,
        ];
    }

    public SwimOptions Options => _node.Options;

    /// <summary>The node itself. Null before <see cref="Start"/>.</summary>
    public Member Self => _node.Self;

    /// <summary>The address at which members reach this node.</summary>
    public NodeAddress Address => Self?.Address ?? Options.AdvertiseAddress;

    /// <summary>
    /// All known nodes, including this node and nodes that are gone, in the order of the probes.
    /// </summary>
    public IReadOnlyList<Member> Members => _node.Members.List;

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
    internal bool HasOnlyEagerPeers => _audience.HasEager && !_audience.HasOthers;

    private bool IsRunning => Self is not null && !_isStopped;

    public Member? Find(ReadOnlySpan<byte> name) => _node.Members.Find(name);

    /// <summary>Makes a queue for <see cref="ISwimObserver.CollectBroadcasts"/>.</summary>
    /// <param name="countMax">The capacity of the queue.</param>
    /// <param name="sizeMax">A longer message is dropped.</param>
    /// <param name="isNews">For news about members, which is batched when there is a lot of it.</param>
    /// <param name="repeatCountMax">Messages that may wait for a repetition to eager members.</param>
    public GossipQueue CreateQueue(
        int countMax, int sizeMax, bool isNews = false, int repeatCountMax = int.MaxValue)
    {
        GossipQueue queue = new(_node, _audience, countMax, sizeMax, isNews, repeatCountMax);
        _queues.Add(queue);
        (isNews ? _newsQueues : _urgentQueues).Add(queue);
        return queue;
    }

    /// <summary>Announces the node to itself and starts the timers.</summary>
    public void Start(Instant now)
    {
        Invariant.Holds(Self is null && !_isStopped);
        Invariant.Holds(!Options.Name.IsEmpty && !Options.AdvertiseAddress.IsNone);
        _node.Now = now;
        Member self = new(Options.Name) { Address = Options.AdvertiseAddress, Versions = Options.Versions };
        _node.Members.Add(self, ref _node.Chance);
        _node.Self = self;
        _own.Announce(now);
        StartTimers(now, isConverged: false);
    }

    /// <summary>Starts as one of many nodes that know each other already. No member is reported.</summary>
    internal void StartConverged(BaseMembers members, Instant now)
    {
        Invariant.Holds(Self is null && !_isStopped);
        _node.Now = now;
        _node.Members.TakeOver(members, ref _node.Chance);
        Member? self = Find(Options.Name.Span);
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
            _node.Refusals.Report(now);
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
    public void NoteLag(TimeSpan lateness, Instant now) => _node.Lag.Add(lateness, now);

    /// <summary>Gossips once more, closes every stream and stops. Nothing is announced.</summary>
    public void Shutdown()
    {
        if (IsRunning && _audience.FirstTick != Instant.Never)
        {
            _newsSender.Finish(_node.Now);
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
            _relays.HearRefusal(address);
            _verdicts.HearRefusal(address);
            if (Options.ActsOnRefusals)
            {
                _looks.HearRefusal(address, now);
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

    /// <summary>Pings a node once.</summary>
    /// <param name="name">Only a node with this name answers.</param>
    /// <param name="ended">
    /// Called with the round trip, or null without an answer. Like every completion callback, it is called in
    /// the middle of work, and must not call the node.
    /// </param>
    /// <param name="isRelayed">Some members ping the node, too: a broken link must not look like a
    /// death.</param>
    /// <returns>
    /// False if no callback will follow: the node does not run or has too many open pings.
    /// </returns>
    public bool Ping(
        ReadOnlySpan<byte> name, in NodeAddress address, Instant now, Action<TimeSpan?> ended,
        bool isRelayed = false) =>
        IsRunningAt(now) && _pings.TryBegin(name, address, now, ended, isRelayed);

    /// <summary>Begins a state exchange.</summary>
    /// <returns><see cref="StreamId.None"/> if the node does not run. No callback follows then.</returns>
    public StreamId PushPull(
        in NodeAddress target, bool join, Instant now, Action<PeerOutcome>? ended = null) =>
        IsRunningAt(now)
            ? _exchanges.Begin(default, target, now, join, ended ?? (static _ => { })) : StreamId.None;

    /// <summary>Sends one user message in a packet.</summary>
    /// <param name="checksum">The receiver is known to understand checksums.</param>
    /// <returns>
    /// False if the system refused the packet, or if the message does not fit into a packet.
    /// </returns>
    public bool SendUserMessage(in NodeAddress target, ReadOnlySpan<byte> message, bool checksum) =>
        IsRunning && _messages.SendPacket(target, message, checksum);

    /// <summary>Sends one user message over a connection.</summary>
    /// <returns>As <see cref="PushPull"/>; also if too many streams are open or the message is too
    /// long.</returns>
    public StreamId SendUserMessageStream(
        in NodeAddress target, ReadOnlySpan<byte> message, Instant now, Action<PeerOutcome> ended) =>
        IsRunningAt(now) ? _messages.SendStream(target, message, now, ended) : StreamId.None;

    /// <summary>Sends claims about living members to a member that has just returned.</summary>
    public void SendMembersTo(Member member, Instant now)
    {
        if (IsRunningAt(now))
        {
            _returns.SendMembers(member, now);
        }
    }

    /// <summary>
    /// A member did not answer at its address, but a node with its name answers at another address.
    /// </summary>
    public void SuspectMoved(ByteString name, in NodeAddress known, in NodeAddress claimed, Instant now)
    {
        if (IsRunningAt(now))
        {
            _accusations.SuspectMoved(name, known, claimed, now);
        }
    }

    /// <summary>Begins a state exchange like those that come regularly.</summary>
    internal void BeginRegularExchange(Member member, Instant now) => _exchanges.BeginRegular(member, now);

    /// <summary>Begins exchanges with up to <paramref name="count"/> random live members.</summary>
    /// <param name="isWhole">Exchanges whole states, even where what differs would do.</param>
    /// <returns>How often <paramref name="ended"/> will be called.</returns>
    internal int ExchangeWithSome(int count, bool isWhole, Instant now, Action<PeerOutcome> ended)
    {
        bool mayBegin = IsRunningAt(now) && _exchanges.CanBegin;
        List<Member> drawn = mayBegin ? _node.Draws.Pick([], count, PickRule.Alive, now) : [];
        drawn.ForEach(member => _exchanges.BeginRegular(member, now, ended, isWhole));
        return drawn.Count;
    }

    /// <summary>Messages that are queued from now on also go to the sender of the packet being
    /// handled.</summary>
    internal void ForgetSource() => _node.Packet.ForgetSource();

    private void StartTimers(Instant now, bool isConverged)
    {
        _probes.Start(now);
        _audience.FirstTick = _ticks.Start(now);
        _exchanges.Start(now, isConverged);
    }

    private bool IsRunningAt(Instant now)
    {
        _node.Now = now;
        return IsRunning;
    }
}

namespace Serf.Primitives;

/// <summary>
/// The bounds on memory and work, each with its reason. The other Limits files have the limits of the agent,
/// of clients, of <c>serf once</c> and of the work queue. Sizes are in bytes.
/// </summary>
public static partial class Limits
{
    /// <summary>
    /// The table of a packed segment of the event store: a few hundred chunks take some kilobytes.
    /// </summary>
    public const int StoreTableSizeMax = 1024 * 1024;

    /// <summary>
    /// A chunk of the event store: 64 KiB of records, and the batch that crossed this size.
    /// </summary>
    public const int StoreChunkSizeMax = 32 * 1024 * 1024;

    /// <summary>
    /// Pasts that one event store shares with other stores: each merge of clusters adds one.
    /// </summary>
    public const int StoreHistoryCountMax = 16;

    /// <summary>Accepted events that wait for the disk, and events of clients that wait for the end of a
    /// catch-up: some seconds of the fastest burst.</summary>
    public const int StoreWaitingCountMax = 65536;

    /// <summary>
    /// Ranges of early events with new Lamport times that the head of a store keeps. Each start of the agent
    /// adds one at most.
    /// </summary>
    public const int StoreRetimedCountMax = 64;

    /// <summary>Bytes of events that are written to the store in one step.</summary>
    public const int StoreBatchSizeMax = 1024 * 1024;

    /// <summary>Events that wait for an earlier one of their sender, or for the end of a catch-up.</summary>
    public const int StoreHeldCountMax = 8192;

    /// <summary>Senders whose last event is remembered.</summary>
    public const int StoreSenderCountMax = 16384;

    /// <summary>
    /// Blocks of events that differ from a peer's permanently, for example because this node refuses some
    /// events.
    /// </summary>
    public const int StoreSettledCountMax = 1024;

    /// <summary>Requests of peers for events that wait for the disk.</summary>
    public const int StoreResponseCountMax = 64;

    /// <summary>Records in one piece that a peer fetches.</summary>
    public const int StorePieceSize = 256 * 1024;

    /// <summary>A file of the event store that is read whole at the start.</summary>
    public const int StoreFileSizeMax = 64 * 1024 * 1024;

    /// <summary>Bytes of the head of an event store: its few lines with the longest name of a node.</summary>
    public const int StoreHeadSizeMax = 64 * 1024;

    /// <summary>Node metadata; every sender on the network observes this limit.</summary>
    public const int MetaSizeMax = 512;

    /// <summary>
    /// A node name that this node accepts. Originals have no limit, but a name must fit into a packet, and
    /// this is above any packet budget in use.
    /// </summary>
    public const int NameSizeMax = 1024;

    /// <summary>Bytes of a refused name that a log line shows.</summary>
    public const int NameShownSizeMax = 128;

    /// <summary>The largest datagram that can be received.</summary>
    public const int PacketSizeMax = 65536;

    /// <summary>Bytes of a packet that this node sends, with all layers.</summary>
    public const int PacketBudget = 1400;

    /// <summary>Parts of one compound; peers before memberlist 0.2.4 misread 128 and more.</summary>
    public const int CompoundPartCountMax = 127;

    /// <summary>How deep compounds and compressed commands may nest in a received packet.</summary>
    public const int PacketDepthMax = 4;

    /// <summary>All bytes that one received packet may expand to, over all its compressed parts.</summary>
    public const int PacketExpansionMax = 1 << 20;

    /// <summary>
    /// Parts in one received packet, nested ones counted: far above what fits into a packet we send.
    /// </summary>
    public const int PacketPartCountMax = 4096;

    /// <summary>Push/pull state, user state and user messages over a stream.</summary>
    public const int StreamSizeMax = 20 * 1024 * 1024;

    /// <summary>Above this size, a state is so near the limit that the operator is warned.</summary>
    public const int StreamSizeWarned = StreamSizeMax / 5 * 3;

    /// <summary>A decompressed stream message: the node records plus a full user state.</summary>
    public const int StreamExpansionMax = 2 * StreamSizeMax;

    /// <summary>
    /// One stream as <c>serf decode</c> accepts it: the largest message, its headers, its frame and its
    /// label.
    /// </summary>
    public const int DecodeStreamSizeMax = StreamExpansionMax + (2 * StreamHeaderSizeMax);

    /// <summary>
    /// User events of one push/pull that <c>serf decode</c> prints: all that fit into the 512 slots of a
    /// node. An event may take one byte on the wire, and takes many times that when it is printed.
    /// </summary>
    public const int DecodeEventCountMax = 512 * EventsPerTimeMax;

    /// <summary>Node records in one push/pull.</summary>
    public const int PushPullNodeCountMax = 1 << 20;

    /// <summary>
    /// Member records of a state exchange by difference. They are in memory twice while they are compressed,
    /// which a whole state is not.
    /// </summary>
    public const int DifferenceSizeMax = 4 * 1024 * 1024;

    /// <summary>Push/pulls served at the same time; one more is closed without an answer.</summary>
    public const int PushPullCountMax = 127;

    /// <summary>Gossip streams open at the same time: accepted ones, and as many of our own.</summary>
    public const int StreamCountMax = 512;

    /// <summary>Addresses of one join that are contacted at the same time.</summary>
    public const int JoinExchangeCountMax = 32;

    /// <summary>Connections that were closed by us and whose peer has not yet closed its side.</summary>
    public const int ClosingStreamCountMax = 256;

    /// <summary>
    /// Bytes that all accepted streams together buffer while their messages are incomplete: a dozen full
    /// states.
    /// </summary>
    public const int StreamTotalSizeMax = 256 * 1024 * 1024;

    /// <summary>Bytes a stream of any kind may buffer before its kind is known.</summary>
    public const int StreamHeaderSizeMax = 4096;

    /// <summary>
    /// Bytes read from a stream at a time. Other streams have their turn before the next read.
    /// </summary>
    public const int StreamReadSize = 32 * 1024;

    /// <summary>
    /// Output one TCP connection may buffer for a peer that does not read: a full state and then some.
    /// </summary>
    public const int StreamPendingSizeMax = 64 * 1024 * 1024;

    /// <summary>
    /// Datagrams read with one call before the node thread checks the clock. The most expensive ones take a
    /// millisecond each.
    /// </summary>
    public const int UdpBatchCountMax = 64;

    /// <summary>UDP sends in flight; they pend only while the socket's send buffer is full.</summary>
    public const int UdpSendCountMax = 64;

    /// <summary>
    /// The usual size of a buffer for one packet: above every packet budget in use. A larger packet gets
    /// memory of its own.
    /// </summary>
    public const int PacketBufferSize = 2048;

    /// <summary>
    /// Memory up to this size is pooled. Larger pieces are needed rarely, and a pool would keep them
    /// permanently.
    /// </summary>
    public const int PooledBufferSizeMax = 1 << 17;

    /// <summary>
    /// The heap may grow to this, or by half of its live objects if that is more, before an agent at rest
    /// collects it.
    /// </summary>
    public const long HeapSizeKept = 4 * 1024 * 1024;

    /// <summary>Nesting of MessagePack containers under an unknown key.</summary>
    public const int MsgpackDepthMax = 32;

    /// <summary>A key of a MessagePack structure; the longest known one has 12.</summary>
    public const int MsgpackKeySizeMax = 1024;

    /// <summary>
    /// Entries of a MessagePack structure, unknown ones counted; the largest known one has 11.
    /// </summary>
    public const int MsgpackFieldCountMax = 65536;

    /// <summary>Members known to one node: what one push/pull can carry.</summary>
    public const int MemberCountMax = PushPullNodeCountMax;

    /// <summary>
    /// Names, metadata and <see cref="MemberRecordOverhead"/> of all members: peers refuse a push/pull that
    /// has more.
    /// </summary>
    public const int MemberTableSizeMax = StreamSizeMax;

    /// <summary>A node record on the wire without name and metadata: field names, numbers, address.</summary>
    public const int MemberRecordOverhead = 96;

    /// <summary>
    /// Members that are probed at the same time: all that died at once, in a cluster where few are left.
    /// </summary>
    public const int ProbeCountMax = 256;

    /// <summary>
    /// Members that are asked in turn whether a host refuses their packets too. Nine tenths of a cluster may
    /// have died at once, and those members do not answer.
    /// </summary>
    public const int ProbeRelayCountMax = 64;

    /// <summary>
    /// Members that the announcer notifies directly that another member is dead because its host refuses
    /// packets.
    /// </summary>
    public const int VerdictTellCount = 1000;

    /// <summary>Members that pass a suspicion on to the suspect itself: all of a small cluster.</summary>
    public const int SuspicionInformantCount = 32;

    /// <summary>Members whose hosts have refused a packet, and that are checked a second time.</summary>
    public const int SecondLookCountMax = 1024;

    /// <summary>
    /// Pings in flight on behalf of other nodes: a forged flood of requests is capped here.
    /// </summary>
    public const int RelayCountMax = 1024;

    /// <summary>Pings and indirect pings answered per received packet; every peer sends one.</summary>
    public const int PacketReplyCountMax = 8;

    /// <summary>
    /// Members per second that a node asks which of two claims about them is true, each member once. There
    /// are few, because restarts are rare. This also limits the members per reap interval that the node asks
    /// whether they are really leaving.
    /// </summary>
    public const int DoubtCountMax = 32;

    /// <summary>
    /// The approximate number of nodes that send a returned member a packet of alive claims. In a smaller
    /// cluster all nodes do. If all did in a large one, the packets for each member would grow with the
    /// cluster.
    /// </summary>
    public const int ReturnInformantCount = 32;

    /// <summary>
    /// Claims in the packet for a returned member: about as many as a gossip packet can carry.
    /// </summary>
    public const int ReturnClaimCountMax = 16;

    /// <summary>
    /// Returned members per second to which a node sends a packet of alive claims, each member once. Half of
    /// a large cluster returns over several seconds. A forger who makes members fail and return causes no
    /// more packets than this.
    /// </summary>
    public const int ReturnedCountMax = 32;

    /// <summary>
    /// Pings in flight above which members that have never answered are not pinged. These members may be
    /// forged, with the address of a victim.
    /// </summary>
    public const int UnverifiedPingCountMax = 32;

    /// <summary>
    /// Members that a node checks for a move at the same time, and in one second. All nodes of one machine
    /// may move together.
    /// </summary>
    public const int MoveCountMax = 16;

    /// <summary>Pings asked for by the layer above and not yet answered.</summary>
    public const int PingCallCountMax = 256;

    /// <summary>Members that were forgotten and whose last incarnation is kept for a moment.</summary>
    public const int TombstoneCountMax = 1024;

    /// <summary>Payload of an ack: a coordinate is a tenth of it, and the ack must fit its packet.</summary>
    public const int AckPayloadSizeMax = 1024;

    /// <summary>
    /// Dimensions of a received coordinate, as many as fit into an ack payload; every known node has 8.
    /// </summary>
    public const int CoordinateDimensionCountMax = AckPayloadSizeMax / 9;

    /// <summary>
    /// Log lines about refused input in one second; more are counted and reported as a number.
    /// </summary>
    public const int RefusalLogCountMax = 5;

    /// <summary>
    /// Log lines about failed accepts in one second: all lines of a persistent failure, but only a few of an
    /// intermittent one.
    /// </summary>
    public const int AcceptFailureLogCountMax = 10;

    /// <summary>Messages waiting in one broadcast queue; the original prunes to this too.</summary>
    public const int BroadcastCountMax = 4096;

    /// <summary>A user event's own hard limit, whatever is configured.</summary>
    public const int UserEventSizeMax = 9216;

    /// <summary>
    /// All user events kept for duplicates and replay; one push/pull carries them along with the members.
    /// </summary>
    public const int EventBufferSizeMax = 8 * 1024 * 1024;

    /// <summary>
    /// Bytes that a kept event costs in addition to its content: objects here, field names on the wire.
    /// </summary>
    public const int EventOverhead = 64;

    /// <summary>Bytes that an event costs if only its hash is kept.</summary>
    public const int EventHashOverhead = 24;

    /// <summary>
    /// Lamport times for which peers remember user events. They refuse older ones, which are replayed only to
    /// a node that comes back after an absence.
    /// </summary>
    public const int PeerEventTimeCount = 512;

    /// <summary>
    /// Lamport times for which this node remembers user events: a burst of some seconds may come newest
    /// first. Times without events take hardly any memory.
    /// </summary>
    public const int EventTimeCount = 32768;

    /// <summary>
    /// Nodes that joined a moment ago and may have missed events: when a cluster starts, all its nodes may
    /// join through one address.
    /// </summary>
    public const int NewcomerCountMax = 64;

    /// <summary>
    /// The approximate number of nodes that exchange states with a newcomer for this reason.
    /// </summary>
    public const int NewcomerInformantCount = 3;

    /// <summary>
    /// Events sent before the first contact with a peer that can still get a new Lamport time. Older ones are
    /// only replayed.
    /// </summary>
    public const int EarlyEventCountMax = 256;

    /// <summary>
    /// Events that stay queued for the first peer of a node that was alone: a few packets, no flood.
    /// </summary>
    public const int LonelyEventCountMax = 64;

    /// <summary>
    /// Sent events that wait until gossip repeats them. Above 25,000 events a second no event stays long
    /// enough to be repeated. Otherwise most packets would carry repetitions, and a member detects a missing
    /// event from the following events anyway.
    /// </summary>
    public const int EventRepeatCountMax = 256;

    /// <summary>
    /// Buckets of one push/pull that are sorted at a time: all that a node with this program sends.
    /// </summary>
    public const int ReplaySortCountMax = EventTimeCount + 1;

    /// <summary>
    /// Recent events and their senders that are remembered to find equal events of several senders.
    /// </summary>
    public const int EqualEventKeyCountMax = 8192;

    /// <summary>Events of this node that were sent again, and that a client may still ask for.</summary>
    public const int RenamedEventCountMax = 256;

    /// <summary>Events too long for a packet that wait for their turn: two megabytes at most.</summary>
    public const int LongEventCountMax = 256;

    /// <summary>Connections over which long events are sent at the same time.</summary>
    public const int LongEventStreamCountMax = 16;

    /// <summary>
    /// Members to which a node sends its own event that is too long for a packet: all in a cluster of this
    /// size, and at least this many at random in a larger one.
    /// </summary>
    public const int LongEventTargetCount = 16;

    /// <summary>User events of one Lamport time: each new event is compared with all of them.</summary>
    public const int EventsPerTimeMax = 1024;

    /// <summary>Queries of one Lamport time whose identifiers are kept.</summary>
    public const int QueriesPerTimeMax = 1024;

    /// <summary>Queries of our own that are open: each remembers all nodes it waits for.</summary>
    public const int PendingQueryCountMax = 256;

    /// <summary>Nodes outside the list of members from which one query accepts answers.</summary>
    public const int QueryUnverifiedCountMax = 1024;

    /// <summary>
    /// Answers and acks in one second to addresses that belong to no member. These are enough for a few
    /// queries of a node that has just joined, and too few to flood the victim of a forged query.
    /// </summary>
    public const int UnverifiedResponseCountMax = 16;

    /// <summary>
    /// Searches in one second through all members for an address without a name. Only very old nodes leave
    /// out the name.
    /// </summary>
    public const int UnnamedLookupCountMax = 256;

    /// <summary>Answers waiting to be sent a second time. Further answers are sent only once.</summary>
    public const int RepeatedResponseCountMax = 1024;

    /// <summary>Names with a join or leave intent but no member yet.</summary>
    public const int RecentIntentCountMax = 4096;

    /// <summary>
    /// Gone nodes that one node tries to reach at the same time, and in one round: a few connections.
    /// </summary>
    public const int ReconnectCountMax = 8;

    /// <summary>
    /// Reaped members that a node still looks for: more than will fail permanently before an operator removes
    /// them.
    /// </summary>
    public const int LostPeerCountMax = 1024;

    /// <summary>
    /// Lamport times at and above this are refused: a single message with this time would make all other
    /// messages old.
    /// </summary>
    public const ulong LamportTimeMax = 1UL << 63;

    /// <summary>
    /// A higher clock in a push/pull is clamped to this number. From here on, a single message may raise a
    /// clock only by <see cref="LamportHighStepMax"/>. Half of all times remain for a cluster whose clock a
    /// forger has driven up to here.
    /// </summary>
    public const ulong LamportClockMax = 1UL << 62;

    /// <summary>
    /// How far ahead of the local clock a message may be: a million steps a second for twelve days. A node
    /// that is further behind learns the time from a push/pull.
    /// </summary>
    public const ulong LamportStepMax = 1UL << 40;

    /// <summary>
    /// The same limit above <see cref="LamportClockMax"/>. Using up the remaining times takes 2^38 messages.
    /// </summary>
    public const ulong LamportHighStepMax = 1UL << 24;

    /// <summary>Keys on a ring that peers add to: a forged packet is tried with each of them.</summary>
    public const int KeyringCountMax = 256;

    /// <summary>Forced leaves that a node remembers. The oldest makes room for a new one.</summary>
    public const int ForcedLeaveCountMax = 1024;

    /// <summary>
    /// Expressions in one filter of members, or in one query: one for each tag that a request can contain.
    /// </summary>
    public const int ExpressionCountMax = RpcListCountMax;

    /// <summary>A tag filter or member filter expression: a list of names as long as a request.</summary>
    public const int ExpressionSizeMax = RpcRequestSizeMax;

    /// <summary>The nesting depth of groups in an expression, as in the original.</summary>
    public const int ExpressionDepthMax = 1000;

    /// <summary>
    /// Steps of an expression with repetitions. One character of a value may visit all of them. A list of
    /// names may be longer, because most of its names are ruled out after a few characters.
    /// </summary>
    public const int ExpressionRepeatedSizeMax = 100_000;

    /// <summary>
    /// Compiled expressions of queries that are kept: some hundred kilobytes each, of any pattern in use.
    /// </summary>
    public const int ExpressionsKept = 8;

    /// <summary>
    /// Units of work that tag filters of queries may take in one second, each a few microseconds at the
    /// worst: room for a hundred small expressions, and a fraction of a second for what a hostile peer sends.
    /// </summary>
    public const long FilterWeightMax = 50_000;

    /// <summary>One answer to a query that is too long for a packet and goes over a stream.</summary>
    public const int LongResponseSizeMax = 1024 * 1024 - 4096;

    /// <summary>
    /// The highest incarnation that is believed if another node reports it. A member only counts its own
    /// changes and refutations, and never comes near this limit. The numbers above are left for further
    /// refutations.
    /// </summary>
    public const uint IncarnationMax = uint.MaxValue - 65536;

    /// <summary>
    /// Above <see cref="IncarnationMax"/>, an alive claim may be this far ahead of the last known one,
    /// because some refutations may be lost.
    /// </summary>
    public const uint IncarnationStepMax = 16;

    /// <summary>
    /// Newcomers in one second with which a node exchanges states because they may have missed news of
    /// members. When more arrive, as when a large cluster starts, the usual exchanges do the rest.
    /// </summary>
    public const int IntroductionCountMax = 8;

    /// <summary>
    /// Members of a cluster in which each query requests acks, even if its caller does not want them. A query
    /// waits for the answer of a node that is not a member here only if the node has acknowledged it.
    /// </summary>
    public const int QuietAckMemberCountMax = 128;

    /// <summary>Joins that wait for addresses of names, some of them after their client has gone.</summary>
    public const int ResolverRequestCountMax = 256;

    /// <summary>
    /// Time limit for each step of a lookup of one name over TCP: to connect to the name server, to send the
    /// questions, and to read the answers.
    /// </summary>
    public const int NameServerStepMillisecondsMax = 2000;

    /// <summary>Addresses of one name. A join contacts each of them, which takes time.</summary>
    public const int NameAddressCountMax = 1024;

    /// <summary>A message of multicast DNS (RFC 6762, section 17).</summary>
    public const int MdnsMessageSizeMax = 9000;

    /// <summary>One answer by multicast DNS: what a network carries without fragmentation.</summary>
    public const int MdnsResponseSizeMax = PacketBudget;

    /// <summary>Questions of one message that are answered; peers send one.</summary>
    public const int MdnsQuestionCountMax = 16;

    /// <summary>
    /// Answers by multicast DNS in one second: each node of a large network asks once a minute.
    /// </summary>
    public const int MdnsResponseCountMax = 1024;

    /// <summary>
    /// The same limit for one address: many nodes may run on one host. The victim of a forged sender address
    /// receives no more than this.
    /// </summary>
    public const int MdnsResponsesToOneCountMax = 64;

    /// <summary>
    /// Messages of multicast DNS that wait for the node's thread: enough for a large network's answers to one
    /// question, and few compared with the packets of gossip.
    /// </summary>
    public const int MdnsWaitingCountMax = 256;

    /// <summary>
    /// Nodes in one poll of which some records have arrived and others are missing. A peer sends all at once.
    /// </summary>
    public const int MdnsEntryCountMax = 128;

    /// <summary>Questions about the missing records of incomplete nodes in one poll.</summary>
    public const int MdnsFollowUpCountMax = 16;

    /// <summary>
    /// Addresses found by multicast DNS that one join contacts. One address of a cluster is enough, and a
    /// later poll finds the other addresses again.
    /// </summary>
    public const int MdnsBatchCountMax = 64;

    /// <summary>
    /// Addresses for which the agent remembers that it has joined them, or when to try again.
    /// </summary>
    public const int MdnsPeerCountMax = 4096;

    /// <summary>Bytes that are read from the file that lists the name servers. The rest is ignored.</summary>
    public const int ResolverFileSizeMax = 64 * 1024;
}

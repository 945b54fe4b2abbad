namespace Serf.Primitives;

/// <summary>
/// The bounds on memory and work that several directories use, each with its reason. The other Limits files have
/// those of the agent, of clients, of <c>serf once</c> and of the work queue. Sizes are in bytes.
/// </summary>
internal static partial class Limits
{
    /// <summary>
    /// A chunk of the event store: 64 KiB of records, and the batch that crossed this size.
    /// </summary>
    public const int StoreChunkSizeMax = 32 * 1024 * 1024;

    /// <summary>Accepted events that wait for the disk, and events of clients that wait for the end of a
    /// catch-up: some seconds of the fastest burst.</summary>
    public const int StoreWaitingCountMax = 65536;

    /// <summary>Events that wait for an earlier one of their sender, or for the end of a catch-up.</summary>
    public const int StoreHeldCountMax = 8192;

    /// <summary>Records in one piece that a peer fetches.</summary>
    public const int StorePieceSize = 256 * 1024;

    /// <summary>A file of the event store that is read whole at the start.</summary>
    public const int StoreFileSizeMax = 64 * 1024 * 1024;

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

    /// <summary>A decompressed stream message: the node records plus a full user state.</summary>
    public const int StreamExpansionMax = 2 * StreamSizeMax;

    /// <summary>Node records in one push/pull.</summary>
    public const int PushPullNodeCountMax = 1 << 20;

    /// <summary>Bytes a stream of any kind may buffer before its kind is known.</summary>
    public const int StreamHeaderSizeMax = 4096;

    /// <summary>
    /// The usual size of a buffer for one packet: above every packet budget in use. A larger packet gets
    /// memory of its own.
    /// </summary>
    public const int PacketBufferSize = 2048;

    /// <summary>Nesting of MessagePack containers under an unknown key.</summary>
    public const int MsgpackDepthMax = 32;

    /// <summary>
    /// Entries of a MessagePack structure, unknown ones counted; the largest known one has 11.
    /// </summary>
    public const int MsgpackFieldCountMax = 65536;

    /// <summary>Members known to one node: what one push/pull can carry.</summary>
    public const int MemberCountMax = PushPullNodeCountMax;

    /// <summary>
    /// Names, metadata and the overhead of all members: peers refuse a push/pull that
    /// has more.
    /// </summary>
    public const int MemberTableSizeMax = StreamSizeMax;

    /// <summary>
    /// Members per second that a node asks which of two claims about them is true, each member once. There
    /// are few, because restarts are rare. This also limits the members per reap interval that the node asks
    /// whether they are really leaving.
    /// </summary>
    public const int VerificationCountMax = 32;

    /// <summary>Payload of an ack: a coordinate is a tenth of it, and the ack must fit its packet.</summary>
    public const int AckPayloadSizeMax = 1024;

    /// <summary>
    /// Dimensions of a received coordinate, as many as fit into an ack payload; every known node has 8.
    /// </summary>
    public const int CoordinateDimensionCountMax = AckPayloadSizeMax / 9;

    /// <summary>Messages waiting in one broadcast queue; the original prunes to this too.</summary>
    public const int BroadcastCountMax = 4096;

    /// <summary>A user event's own hard limit, whatever is configured.</summary>
    public const int UserEventSizeMax = 9216;

    /// <summary>The original's default limit for a user event.</summary>
    public const int OriginalEventSizeMax = 512;

    /// <summary>The payload of a job. One that does not fit into its event travels as a file.</summary>
    public const int JobPayloadSizeMax = 1 << 20;

    /// <summary>
    /// Bytes that a kept event costs in addition to its content: objects here, field names on the wire.
    /// </summary>
    public const int EventOverhead = 64;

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

    /// <summary>User events of one Lamport time: each new event is compared with all of them.</summary>
    public const int EventsPerTimeMax = 1024;

    /// <summary>Queries of our own that are open: each remembers all nodes it waits for.</summary>
    public const int PendingQueryCountMax = 256;

    /// <summary>Names with a join or leave intent but no member yet.</summary>
    public const int RecentIntentCountMax = 4096;

    /// <summary>
    /// Lamport times at and above this are refused: a single message with this time would make all other
    /// messages old.
    /// </summary>
    public const ulong LamportTimeMax = 1UL << 63;

    /// <summary>
    /// Expressions in one filter of members, or in one query: one for each tag that a request can contain.
    /// </summary>
    public const int ExpressionCountMax = RpcListCountMax;

    /// <summary>One answer to a query that is too long for a packet and goes over a stream.</summary>
    public const int LongResponseSizeMax = 1024 * 1024 - 4096;
}

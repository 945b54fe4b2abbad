namespace Serf.Primitives;

// Limits of the agent around the node: handlers, logs, files and statistics.
public static partial class Limits
{
    /// <summary>Log lines kept for monitors.</summary>
    public const int LogHistoryCount = 512;

    /// <summary>
    /// Names of user events that have a metric of their own; the same for queries, and for commands. Peers
    /// can invent any number of names, too many for this node and for the receiver of the metrics.
    /// </summary>
    public const int MetricNameCountMax = 256;

    /// <summary>Failed members that the metrics name. Every node reports each of them.</summary>
    public const int MetricMemberCountMax = 20;

    /// <summary>Protected names in the log, and names and keys of signers in the metrics.</summary>
    public const int ShownSignerCountMax = 200;

    /// <summary>Files of a configuration directory that are not loaded, but searched for signers.</summary>
    public const int SkippedFileCountMax = 100;

    /// <summary>A larger file that is not loaded is not searched either.</summary>
    public const int SkippedFileSizeMax = 1024 * 1024;

    /// <summary>A name in the key of a metric: one line for a sink must fit into a packet.</summary>
    public const int MetricNameSizeMax = 256;

    /// <summary>Values waiting for one sink of metrics, as in the original.</summary>
    public const int MetricQueueCountMax = 4096;

    /// <summary>Bytes written to a sink at a time, as in the original: less than an Ethernet frame.</summary>
    public const int MetricPacketSizeMax = 1400;

    /// <summary>Lines of the log waiting for syslog.</summary>
    public const int SyslogLineCountMax = 1024;

    /// <summary>One record to syslog, far above what daemons accept.</summary>
    public const int SyslogRecordSizeMax = 64 * 1024;

    /// <summary>
    /// A snapshot file is rewritten above this size, or above a multiple of its live content.
    /// </summary>
    public const int SnapshotCompactionSizeMin = 128 * 1024;

    /// <summary>One line of a snapshot. It contains a name that arrived in a packet.</summary>
    public const int SnapshotLineSizeMax = PacketSizeMax;

    /// <summary>Names and addresses of all nodes in a snapshot: those of a full table, and more.</summary>
    public const int SnapshotPeersSizeMax = 2 * MemberTableSizeMax;

    /// <summary>
    /// Failed nodes that a snapshot remembers: after a total outage one of them that answers is enough.
    /// </summary>
    public const int SnapshotFailedCountMax = 1024;

    /// <summary>Members that still count after a restart. Failed ones come first.</summary>
    public const int PersistedMemberCountMax = RecentIntentCountMax;

    /// <summary>Bytes of their file: enough for the longest names and tags.</summary>
    public const int PersistedMemberSizeMax =
        (PersistedMemberCountMax + FormerTagsCountMax) * (NameSizeMax + (3 * MetaSizeMax));

    /// <summary>Unusable lines of one snapshot that get a warning each.</summary>
    public const int SnapshotWarningCountMax = 100;

    /// <summary>
    /// Bytes of gathered lines above which they go to the disk, even if the next write is not yet due.
    /// </summary>
    public const int SnapshotBatchSize = 4096;

    /// <summary>Lines waiting for a disk that has stalled: minutes of heavy traffic.</summary>
    public const int SnapshotPendingSizeMax = 4 * 1024 * 1024;

    /// <summary>How long the exit waits for a stalled disk to write the last lines.</summary>
    public const int SnapshotCloseMillisecondsMax = 5000;

    /// <summary>Console lines waiting for a terminal that has stalled.</summary>
    public const int ConsoleLineCountMax = 4096;

    /// <summary>Bytes kept of one handler's output: the last ones.</summary>
    public const int HandlerOutputSizeMax = 8192;

    /// <summary>Handler processes running at the same time; the configured limit may be lower.</summary>
    public const int HandlerCountMax = 64;

    /// <summary>
    /// How long a graceful shutdown waits until handlers have started for all events. As PID 1, the agent
    /// also waits for the handlers to exit, because they die with it.
    /// </summary>
    public const int HandlerDrainMillisecondsMax = 2000;

    /// <summary>
    /// The same timeout with an event store, where the agent waits only for running handlers.
    /// </summary>
    public const int StoredHandlerEndMillisecondsMax = 20_000;

    /// <summary>
    /// How long an agent that is PID 1 waits at shutdown for the other processes that it has asked to exit.
    /// </summary>
    public const int OrphanEndMillisecondsMax = 1000;

    /// <summary>
    /// Events waiting for one handler. More user events and queries are dropped, counted and reported; more
    /// member events are merged.
    /// </summary>
    public const int HandlerQueueDepthMax = 65536;

    /// <summary>
    /// Members whose changes are kept for a handler or a client that is too slow: as many as one cluster has.
    /// </summary>
    public const int LateMemberCountMax = 65536;

    /// <summary>
    /// Bytes of the events that wait for one handler. With full payloads this limit is reached before the
    /// count.
    /// </summary>
    public const int HandlerQueueSizeMax = 64 * 1024 * 1024;

    /// <summary>
    /// Items waiting for the node thread. Anything beyond that stays in the system's own buffers.
    /// </summary>
    public const int InboxCountMax = 4096;

    /// <summary>
    /// Items that the node thread handles before it checks the clock, so that a flood cannot delay failure
    /// detection.
    /// </summary>
    public const int InboxBatchCountMax = 256;

    /// <summary>A key or token that a command reads from a file or from stdin.</summary>
    public const int CommandSecretSizeMax = 64 * 1024;

    /// <summary>One configuration, tags or keyring file.</summary>
    public const int ConfigFileSizeMax = 16 * 1024 * 1024;

    /// <summary>Changes of the tags that wait for their file: many more than an operator makes.</summary>
    public const int TagChangeCountMax = 64;

    /// <summary>Bytes of a handler's output that are kept with its event.</summary>
    public const int RunOutputSizeMax = 4096;

    /// <summary>Characters of a command or a failure in the result of a run.</summary>
    public const int RunTextSizeMax = 4096;

    /// <summary>Answers about runs that are looked up or sent at the same time.</summary>
    public const int RunResponseCountMax = 64;

    /// <summary>Runs of handlers for one event that are kept; many more than there are handlers.</summary>
    public const int RunResultCountMax = 256;

    /// <summary>Earlier tags of one member: enough for a few deploys that drain and restore it.</summary>
    public const int FormerTagsCountMax = 8;

    /// <summary>The latest events of one name that are compared with an event that arrives late.</summary>
    public const int RunOrderCountMax = 16;

    /// <summary>Nodes of other rollouts that a rollout of a query learns of during one batch.</summary>
    public const int OvertakenNodeCountMax = 4096;

    /// <summary>
    /// Events whose results are kept in memory: those that wait for a handler, and the last ones that have
    /// ended.
    /// </summary>
    public const int RunEventCountMax = HandlerQueueDepthMax + HistoryCountMax;

    /// <summary>Events whose handlers are followed at the same time.</summary>
    public const int RunWatchCountMax = 256;

    /// <summary>Signatures that a node remembers: 8 MiB on the disk. Older ones are refused.</summary>
    public const int UsedSignatureCountMax = 1 << 18;

    /// <summary>
    /// Nodes that are asked for results at one moment. Their answers fit into a small receive buffer.
    /// </summary>
    public const int RunBurstCountMax = 64;

    /// <summary>
    /// Output of a run when waiting for a larger cluster, so that the answer fits into a packet.
    /// </summary>
    public const int RunBurstOutputSizeMax = 512;

    /// <summary>Tag filters of one event. Every node compiles them for each event that has them.</summary>
    public const int TargetTagCountMax = 8;

    /// <summary>Events and changes of members that the history keeps in memory.</summary>
    public const int HistoryCountMax = 1000;

    /// <summary>
    /// Consecutive queries of one name that the history and the log record. Monitors send queries all day,
    /// and must not displace everything else.
    /// </summary>
    public const int RecordedQueryCountMax = 30;

    /// <summary>
    /// Query names that have their own limit on recorded queries. All further names share one limit.
    /// </summary>
    public const int RecordedQueryNameCountMax = 64;

    /// <summary>Bytes that the history keeps of a query's name, of its sender and of its payload.</summary>
    public const int RecordedQueryTextSizeMax = 256;

    /// <summary>Past entries of the history that are remembered while one client reads them.</summary>
    public const int HistoryKeyCountMax = 8192;

    /// <summary>Stored events that wait in memory for one handler. The rest stay on disk.</summary>
    public const int StoredQueueCountMax = 1024;

    /// <summary>Bytes of stored events that wait in memory for one handler.</summary>
    public const int StoredQueueSizeMax = 1024 * 1024;

    /// <summary>Filters and command of a handler, as the event store remembers them.</summary>
    public const int HandlerKeySizeMax = 128 * 1024;

    /// <summary>A file that contains one key or one token.</summary>
    public const int SecretFileSizeMax = 4096;

    /// <summary>Nesting in a configuration file; no key needs more than two levels.</summary>
    public const int ConfigDepthMax = 64;

    /// <summary>Errors in one configuration file that are listed; the rest are only counted.</summary>
    public const int ConfigErrorCountMax = 100;

    /// <summary>Signals waiting for the main thread; the third one already ends the process.</summary>
    public const int SignalCountMax = 16;

    /// <summary>How long the exit waits for a stalled terminal to accept the last lines.</summary>
    public const int ConsoleFlushMillisecondsMax = 1000;
}

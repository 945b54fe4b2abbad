namespace Serf.Primitives;

// Limits of the agent around the node: handlers, logs, files and statistics.
internal static partial class Limits
{
    /// <summary>Protected names in the log, and names and keys of signers in the metrics.</summary>
    public const int ShownSignerCountMax = 200;

    /// <summary>Members that still count after a restart. Failed ones come first.</summary>
    public const int PersistedMemberCountMax = RecentIntentCountMax;

    /// <summary>How long the exit waits for a stalled disk to write the last lines.</summary>
    public const int SnapshotCloseMillisecondsMax = 5000;

    /// <summary>Handler processes running at the same time; the configured limit may be lower.</summary>
    public const int HandlerCountMax = 64;

    /// <summary>
    /// The same timeout with an event store, where the agent waits only for running handlers.
    /// </summary>
    public const int StoredHandlerEndMillisecondsMax = 20_000;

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

    /// <summary>One configuration, tags or keyring file.</summary>
    public const int ConfigFileSizeMax = 16 * 1024 * 1024;

    /// <summary>Bytes of a handler's output that are kept with its event.</summary>
    public const int RunOutputSizeMax = 4096;

    /// <summary>Runs of handlers for one event that are kept; many more than there are handlers.</summary>
    public const int RunResultCountMax = 256;

    /// <summary>Earlier tags of one member: enough for a few deploys that drain and restore it.</summary>
    public const int FormerTagsCountMax = 8;

    /// <summary>Events whose handlers are followed at the same time.</summary>
    public const int RunWatchCountMax = 256;

    /// <summary>Recent signatures that a node remembers: 8 MiB on the disk. It accepts no new older one.</summary>
    public const int UsedSignatureCountMax = 1 << 18;

    /// <summary>
    /// Output of a run when waiting for a larger cluster, so that the answer fits into a packet.
    /// </summary>
    public const int RunBurstOutputSizeMax = 512;

    /// <summary>Events and changes of members that the history keeps in memory.</summary>
    public const int HistoryCountMax = 1000;

    /// <summary>Bytes that the history keeps of a query's name, of its sender and of its payload.</summary>
    public const int RecordedQueryTextSizeMax = 256;

    /// <summary>Past entries of the history that are remembered while one client reads them.</summary>
    public const int HistoryKeyCountMax = 8192;

    /// <summary>Stored events that wait in memory for one handler. The rest stay on disk.</summary>
    public const int StoredQueueCountMax = 1024;

    /// <summary>A file that contains one key or one token.</summary>
    public const int SecretFileSizeMax = 4096;

    /// <summary>Errors in one configuration file that are listed; the rest are only counted.</summary>
    public const int ConfigErrorCountMax = 100;

    /// <summary>How long the exit waits for a stalled terminal to accept the last lines.</summary>
    public const int ConsoleFlushMillisecondsMax = 1000;
}

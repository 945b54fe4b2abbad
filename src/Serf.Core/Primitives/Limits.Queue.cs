namespace Serf.Primitives;

// Limits of the work queue of `one:` handlers.
public static partial class Limits
{
    /// <summary>
    /// Items in one question, and done marks in one message: the message fits into a packet.
    /// </summary>
    public const int JobsPerMessageMax = 48;

    /// <summary>
    /// Jobs whose done marks are in memory. Of older jobs, a node knows only that they ended.
    /// </summary>
    public const int DoneJobCountMax = 32768;

    /// <summary>Blocks of Lamport times that have tombstones, and sums in one request.</summary>
    public const int JobBlockCountMax = 16384;

    /// <summary>Tombstones in one block: sixty-four for each of its Lamport times.</summary>
    public const int CompletionsPerBlockMax = 65536;

    /// <summary>The bytes that a job counts for, besides its name and payload.</summary>
    public const int JobOverhead = 128;

    /// <summary>
    /// The bytes of jobs that senders may add, however large the event store is. All are in memory.
    /// </summary>
    public const int JobRoomMax = 128 * 1024 * 1024;

    /// <summary>The journal of a table that holds twice its room, just before it is compacted.</summary>
    public const int JobJournalSizeMax = 8 * JobRoomMax;

    /// <summary>Failed jobs of one queue. With more, the oldest is dropped.</summary>
    public const int FailedJobCountMax = 10_000;

    /// <summary>Members whose tables wait to be fetched. Any further table is much like theirs.</summary>
    public const int JobFetchCandidateCountMax = 3;

    /// <summary>Workers whose return a node awaits after its restart.</summary>
    public const int RememberedWorkerCountMax = 1024;

    /// <summary>Connections for messages of the work queue, in total and to one member.</summary>
    public const int JobStreamCountMax = 64;

    /// <inheritdoc cref="JobStreamCountMax"/>
    public const int JobStreamsPerMemberMax = 8;

    /// <summary>Marks of one item. It has several only if it has run several times.</summary>
    public const int MarksPerJobMax = 8;

    /// <summary>
    /// Own updates that a node keeps for members that are away. A member that misses older ones gets them
    /// when it compares its table.
    /// </summary>
    public const int SentMarkCountMax = 65536;

    /// <summary>
    /// Items that a sender has given out and that are not done. With more, it stops giving out what it has
    /// sent so far, and nodes claim these items from all members.
    /// </summary>
    public const int JobLeaseCountMax = 16384;

    /// <summary>
    /// Names in the job table, and names for which a sender lets free nodes wait. Clients can invent
    /// any number.
    /// </summary>
    public const int JobNameCountMax = 1024;

    /// <summary>Pairs of a sender and a name for which a free node waits.</summary>
    public const int JobLineCountMax = 16384;
}

namespace Serf.Primitives;

// Limits of the work queue of `one:` handlers.
public static partial class Limits
{
    /// <summary>
    /// Items in one question, and done marks in one message: the message fits into a packet.
    /// </summary>
    public const int ItemsPerMessageMax = 48;

    /// <summary>Done items in memory. The marks of other items are read from the event store again.</summary>
    public const int DoneItemCountMax = 32768;

    /// <summary>Blocks of Lamport times whose done items are in memory, however few they have.</summary>
    public const int DoneBlockCountMax = 1024;

    /// <summary>Marks of one item. It has several only if it has run several times.</summary>
    public const int MarksPerItemMax = 8;

    /// <summary>
    /// Own marks that a node keeps for members that are away. A member that misses older ones gets them when
    /// it asks for their items.
    /// </summary>
    public const int SentMarkCountMax = 65536;

    /// <summary>
    /// Work that waits for marks from the event store. Further work is dropped, and peers retry it.
    /// </summary>
    public const int ItemWorkCountMax = 16384;

    /// <summary>
    /// Items that a sender has given out and that are not done. With more, it stops giving out what it has
    /// sent so far, and nodes claim these items from all members.
    /// </summary>
    public const int ItemLeaseCountMax = 16384;

    /// <summary>
    /// Names of events for which a sender lets free nodes wait. Clients can invent any number.
    /// </summary>
    public const int ItemNameCountMax = 1024;

    /// <summary>Pairs of a sender and a name for which a free node waits.</summary>
    public const int ItemLineCountMax = 16384;
}

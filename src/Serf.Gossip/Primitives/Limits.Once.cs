namespace Serf.Primitives;

// Limits of `serf once`.
internal static partial class Limits
{
    /// <summary>A key. With a node's name and the winner's name, it fits into one packet.</summary>
    public const int OnceKeySizeMax = 160;

    /// <summary>Keys with a vote: three new ones a minute, each kept for a week. 12 MB at most.</summary>
    public const int OnceKeyCountMax = 32 * 1024;

    /// <summary>Keys with a vote, including those that are admitted because few are like them.</summary>
    public const int OnceKeyReserveCountMax = 4 * OnceKeyCountMax;

    /// <summary>Five voters survive the loss of two. More would make each call more expensive.</summary>
    public const int VoterCountMax = 5;

    /// <summary>Members with an event store that a node remembers, for the first set of voters.</summary>
    public const int OnceVoterCountMax = 16 * 1024;

    /// <summary>Seconds for which a call may wait for a majority. It asks twice a second meanwhile.</summary>
    public const int OnceWaitSecondsMax = 3600;
}

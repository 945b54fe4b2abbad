namespace Serf.Primitives;

// Limits of `serf once`.
public static partial class Limits
{
    /// <summary>A key. With a node's name and the winner's name, it fits into one packet.</summary>
    public const int OnceKeySizeMax = 160;

    /// <summary>A key with the number of its instance.</summary>
    public const int OnceInstanceKeySizeMax = OnceKeySizeMax + 2;

    /// <summary>Winners that may give a key back. After them it stays taken.</summary>
    public const int OnceInstanceCountMax = 255;

    /// <summary>
    /// The name of a winner is only displayed, and is truncated to this size for the same reason.
    /// </summary>
    public const int OnceWinnerSizeMax = 128;

    /// <summary>Keys with a vote: three new ones a minute, each kept for a week. 12 MB at most.</summary>
    public const int OnceKeyCountMax = 32 * 1024;

    /// <summary>Keys with a vote, including those that are admitted because few are like them.</summary>
    public const int OnceKeyReserveCountMax = 4 * OnceKeyCountMax;

    /// <summary>The part of that reserve which only the keys of periods may use.</summary>
    public const int OncePeriodReserveCount = OnceKeyCountMax / 2;

    /// <summary>Keys that begin alike, up to which they may use the reserve.</summary>
    public const int OnceGroupKeyCountMax = 256;

    /// <summary>Keys of a voter that has fetched the votes of all others. It refuses none of them.</summary>
    public const int OnceImportedKeyCountMax = VoterCountMax * OnceKeyReserveCountMax;

    /// <summary>Five voters survive the loss of two. More would make each call more expensive.</summary>
    public const int VoterCountMax = 5;

    /// <summary>The votes in one message of a transfer.</summary>
    public const int VotePieceSize = 1 << 20;

    /// <summary>Runs of other periods in one answer.</summary>
    public const int OnceOpenRunCountMax = 8;

    /// <summary>The text about a run, for the history.</summary>
    public const int OnceNoteSizeMax = 400;

    /// <summary>In a larger cluster, only the voters and the caller record a run.</summary>
    public const int OnceHistoryMemberCountMax = 64;

    /// <summary>Members with an event store that a node remembers, for the first set of voters.</summary>
    public const int OnceVoterCountMax = 16 * 1024;

    /// <summary>Calls in progress on one node: all lines of a long crontab may start in one second.</summary>
    public const int OnceCallCountMax = 256;

    /// <summary>
    /// Answers that wait for the disk. Further requests are dropped, and their senders retry.
    /// </summary>
    public const int OnceResponseCountMax = 4096;

    /// <summary>Seconds for which a call may wait for a majority. It asks twice a second meanwhile.</summary>
    public const int OnceWaitSecondsMax = 3600;

    /// <summary>Seconds for which a vote may be kept: ten years, which is as good as forever.</summary>
    public const int OnceKeepSecondsMax = 3650 * 24 * 3600;

    /// <summary>The file of votes. With the counts above it stays smaller.</summary>
    public const int OnceFileSizeMax = 512 << 20;
}

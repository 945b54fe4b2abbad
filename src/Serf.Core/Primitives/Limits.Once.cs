namespace Serf.Primitives;

// Limits of `serf once`.
public static partial class Limits
{
    /// <summary>A key. With a node's name and the winner's name, it fits into one packet.</summary>
    public const int OnceKeySizeMax = 160;

    /// <summary>
    /// The name of a winner is only displayed, and is truncated to this size for the same reason.
    /// </summary>
    public const int OnceWinnerSizeMax = 128;

    /// <summary>Keys with a vote: three new ones a minute, each kept for a week. 12 MB at most.</summary>
    public const int OnceKeyCountMax = 32 * 1024;

    /// <summary>
    /// Voters that a node remembers. Each call asks all voters, so the practical number is far lower.
    /// </summary>
    public const int OnceVoterCountMax = 16 * 1024;

    /// <summary>Calls in progress on one node: all lines of a long crontab may start in one second.</summary>
    public const int OnceCallCountMax = 256;

    /// <summary>
    /// Answers that wait for the disk. Further requests are dropped, and their senders retry.
    /// </summary>
    public const int OnceAnswerCountMax = 4096;

    /// <summary>Seconds for which a call may wait for a majority. It asks twice a second meanwhile.</summary>
    public const int OnceWaitSecondsMax = 3600;

    /// <summary>Seconds for which a vote may be kept: ten years, which is as good as forever.</summary>
    public const int OnceKeepSecondsMax = 3650 * 24 * 3600;

    /// <summary>The file of votes. With the counts above it stays below 60 MB.</summary>
    public const int OnceFileSizeMax = 128 << 20;
}

using System;

namespace Serf.Cluster.Files;

/// <summary>
/// The permissions with which files arrive (<c>docs/protocol/files.md#modes</c>). Group and others never get more than
/// they had. The owner can always write, or a second <c>cp</c> to the same place would fail.
/// </summary>
internal static class FileModes
{
    /// <summary>A manifest has no other bits, such as set-user-ID.</summary>
    public const uint All = 0b111_111_111;

    public const uint Private = 0b110_000_000;

    // As scp with the usual umask, 022.
    private const uint Allowed = 0b111_101_101;
    private const uint OwnerRuns = 0b001_000_000;
    private const uint ReadByAll = 0b110_100_100;

    /// <param name="sent">Null if the manifest has no modes. The file may be a secret then.</param>
    public static uint ForHandler(uint? sent) => ((sent ?? 0) & Allowed) | Private;

    /// <param name="sent">Null if the manifest has no modes. The agent's umask must be applied then.</param>
    /// <param name="start">The first bytes of the file. A program can be started, whatever its mode was.</param>
    public static uint ForCommand(uint? sent, ReadOnlySpan<byte> start)
    {
        bool isProgram = start.StartsWith("#!"u8) || start.StartsWith("\u007fELF"u8);
        if (sent is null)
        {
            return isProgram ? Allowed : ReadByAll;
        }

        return ForHandler(sent) | (isProgram ? OwnerRuns : 0);
    }
}

namespace Serf.Linux.Portable;

/// <summary>Properties of a file; see <c>stat(2)</c>.</summary>
/// <param name="Device">The number of the file system's device.</param>
/// <param name="Mode">Kind and permissions.</param>
/// <param name="LinkCount">Names of the file. A directory has two, and one more for each directory in
/// it.</param>
internal readonly record struct FileStat(
    ulong Device, ulong Inode, long Size, ushort Mode, uint User, uint Group, uint LinkCount)
{
    private const int KindMask = 0xF000;
    private const int KindRegular = 0x8000;
    private const int KindDirectory = 0x4000;
    private const int KindLink = 0xA000;
    private const int KindSocket = 0xC000;

    /// <summary>When the content was last changed, in milliseconds since 1970.</summary>
    public long ChangedAt { get; init; }

    public bool IsLink => (Mode & KindMask) == KindLink;

    public bool IsDirectory => (Mode & KindMask) == KindDirectory;

    public bool IsSocket => (Mode & KindMask) == KindSocket;

    public bool IsRegular => (Mode & KindMask) == KindRegular;

    public uint Permissions => (uint)Mode & 0xFFF;
}

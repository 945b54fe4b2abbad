using System.Runtime.InteropServices;

namespace Serf.Linux.Interop;

// Looking at input without consuming it.
internal static partial class Libc
{
    public const short PollHangup = 0x10;
    public const short PollPeerClosed = 0x2000;

    private const int SetPipeSize = 1031;
    private const int GetPipeSize = 1032;
    private const uint SpliceNonBlocking = 2;
    private const int SeekCurrent = 1;

    /// <returns>Negative if the descriptor has no offset.</returns>
    public static long OffsetOf(int descriptor) => Seek(descriptor, 0, SeekCurrent);

    /// <summary>Lets a pipe hold at least this many bytes, if the system allows it.</summary>
    public static void GrowPipe(int pipe, int size)
    {
        if (DescriptorControl(pipe, GetPipeSize, 0) < size)
        {
            _ = DescriptorControl(pipe, SetPipeSize, size);
        }
    }

    /// <summary>Copies what a pipe holds into an empty one, and leaves it there.</summary>
    /// <returns>The number of bytes; negative after an error.</returns>
    public static long CopyPipe(int from, int to)
    {
        int size = DescriptorControl(from, GetPipeSize, 0);
        _ = DescriptorControl(to, SetPipeSize, size);
        return Tee(from, to, int.MaxValue, SpliceNonBlocking);
    }

    [LibraryImport("libc", EntryPoint = "getppid")]
    public static partial int ParentProcess();

    [LibraryImport("libc", EntryPoint = "lseek")]
    private static partial long Seek(int descriptor, long offset, int origin);

    [LibraryImport("libc", EntryPoint = "tee")]
    private static partial nint Tee(int from, int to, nint size, uint flags);
}

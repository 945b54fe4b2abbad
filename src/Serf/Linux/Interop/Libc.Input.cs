using System.Runtime.InteropServices;

namespace Serf.Linux.Interop;

// Looking at input without consuming it.
internal static partial class Libc
{
    public const short PollHangup = 0x10;
    public const short PollPeerClosed = 0x2000;

    private const int SeekCurrent = 1;

    /// <returns>Negative if the descriptor has no offset.</returns>
    public static long OffsetOf(int descriptor) => Seek(descriptor, 0, SeekCurrent);

    [LibraryImport("libc", EntryPoint = "getppid")]
    public static partial int ParentProcess();

    [LibraryImport("libc", EntryPoint = "lseek")]
    private static partial long Seek(int descriptor, long offset, int origin);
}

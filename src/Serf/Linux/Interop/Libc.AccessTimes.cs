using System.Runtime.InteropServices;

namespace Serf.Linux.Interop;

// Symbolic links, and the access times that show whether something was used. No call here follows a link.
internal static unsafe partial class Libc
{
    public static bool TryMakeLink(string target, string path)
    {
        fixed (byte* content = PathBytes(target), name = PathBytes(path))
        {
            return content is not null && name is not null && MakeLink(content, name) == 0;
        }
    }

    /// <summary>Sets the access time to 0, so that the next access changes it also under <c>relatime</c>.</summary>
    public static bool TryClearAccessTime(string path)
    {
        const long Omit = (1L << 30) - 2;
        long* times = stackalloc long[] { 0, 0, 0, Omit };
        fixed (byte* name = PathBytes(path))
        {
            return name is not null && SetTimes(AtWorkingDirectory, name, times, AtNoFollow) == 0;
        }
    }

    /// <summary>Whether the file exists, and its access time is 0.</summary>
    public static bool HasClearAccessTime(string path)
    {
        const int RecordSize = 256;
        const int AccessSecondsIndex = 9;
        ulong* record = stackalloc ulong[RecordSize / sizeof(ulong)];
        fixed (byte* name = PathBytes(path))
        {
            return name is not null && GetFacts(AtWorkingDirectory, name, record, AtNoFollow) == 0
                && record[AccessSecondsIndex] == 0;
        }
    }

    [LibraryImport("libc", EntryPoint = "symlink")]
    private static partial int MakeLink(byte* target, byte* path);

    [LibraryImport("libc", EntryPoint = "utimensat")]
    private static partial int SetTimes(int directory, byte* path, long* times, int flags);
}

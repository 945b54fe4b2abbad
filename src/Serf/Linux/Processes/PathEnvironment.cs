using System;
using System.Runtime.InteropServices;

namespace Serf.Linux.Processes;

/// <summary>
/// The environment of the agent's own shells, which has only <c>PATH</c>. Other variables change what a shell does:
/// with <c>TMOUT</c>, the <c>read</c> of bash gives up.
/// </summary>
internal static unsafe class PathEnvironment
{
    /// <summary>Entries that end with NUL bytes, then a null pointer. It is never freed.</summary>
    public static byte** Block { get; } = Make();

    private static byte** Make()
    {
        byte** block = (byte**)NativeMemory.AllocZeroed(2, (nuint)sizeof(byte*));
        if (Environment.GetEnvironmentVariable("PATH") is { } path)
        {
            block[0] = (byte*)Marshal.StringToCoTaskMemUTF8("PATH=" + path);
        }

        return block;
    }
}

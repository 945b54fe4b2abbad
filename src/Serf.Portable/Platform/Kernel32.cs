using System;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;

namespace Serf.Platform;

/// <summary>The standard handles of Windows. The runtime's console hides a closed pipe, and shows no colours.</summary>
internal static unsafe partial class Kernel32
{
    public const string Library = "kernel32.dll";

    private const int InputNumber = -10;
    private const uint LineInputWithEcho = 0x7;
    private const uint EscapeCodes = 0x4;

    [SupportedOSPlatform("windows")]
    public static nint StandardHandle(int descriptor) => GetStdHandle(InputNumber - descriptor);

    [SupportedOSPlatform("windows")]
    public static void EnableEscapeCodes() => AddMode(1, EscapeCodes);

    [SupportedOSPlatform("windows")]
    public static void RestoreEcho() => AddMode(0, LineInputWithEcho);

    /// <summary>Whether stdin is a pipe that holds bytes, or may get some. It consumes nothing.</summary>
    [SupportedOSPlatform("windows")]
    public static bool IsInputOpen() => PeekNamedPipe(StandardHandle(0), 0, 0, 0, 0, 0) != 0;

    /// <summary>Writes to stdout or stderr.</summary>
    /// <param name="bytes">Whole characters in UTF-8, which a console gets in UTF-16, whatever its code page.</param>
    /// <returns>0, or the error number.</returns>
    [SupportedOSPlatform("windows")]
    public static int WriteAll(int descriptor, ReadOnlySpan<byte> bytes)
    {
        nint handle = StandardHandle(descriptor);
        uint mode = 0;
        bool isConsole = GetConsoleMode(handle, &mode) != 0;
        int unitSize = isConsole ? sizeof(char) : 1;
        ReadOnlySpan<byte> rest = isConsole ? MemoryMarshal.AsBytes(Encoding.UTF8.GetString(bytes).AsSpan()) : bytes;
        while (!rest.IsEmpty)
        {
            fixed (byte* start = rest)
            {
                int count = 0;
                int result = isConsole
                    ? WriteConsoleW(handle, start, rest.Length / unitSize, &count, 0)
                    : WriteFile(handle, start, rest.Length, &count, 0);
                if (result == 0)
                {
                    return Marshal.GetLastPInvokeError();
                }

                rest = rest[(count * unitSize)..];
            }
        }

        return 0;
    }

    [SupportedOSPlatform("windows")]
    private static void AddMode(int descriptor, uint flags)
    {
        uint mode = 0;
        if (GetConsoleMode(StandardHandle(descriptor), &mode) != 0)
        {
            _ = SetConsoleMode(StandardHandle(descriptor), mode | flags);
        }
    }

    [LibraryImport(Library)]
    private static partial nint GetStdHandle(int number);

    [LibraryImport(Library)]
    private static partial int GetConsoleMode(nint handle, uint* mode);

    [LibraryImport(Library)]
    private static partial int SetConsoleMode(nint handle, uint mode);

    [LibraryImport(Library)]
    private static partial int PeekNamedPipe(nint handle, nint buffer, int size, nint read, nint total, nint left);

    [LibraryImport(Library, SetLastError = true)]
    private static partial int WriteFile(nint handle, byte* bytes, int count, int* written, nint overlapped);

    [LibraryImport(Library, SetLastError = true)]
    private static partial int WriteConsoleW(nint handle, byte* characters, int count, int* written, nint reserved);
}

using System;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Linux.Interop;

/// <summary>
/// Calls of the C library, bound when the program is linked. This file has those for the whole process:
/// memory, random numbers, names, time.
/// </summary>
internal static unsafe partial class Libc
{
    private const int ArenaCountMax = -8;
    private const int HostNameSizeMax = 256;

    // Bytes of struct tm, which is 56 bytes on 64-bit Linux, and of the longest formatted time.
    private const int BrokenDownTimeSize = 64;
    private const int TimeTextSizeMax = 64;

    /// <summary>
    /// Restricts lookups of host names to files and DNS. Plug-ins that the host configures are not loaded.
    /// </summary>
    /// <returns>Whether the C library has accepted the restriction.</returns>
    public static bool SetNameService()
    {
        fixed (byte* database = "hosts\0"u8, services = "files dns\0"u8)
        {
            return ConfigureLookup(database, services) == 0;
        }
    }

    /// <summary>
    /// Makes all threads share one heap of the C library. They need little of it, and a heap for each thread
    /// costs pages, address space and system calls.
    /// </summary>
    public static void ShareArena() => _ = SetAllocator(ArenaCountMax, 1);

    /// <summary>
    /// Fills memory with cryptographically secure random bytes. They come from /dev/urandom if the call for
    /// them is missing (before Linux 3.17) or forbidden.
    /// </summary>
    /// <exception cref="SerfException">There is neither.</exception>
    public static void FillRandom(Span<byte> destination)
    {
        while (!destination.IsEmpty)
        {
            nint count;
            fixed (byte* bytes = destination)
            {
                count = GetRandom(bytes, (nuint)destination.Length, 0);
            }

            if (count < 0 && Marshal.GetLastPInvokeError() != ErrorInterrupted)
            {
                FillFromDevice(destination);
                return;
            }

            destination = destination[(int)Math.Max(count, 0)..];
        }
    }

    /// <summary>The full name of the host. The runtime would truncate it at the first dot.</summary>
    /// <param name="error">The error number, or 0.</param>
    public static string HostName(out int error)
    {
        byte* name = stackalloc byte[HostNameSizeMax];
        error = GetHostName(name, HostNameSizeMax - 1) == 0 ? 0 : Marshal.GetLastPInvokeError();
        name[HostNameSizeMax - 1] = 0;
        return error != 0 ? "" : Marshal.PtrToStringUTF8((nint)name) ?? "";
    }

    /// <summary>Whether there is a network interface with this name.</summary>
    public static bool HasInterface(string name) => FindInterface(name) != 0;

    /// <summary>The kernel's number of a network interface, or 0 if there is none with this name.</summary>
    public static uint FindInterface(string name) =>
        name.Contains('\0', StringComparison.Ordinal) ? 0 : InterfaceIndex(name);

    /// <summary>
    /// A time in the local zone, as the original prints it: <c>2026-11-21 01:06:25.049 +0100 CET</c>. The
    /// runtime does not know the short name of the zone.
    /// </summary>
    public static string LocalTimeText(long unixMilliseconds)
    {
        long seconds = Math.DivRem(unixMilliseconds, 1000, out long milliseconds);
        byte* time = stackalloc byte[BrokenDownTimeSize];
        if (BreakDownLocally(&seconds, time) is null)
        {
            return "";
        }

        string fraction = milliseconds == 0
            ? ""
            : "." + milliseconds.ToString("D3", CultureInfo.InvariantCulture).TrimEnd('0');
        return Format("%Y-%m-%d %H:%M:%S\0"u8, time) + fraction + Format(" %z %Z\0"u8, time);
    }

    /// <summary>How far the local zone is ahead of UTC at a time.</summary>
    public static TimeSpan LocalOffset(long unixSeconds)
    {
        // The field tm_gmtoff follows nine integers.
        byte* time = stackalloc byte[BrokenDownTimeSize];
        return BreakDownLocally(&unixSeconds, time) is null
            ? TimeSpan.Zero
            : TimeSpan.FromSeconds(*(long*)(time + (5 * sizeof(long))));
    }

    /// <summary>The version of the C library.</summary>
    public static string Version() => Marshal.PtrToStringUTF8((nint)GetVersion()) ?? "";

    private static void FillFromDevice(Span<byte> destination)
    {
        int device = OpenFile("/dev/urandom", 0);
        int count = 0;
        int error = device < 0 ? -device : ReadAt(device, 0, destination, out count);
        Descriptors.Close(ref device);
        if (count < destination.Length)
        {
            string reason = error == 0 ? "it has ended" : Errno.Text(error);
            throw new SerfException("no random numbers: /dev/urandom: " + reason);
        }
    }

    private static string Format(ReadOnlySpan<byte> format, byte* time)
    {
        byte* text = stackalloc byte[TimeTextSizeMax];
        fixed (byte* form = format)
        {
            return Encoding.ASCII.GetString(text, (int)FormatTime(text, TimeTextSizeMax, form, time));
        }
    }

    [LibraryImport("libc", EntryPoint = "mallopt")]
    private static partial int SetAllocator(int option, int value);

    [LibraryImport("libc", EntryPoint = "__nss_configure_lookup")]
    private static partial int ConfigureLookup(byte* database, byte* services);

    [LibraryImport("libc", EntryPoint = "getrandom", SetLastError = true)]
    private static partial nint GetRandom(byte* destination, nuint size, uint flags);

    [LibraryImport("libc", EntryPoint = "gethostname", SetLastError = true)]
    private static partial int GetHostName(byte* name, nuint size);

    [LibraryImport("libc", EntryPoint = "if_nametoindex", StringMarshalling = StringMarshalling.Utf8)]
    private static partial uint InterfaceIndex(string name);

    [LibraryImport("libc", EntryPoint = "localtime_r")]
    private static partial byte* BreakDownLocally(long* seconds, byte* result);

    [LibraryImport("libc", EntryPoint = "strftime")]
    private static partial nuint FormatTime(byte* text, nuint sizeMax, byte* format, byte* time);

    [LibraryImport("libc", EntryPoint = "gnu_get_libc_version")]
    private static partial byte* GetVersion();
}

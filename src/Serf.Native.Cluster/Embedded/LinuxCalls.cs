using System;
using System.Collections.Generic;
using System.IO;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using Serf.Hosts;

namespace Serf.Native.Embedded;

/// <summary>What .NET does not offer, or gets wrong. These are the library's only calls of the C library.</summary>
[SupportedOSPlatform("linux")]
internal static partial class LinuxCalls
{
    private const int ErrorInterrupted = 4;
    private const int ErrorInvalid = 22;
    private const int ReadOnlyCloseOnExec = 0x80000;
    private const int SocketLevel = 1;
    private const int SocketSendBuffer = 7;
    private const int GetUnsentCount = 0x5411;

    /// <summary>.NET 10 ignores the result of <c>fsync</c>.</summary>
    /// <exception cref="IOException">The content may not be on the disk.</exception>
    public static void Sync(SafeFileHandle file, string path)
    {
        int error;
        do
        {
            error = SyncFile(file) == 0 ? 0 : Marshal.GetLastPInvokeError();
        }
        while (error == ErrorInterrupted);

        // Some file systems cannot sync a directory, and need not.
        if (error != 0 && !(error == ErrorInvalid && Directory.Exists(path)))
        {
            throw new IOException($"Cannot sync '{path}': {Marshal.GetPInvokeErrorMessage(error)}");
        }
    }

    /// <inheritdoc cref="Sync" path="/exception"/>
    public static void SyncDirectory(string path)
    {
        int descriptor = Open(path, ReadOnlyCloseOnExec);
        using SafeFileHandle directory = descriptor >= 0
            ? new(descriptor, ownsHandle: true)
            : throw new IOException($"Cannot open '{path}': {Marshal.GetLastPInvokeErrorMessage()}");
        Sync(directory, path);
    }

    /// <summary>As the kernel counts it, with its overhead.</summary>
    public static int SendBufferSize(Socket socket)
    {
        Span<byte> size = stackalloc byte[sizeof(int)];
        socket.GetRawSocketOption(SocketLevel, SocketSendBuffer, size);
        return MemoryMarshal.Read<int>(size);
    }

    public static int CountUnsent(Socket socket) =>
        DeviceControl(socket.SafeHandle, GetUnsentCount, out int count) == 0 ? count : 0;

    /// <returns>The entries of a netlink table; none if a sandbox forbids reading it.</returns>
    public static List<byte[]> ReadTable(ushort type)
    {
        List<byte[]> entries = [];
        int descriptor = OpenSocket(NetlinkMessages.Family, NetlinkMessages.RawCloseOnExec, 0);
        if (descriptor >= 0)
        {
            using SafeFileHandle socket = new(descriptor, ownsHandle: true);
            byte[] request = NetlinkMessages.DumpRequest(type);
            byte[] buffer = GC.AllocateUninitializedArray<byte>(NetlinkMessages.ReadSizeMax);
            for (bool hasMore = Write(socket, request, request.Length) > 0; hasMore;)
            {
                int size = (int)Read(socket, buffer, buffer.Length);
                hasMore = size > 0 && NetlinkMessages.Split(buffer.AsSpan(0, size), entries);
            }
        }

        return entries;
    }

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int SyncFile(SafeHandle file);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int DeviceControl(SafeHandle socket, nuint request, out int value);

    [LibraryImport("libc", EntryPoint = "socket")]
    private static partial int OpenSocket(int family, int type, int protocol);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(SafeHandle socket, ReadOnlySpan<byte> bytes, nint size);

    [LibraryImport("libc", EntryPoint = "read")]
    private static partial nint Read(SafeHandle socket, Span<byte> bytes, nint size);
}

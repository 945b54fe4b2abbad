using System;
using System.Runtime.InteropServices;

namespace Serf.Linux.Interop;

/// <summary><c>struct iovec</c>: one piece of memory of a <see cref="MessageHeader"/>.</summary>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct MemoryPart
{
    public byte* Start;
    public nuint Size;
}

/// <summary><c>struct msghdr</c>: the address and the bytes of a datagram.</summary>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct MessageHeader
{
    public byte* Address;
    public uint AddressSize;
    public MemoryPart* Parts;
    public nuint PartCount;
    public byte* Control;
    public nuint ControlSize;
    public int Flags;
}

/// <summary><c>struct mmsghdr</c>: one of the datagrams of one call.</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct BatchedMessage
{
    public MessageHeader Header;

    /// <summary>Bytes received or sent.</summary>
    public uint Size;
}

// Sockets: options and calls that the socket layer of the runtime does not offer.
internal static unsafe partial class Libc
{
    public const int AddressFamilyUnix = 1;
    public const int SocketStream = 1;
    public const int SocketDatagram = 2;
    public const int SocketLevel = 1;
    public const int SocketPendingError = 4;
    public const int SocketSendBuffer = 7;
    public const int SocketReceiveBuffer = 8;
    public const int SocketSendTimeout = 21;
    public const int SendDontWait = 0x40;
    public const int SendNoSignal = 0x4000;
    public const int ReceiveDontWait = 0x40;

    /// <returns>0, or the error number.</returns>
    public static int SetSocketOption(SafeHandle socket, int level, int option, ReadOnlySpan<byte> value)
    {
        fixed (byte* start = value)
        {
            return Outcome(SetSocketOption(socket, level, option, start, (uint)value.Length));
        }
    }

    /// <inheritdoc cref="SetSocketOption(SafeHandle, int, int, ReadOnlySpan{byte})"/>
    public static int SetSocketOption(SafeHandle socket, int level, int option, int value) =>
        SetSocketOption(socket, level, option, MemoryMarshal.AsBytes(new ReadOnlySpan<int>(in value)));

    /// <returns>The value, or null if the kernel does not know the option.</returns>
    public static int? GetSocketOption(SafeHandle socket, int level, int option)
    {
        int value = 0;
        return TryGetSocketOption(socket, level, option, MemoryMarshal.AsBytes(new Span<int>(ref value)))
            ? value
            : null;
    }

    /// <returns>False if the kernel does not know the option, or its value has another size.</returns>
    public static bool TryGetSocketOption(SafeHandle socket, int level, int option, Span<byte> value)
    {
        uint size = (uint)value.Length;
        fixed (byte* start = value)
        {
            return GetSocketOption(socket, level, option, start, &size) == 0 && size == value.Length;
        }
    }

    [LibraryImport("libc", EntryPoint = "socket", SetLastError = true)]
    public static partial int OpenSocket(int family, int type, int protocol);

    [LibraryImport("libc", EntryPoint = "socketpair", SetLastError = true)]
    public static partial int OpenSocketPair(int family, int type, int protocol, int* descriptors);

    [LibraryImport("libc", EntryPoint = "sendto", SetLastError = true)]
    public static partial nint SendTo(
        SafeHandle socket, byte* bytes, nint size, int flags, byte* address, int addressSize);

    [LibraryImport("libc", EntryPoint = "recvmmsg", SetLastError = true)]
    public static partial int ReceiveMany(
        SafeHandle socket, BatchedMessage* messages, uint count, int flags, KernelTime* timeout);

    [LibraryImport("libc", EntryPoint = "recvmsg", SetLastError = true)]
    public static partial nint ReceiveMessage(SafeHandle socket, MessageHeader* message, int flags);

    [LibraryImport("libc", EntryPoint = "connect", SetLastError = true)]
    public static partial int Connect(SafeHandle socket, byte* address, int addressSize);

    [LibraryImport("libc", EntryPoint = "shutdown")]
    public static partial int ShutDown(SafeHandle socket, int side);

    [LibraryImport("libc", EntryPoint = "getsockname")]
    public static partial int GetLocalAddress(SafeHandle socket, byte* address, uint* addressSize);

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    public static partial int EpollCreate(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    public static partial int EpollControl(int list, int change, SafeHandle socket, byte* entry);

    [LibraryImport("libc", EntryPoint = "epoll_wait", SetLastError = true)]
    public static partial int EpollWait(SafeHandle list, byte* entries, int count, int timeoutMilliseconds);

    [LibraryImport("libc", EntryPoint = "setsockopt", SetLastError = true)]
    private static partial int SetSocketOption(
        SafeHandle socket, int level, int option, byte* value, uint size);

    [LibraryImport("libc", EntryPoint = "getsockopt")]
    private static partial int GetSocketOption(
        SafeHandle socket, int level, int option, byte* value, uint* size);
}

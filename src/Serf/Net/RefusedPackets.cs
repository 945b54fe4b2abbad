using System;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Serf.Posix;
using Serf.Primitives;

namespace Serf.Net;

/// <summary>
/// Finds out which datagrams of a socket were refused. A host without a process on the port answers with
/// "port unreachable" (ICMP), and the kernel keeps such answers in the socket's error queue
/// (<c>IP_RECVERR</c>).
/// </summary>
internal static unsafe class RefusedPackets
{
    private const int LevelIPv4 = 0;
    private const int LevelIPv6 = 41;
    private const int ReceiveErrorsIPv4 = 11;
    private const int ReceiveErrorsIPv6 = 25;

    private const int ReadErrorQueue = 0x2000;

    private const int ControlSize = 256;

    /// <summary>Makes the kernel keep the answers. Without it, only connections show that no process
    /// listens.</summary>
    public static void Enable(Socket socket)
    {
        _ = Libc.SetSocketOption(socket.SafeHandle, LevelIPv4, ReceiveErrorsIPv4, 1);
        if (socket.AddressFamily == AddressFamily.InterNetworkV6)
        {
            _ = Libc.SetSocketOption(socket.SafeHandle, LevelIPv6, ReceiveErrorsIPv6, 1);
        }
    }

    /// <summary>Takes one answer out of the queue.</summary>
    /// <param name="target">Receives the address that has refused a datagram, or none if the answer says
    /// something else.</param>
    /// <returns>False if the queue is empty.</returns>
    public static bool TryTake(Socket socket, out NodeAddress target)
    {
        byte* address = stackalloc byte[RawEndPoint.SizeMax];
        byte* control = stackalloc byte[ControlSize];
        MessageHeader header = new()
        {
            Address = address,
            AddressSize = RawEndPoint.SizeMax,
            Control = control,
            ControlSize = ControlSize,
        };
        target = default;
        if (Libc.ReceiveMessage(socket.SafeHandle, &header, ReadErrorQueue | Libc.ReceiveDontWait) < 0)
        {
            return false;
        }

        if (header.AddressSize > 0 && IsRefusal(new ReadOnlySpan<byte>(control, (int)header.ControlSize)))
        {
            target = RawEndPoint.Read(new ReadOnlySpan<byte>(address, RawEndPoint.SizeMax));
        }

        return true;
    }

    // struct cmsghdr: size, level, type. The error number follows it.
    private static bool IsRefusal(ReadOnlySpan<byte> control)
    {
        int headSize = sizeof(nuint) + (2 * sizeof(int));
        while (control.Length >= headSize + sizeof(int))
        {
            int size = (int)MemoryMarshal.Read<nuint>(control);
            int level = MemoryMarshal.Read<int>(control[sizeof(nuint)..]);
            int type = MemoryMarshal.Read<int>(control[(sizeof(nuint) + sizeof(int))..]);
            if ((level, type) is (LevelIPv4, ReceiveErrorsIPv4) or (LevelIPv6, ReceiveErrorsIPv6))
            {
                return MemoryMarshal.Read<int>(control[headSize..]) == Libc.ErrorRefused;
            }

            int step = (size + sizeof(nuint) - 1) & -sizeof(nuint);
            control = step >= headSize && step < control.Length ? control[step..] : default;
        }

        return false;
    }
}

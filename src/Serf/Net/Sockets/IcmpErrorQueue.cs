using System;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Net.Sockets;

/// <summary>
/// Finds out which datagrams of a socket were refused. A host without a process on the port answers with
/// "port unreachable" (ICMP), and the kernel keeps such answers in the socket's error queue
/// (<c>IP_RECVERR</c>). A firewall on this host or on a router gives the same answer, but from its own
/// address, so only answers from the datagram's target count.
/// </summary>
internal static unsafe class IcmpErrorQueue
{
    private const int LevelIPv4 = 0;
    private const int LevelIPv6 = 41;
    private const int ReceiveErrorsIPv4 = 11;
    private const int ReceiveErrorsIPv6 = 25;

    private const int ReadErrorQueue = 0x2000;

    private const int ControlSize = 256;

    // struct sock_extended_err begins with the error number. The sender of the answer follows it.
    private const int ExtendedErrorSize = 16;

    /// <summary>Makes the kernel keep the answers.</summary>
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

        if (header.AddressSize > 0)
        {
            NodeAddress sentTo = RawEndPoint.Read(new ReadOnlySpan<byte>(address, RawEndPoint.SizeMax));
            NodeAddress refuser = ReadRefuser(new ReadOnlySpan<byte>(control, (int)header.ControlSize));
            target = !refuser.IsNone && refuser.HasSameIp(sentTo) ? sentTo : default;
        }

        return true;
    }

    /// <param name="control">The control messages of one entry of the error queue.</param>
    /// <returns>The host that has answered "port unreachable"; none for any other error.</returns>
    private static NodeAddress ReadRefuser(ReadOnlySpan<byte> control)
    {
        // struct cmsghdr: size, level, type.
        int headSize = sizeof(nuint) + (2 * sizeof(int));
        Span<byte> sender = stackalloc byte[RawEndPoint.SizeMax];
        while (control.Length >= headSize + ExtendedErrorSize)
        {
            int size = (int)MemoryMarshal.Read<nuint>(control);
            int level = MemoryMarshal.Read<int>(control[sizeof(nuint)..]);
            int type = MemoryMarshal.Read<int>(control[(sizeof(nuint) + sizeof(int))..]);
            if ((level, type) is (LevelIPv4, ReceiveErrorsIPv4) or (LevelIPv6, ReceiveErrorsIPv6))
            {
                ReadOnlySpan<byte> rest = control[(headSize + ExtendedErrorSize)..];
                rest[..Math.Min(rest.Length, sender.Length)].CopyTo(sender);
                bool isRefusal = MemoryMarshal.Read<int>(control[headSize..]) == Libc.ErrorRefused;
                return isRefusal ? RawEndPoint.Read(sender) : default;
            }

            int step = (size + sizeof(nuint) - 1) & -sizeof(nuint);
            control = step >= headSize && step < control.Length ? control[step..] : default;
        }

        return default;
    }
}

using System;
using System.Collections.Generic;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;
using Serf.Net.Addresses;
using Serf.Primitives;

namespace Serf.Net.Sockets;

/// <summary>
/// Keeps dead hosts from filling the send buffer of a UDP socket. The kernel holds datagrams for a host on
/// the same link until ARP or neighbour discovery finds it, by default as many bytes for each host as fit
/// into a whole send buffer. Once the buffer begins to fill, datagrams for such hosts are therefore dropped.
/// One thread at a time.
/// </summary>
internal sealed class UnresolvedHosts(Socket socket)
{
    // Asking for the buffer's level costs a system call.
    private const int CheckInterval = 16;

    private const ushort TypeGetNeighbour = 30;
    private const int NeighbourHeaderSize = 12;
    private const int StateOffset = 8;
    private const int StatesUnresolved = 0x01 | 0x20;
    private const int AttributeAddress = 1;

    // A fast link also fills the buffer, and the table may have thousands of entries.
    private const long TableMilliseconds = 50;

    private readonly HashSet<NodeAddress> _hosts = [];
    private readonly int _levelMax = Libc.GetSocketOption(
        socket.SafeHandle, Libc.SocketLevel, Libc.SocketSendBuffer) / 4 ?? int.MaxValue;

    private int _uncheckedCount;
    private long _expiry;

    /// <summary>Call this for each datagram.</summary>
    /// <returns>True if the datagram would only take the room of datagrams for other hosts.</returns>
    public bool Blocks(in NodeAddress target)
    {
        if (++_uncheckedCount < CheckInterval && !Contains(target))
        {
            return false;
        }

        _uncheckedCount = 0;
        bool isFilling = Libc.CountUnsent((int)socket.SafeHandle.DangerousGetHandle()) >= _levelMax;
        if (Environment.TickCount64 >= _expiry)
        {
            _hosts.Clear();
            if (isFilling)
            {
                _ = Netlink.Dump(TypeGetNeighbour, out List<byte[]> entries);
                _hosts.UnionWith(entries.ConvertAll(ReadUnresolved));
                _expiry = Environment.TickCount64 + TableMilliseconds;
            }
        }

        return isFilling && Contains(target);
    }

    /// <param name="entry"><c>struct ndmsg</c> and its attributes.</param>
    /// <returns>The address with port 0 if its state is incomplete or failed; else none.</returns>
    private static NodeAddress ReadUnresolved(byte[] entry) =>
        entry.Length >= NeighbourHeaderSize
        && (MemoryMarshal.Read<ushort>(entry.AsSpan(StateOffset)) & StatesUnresolved) != 0
        && NodeAddress.TryFromBytes(
            Netlink.Find(entry.AsSpan(NeighbourHeaderSize), AttributeAddress), 0, out NodeAddress address)
            ? address
            : default;

    private bool Contains(in NodeAddress target) => _hosts.Count > 0 && _hosts.Contains(target.WithPort(0));
}

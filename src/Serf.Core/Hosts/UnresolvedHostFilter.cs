using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>
/// Keeps dead hosts from filling the send buffer of a UDP socket. The kernel holds datagrams for a host on
/// the same link until ARP or neighbour discovery finds it, by default as many bytes for each host as fit
/// into a whole send buffer. Once the buffer begins to fill, datagrams for such hosts are therefore dropped.
/// One thread at a time.
/// </summary>
/// <param name="bufferSize">The size of the send buffer, as the kernel reports it.</param>
internal abstract class UnresolvedHostFilter(int bufferSize)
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
    private readonly int _levelMax = bufferSize / 4;

    private int _uncheckedCount;
    private long _expiry;

    /// <summary>A monotonic clock.</summary>
    protected abstract long Milliseconds { get; }

    /// <summary>Call this for each datagram.</summary>
    /// <returns>True if the datagram would only take the room of datagrams for other hosts.</returns>
    public bool Blocks(in NodeAddress target)
    {
        if (++_uncheckedCount < CheckInterval && !Contains(target))
        {
            return false;
        }

        _uncheckedCount = 0;
        bool isFilling = CountUnsent() >= _levelMax;
        if (Milliseconds >= _expiry)
        {
            _hosts.Clear();
            if (isFilling)
            {
                _hosts.UnionWith(ReadTable(TypeGetNeighbour).ConvertAll(ReadUnresolved));
                _expiry = Milliseconds + TableMilliseconds;
            }
        }

        return isFilling && Contains(target);
    }

    /// <summary>The bytes in the send buffer.</summary>
    protected abstract int CountUnsent();

    /// <returns>The entries of a netlink table, without their headers; none after an error.</returns>
    protected abstract List<byte[]> ReadTable(ushort type);

    /// <param name="entry"><c>struct ndmsg</c> and its attributes.</param>
    /// <returns>The address with port 0 if its state is incomplete or failed; else none.</returns>
    private static NodeAddress ReadUnresolved(byte[] entry) =>
        entry.Length >= NeighbourHeaderSize
        && (MemoryMarshal.Read<ushort>(entry.AsSpan(StateOffset)) & StatesUnresolved) != 0
        && NodeAddress.TryFromBytes(
            NetlinkMessages.Find(entry.AsSpan(NeighbourHeaderSize), AttributeAddress), 0, out NodeAddress address)
            ? address
            : default;

    private bool Contains(in NodeAddress target) => _hosts.Count > 0 && _hosts.Contains(target.WithPort(0));
}

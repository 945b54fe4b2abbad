using System;
using System.Collections.Generic;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Net.Sockets;

/// <summary>Reads the datagrams that wait in a socket, many with one call, without blocking. One
/// thread.</summary>
/// <remarks>
/// Each datagram has a slot for the largest size. Usually only the first page of a slot is touched, and only
/// that page takes memory. The pages of a large datagram are released before the next call.
/// </remarks>
internal sealed unsafe class UdpBatch : IDisposable
{
    /// <summary>
    /// Datagrams read with one call before the node thread checks the clock. The most expensive ones take a
    /// millisecond each.
    /// </summary>
    public const int CountMax = 64;

    private const int SlotSize = Limits.PacketSizeMax;

    // SO_MEMINFO: numbers about the memory of a socket. The last one counts dropped datagrams.
    private const int SocketMemory = 55;
    private const int SocketMemorySize = 36;

    private static readonly int _pageSize = Environment.SystemPageSize;

    private readonly Socket _socket;
    private readonly BatchedMessage* _messages;
    private readonly byte* _slots;
    private readonly List<NodeAddress> _refusing = [];
    private bool _readsOneByOne;

    /// <param name="socket">Remains owned by the caller.</param>
    public UdpBatch(Socket socket)
    {
        _socket = socket;
        _slots = (byte*)NativeMemory.AlignedAlloc((nuint)CountMax * SlotSize, (nuint)_pageSize);
        int size = sizeof(BatchedMessage) + sizeof(MemoryPart) + RawEndPoint.SizeMax;
        _messages = (BatchedMessage*)NativeMemory.AllocZeroed((nuint)(CountMax * size));
        MemoryPart* parts = (MemoryPart*)(_messages + CountMax);
        byte* addresses = (byte*)(parts + CountMax);
        for (int index = 0; index < CountMax; index++)
        {
            parts[index] = new() { Start = _slots + (index * SlotSize), Size = SlotSize };
            ref MessageHeader header = ref _messages[index].Header;
            header.Parts = parts + index;
            header.PartCount = 1;
            header.Address = addresses + (index * RawEndPoint.SizeMax);
            header.AddressSize = RawEndPoint.SizeMax;
        }
    }

    public Socket Socket => _socket;

    /// <summary>Becomes readable when a datagram waits.</summary>
    public int Descriptor => (int)_socket.SafeHandle.DangerousGetHandle();

    /// <summary>Datagrams that the last call has read.</summary>
    public int Count { get; private set; }

    /// <summary>Addresses that have refused a datagram of this socket, as the last call has
    /// learned.</summary>
    public IReadOnlyList<NodeAddress> Refusing => _refusing;

    /// <summary>Whether more datagrams may wait.</summary>
    public bool IsFull => Count == CountMax;

    /// <summary>A datagram of the last call. Valid until the next one.</summary>
    public ReadOnlySpan<byte> this[int index] =>
        new(_slots + (index * SlotSize), (int)_messages[index].Size);

    /// <summary>The sender of a datagram.</summary>
    public NodeAddress SourceOf(int index) =>
        RawEndPoint.Read(new ReadOnlySpan<byte>(_messages[index].Header.Address, RawEndPoint.SizeMax));

    /// <returns>0, or the error number.</returns>
    public int Receive()
    {
        _refusing.Clear();
        ReleaseLarge();
        for (int index = 0; index < Count; index++)
        {
            _messages[index].Header.AddressSize = RawEndPoint.SizeMax;
        }

        int count = _readsOneByOne
            ? ReceiveOneByOne()
            : Libc.ReceiveMany(_socket.SafeHandle, _messages, CountMax, Libc.ReceiveDontWait, null);
        Count = Math.Max(count, 0);
        if (count >= 0)
        {
            return 0;
        }

        int error = Marshal.GetLastPInvokeError();
        if (Libc.IsCallMissing(error) && !_readsOneByOne)
        {
            _readsOneByOne = true;
            return Receive();
        }

        // The kernel reports a refused datagram as an error of the next call, which may also be one that
        // sends. The datagrams that wait are read next time.
        return TakeRefusals() || error is Libc.ErrorTryAgain or Libc.ErrorInterrupted ? 0 : error;
    }

    /// <returns>False if there was nothing to take.</returns>
    private bool TakeRefusals()
    {
        int count = 0;
        while (count < CountMax && IcmpErrorQueue.TryTake(_socket, out NodeAddress target))
        {
            count++;
            if (!target.IsNone && !_refusing.Contains(target))
            {
                _refusing.Add(target);
            }
        }

        return count > 0;
    }

    /// <summary>
    /// Datagrams that the kernel has dropped since the socket was opened, because the receive buffer was
    /// full. Always 0 before Linux 4.12.
    /// </summary>
    public uint ReadDroppedCount()
    {
        Span<byte> memory = stackalloc byte[SocketMemorySize];
        return Libc.TryGetSocketOption(_socket.SafeHandle, Libc.SocketLevel, SocketMemory, memory)
            ? MemoryMarshal.Read<uint>(memory[^sizeof(uint)..])
            : 0;
    }

    /// <summary>The socket may be closed already.</summary>
    public void Dispose()
    {
        NativeMemory.AlignedFree(_slots);
        NativeMemory.Free(_messages);
    }

    // Returns the same as the call for many: their count, or -1 for an error.
    private int ReceiveOneByOne()
    {
        int count = 0;
        nint size = 0;
        while (count < CountMax && size >= 0)
        {
            BatchedMessage* message = _messages + count;
            size = Libc.ReceiveMessage(_socket.SafeHandle, &message->Header, Libc.ReceiveDontWait);
            message->Size = (uint)size;
            count += size < 0 ? 0 : 1;
        }

        return count == 0 ? -1 : count;
    }

    private void ReleaseLarge()
    {
        for (int index = 0; index < Count; index++)
        {
            if (_messages[index].Size > _pageSize)
            {
                _ = Libc.Advise(_slots, (nuint)CountMax * SlotSize, Libc.AdviceNotNeeded);
                return;
            }
        }
    }
}

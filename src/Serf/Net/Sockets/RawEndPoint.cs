using System;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Net.Sockets;

/// <summary>
/// An end point that keeps the raw socket address. With <see cref="IPEndPoint"/> the socket layer makes a new
/// object whenever the sender changes. With this class receiving and sending allocate nothing.
/// </summary>
internal sealed unsafe class RawEndPoint : EndPoint
{
    /// <summary>The size of <c>struct sockaddr_in6</c>, the larger address.</summary>
    public const int SizeMax = 28;

    // struct sockaddr_in: family, port, address. struct sockaddr_in6: family, port, flow, address, scope.
    private const ushort FamilyIPv4 = 2;
    private const int PortOffset = 2;
    private const int IPv4Offset = 4;
    private const int IPv6Offset = 8;
    private const int ScopeOffset = 24;

    public RawEndPoint(AddressFamily family) => Address = new SocketAddress(family);

    public SocketAddress Address { get; }

    public override AddressFamily AddressFamily => Address.Family;

    /// <summary>The address, with four bytes for IPv4 also on a socket for both families.</summary>
    public NodeAddress Read() => Read(Address.Buffer.Span);

    /// <param name="raw">A socket address that the kernel has written.</param>
    /// <inheritdoc cref="Read()"/>
    public static NodeAddress Read(ReadOnlySpan<byte> raw)
    {
        ushort port = BinaryPrimitives.ReadUInt16BigEndian(raw[PortOffset..]);
        ReadOnlySpan<byte> ip = MemoryMarshal.Read<ushort>(raw) == FamilyIPv4
            ? raw.Slice(IPv4Offset, 4)
            : raw.Slice(IPv6Offset, 16);
        return NodeAddress.TryFromBytes(ip, port, out NodeAddress address) ? address.Canonical() : default;
    }

    /// <summary>The address of this end of a connection, which the runtime does not know after
    /// <see cref="Dial(Socket, SocketAddress)"/>.</summary>
    public static NodeAddress LocalOf(Socket socket)
    {
        byte* address = stackalloc byte[SizeMax];
        uint size = SizeMax;
        return Libc.GetLocalAddress(socket.SafeHandle, address, &size) == 0
            ? Read(new ReadOnlySpan<byte>(address, SizeMax))
            : default;
    }

    /// <summary>Connects a socket that does not block. The runtime would need another thread.</summary>
    /// <returns>0, or the error number: mostly <see cref="Libc.ErrorInProgress"/>.</returns>
    public static int Dial(Socket socket, in NodeAddress target)
    {
        RawEndPoint endPoint = new(socket.AddressFamily);
        Invariant.Holds(endPoint.TryWrite(target));
        return Dial(socket, endPoint.Address);
    }

    /// <inheritdoc cref="Dial(Socket, in NodeAddress)"/>
    public static int Dial(Socket socket, SocketAddress target)
    {
        fixed (byte* address = target.Buffer.Span)
        {
            return Libc.Connect(socket.SafeHandle, address, target.Size) == 0 ? 0 : Marshal.GetLastPInvokeError();
        }
    }

    /// <summary>The interface number of a link-local IPv6 address, or 0.</summary>
    public uint ReadScope() => Address.Family == AddressFamily.InterNetwork
        ? 0
        : BinaryPrimitives.ReadUInt32LittleEndian(Address.Buffer.Span[ScopeOffset..]);

    /// <returns>False for an IPv6 address on an IPv4 socket, and for no address.</returns>
    public bool TryWrite(in NodeAddress address, uint scope = 0)
    {
        if (address.IsNone || (Address.Family == AddressFamily.InterNetwork && !address.IsIPv4))
        {
            return false;
        }

        Span<byte> raw = Address.Buffer.Span;
        BinaryPrimitives.WriteUInt16BigEndian(raw[PortOffset..], address.Port);
        if (Address.Family == AddressFamily.InterNetwork)
        {
            address.Canonical().WriteIp(raw[IPv4Offset..]);
        }
        else
        {
            address.Mapped().WriteIp(raw[IPv6Offset..]);
            BinaryPrimitives.WriteUInt32LittleEndian(raw[ScopeOffset..], scope);
        }

        return true;
    }

    public override SocketAddress Serialize() => Address;

    public override EndPoint Create(SocketAddress socketAddress)
    {
        socketAddress.Buffer.Span[..socketAddress.Size].CopyTo(Address.Buffer.Span);
        Address.Size = socketAddress.Size;
        return this;
    }
}

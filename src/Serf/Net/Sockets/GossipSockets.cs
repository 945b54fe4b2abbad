using System;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;
using Serf.Net.Connections;
using Serf.Primitives;

namespace Serf.Net.Sockets;

/// <summary>The TCP listener and the UDP socket of one node; see
/// docs/protocol/membership.md#sockets.</summary>
internal sealed class GossipSockets : IDisposable
{
    private const int AttemptCountMax = 10;

    /// <summary>Bytes of datagrams that may wait in the kernel until the node's thread runs.</summary>
    public const int ReceiveBufferSize = 4 * 1024 * 1024;

    // SO_RCVBUFFORCE: a process with CAP_NET_ADMIN may exceed the limit that the host sets for SO_RCVBUF.
    private const int ForcedReceiveBuffer = 33;

    // Room for the datagrams that wait for a dead router, beside those for the local network. Hosts with the
    // default limit grant twice the usual size, which is enough for one such router.
    private const int SendBufferSize = 1024 * 1024;
    private const int Backlog = 4096;

    private GossipSockets(Socket listener, Socket packets, NodeAddress address)
    {
        Listener = listener;
        Packets = packets;
        Wakeups = new SocketWakeups(packets);
        Address = address;
        GrantedBufferSize = EnlargeReceiveBuffer(packets);
        _ = Libc.SetSocketOption(packets.SafeHandle, Libc.SocketLevel, Libc.SocketSendBuffer, SendBufferSize);
        IcmpErrorQueue.Enable(packets);
    }

    /// <summary>Opens a TCP listener. Tests have their own.</summary>
    internal delegate Socket Opener(in NodeAddress address);

    /// <summary>As much of <see cref="ReceiveBufferSize"/> as the kernel grants.</summary>
    public int GrantedBufferSize { get; }

    public Socket Listener { get; }

    public Socket Packets { get; }

    /// <summary>For <see cref="Packets"/>.</summary>
    public SocketWakeups Wakeups { get; }

    /// <summary>The requested address with the port that was bound.</summary>
    public NodeAddress Address { get; }

    /// <param name="bind">With port 0 the system chooses. If the UDP port is taken, other ports are
    /// tried.</param>
    /// <exception cref="SerfException">With the text of the original, which begins with
    /// <c>could not set up network transport</c>.</exception>
    public static GossipSockets Open(in NodeAddress bind, Opener? listen = null)
    {
        string error = "";
        for (int left = bind.Port == 0 ? AttemptCountMax : 1; left > 0; left--)
        {
            if (OpenOrNull(bind, listen ?? Listen, out error) is { } sockets)
            {
                return sockets;
            }
        }

        throw new SerfException(
            "could not set up network transport: failed to obtain an address: " + error);
    }

    /// <summary>Binds a UDP socket.</summary>
    /// <exception cref="SocketException">The address cannot be bound.</exception>
    public static Socket Bind(in NodeAddress address) => Bind(address, SocketType.Dgram, ProtocolType.Udp);

    /// <summary>Opens a TCP listener.</summary>
    /// <exception cref="SocketException">The address cannot be bound.</exception>
    public static Socket Listen(in NodeAddress address) =>
        Bind(address, SocketType.Stream, ProtocolType.Tcp);

    public void Dispose()
    {
        Listener.Dispose();
        Packets.Dispose();
    }

    // An unspecified address of either family is bound for both, if the host has both.
    private static Socket Bind(in NodeAddress address, SocketType type, ProtocolType protocol)
    {
        bool both = address.IsUnspecified && Socket.OSSupportsIPv6;
        IPEndPoint endPoint =
            both ? new IPEndPoint(IPAddress.IPv6Any, address.Port) : SocketText.EndPoint(address);
        Socket socket = new(endPoint.AddressFamily, type, protocol);
        try
        {
            if (endPoint.AddressFamily == AddressFamily.InterNetworkV6)
            {
                socket.DualMode = both;
            }

            // The runtime sets SO_REUSEADDR, so a port that lingers from an earlier run can be bound.
            socket.Bind(endPoint);
            if (type == SocketType.Stream)
            {
                socket.Listen(Backlog);
            }

            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static GossipSockets? OpenOrNull(in NodeAddress bind, Opener listen, out string error)
    {
        NodeAddress address = bind;
        Socket? listener = null;
        try
        {
            listener = listen(address);
            address = address.WithPort(SocketText.Address(listener.LocalEndPoint).Port);
            Socket packets = Bind(address);
            error = "";
            return new GossipSockets(listener, packets, address);
        }
        catch (SocketException exception)
        {
            string network = listener is null ? "tcp" : "udp";
            error = $"failed to start {network.ToUpperInvariant()} listener on \"{address.IpText()}\" "
                + $"port {address.Port}: "
                + SocketText.Listen(network, address.ToString(), exception.SocketErrorCode);
            listener?.Dispose();
            return null;
        }
    }

    private static int EnlargeReceiveBuffer(Socket packets)
    {
        SafeHandle handle = packets.SafeHandle;
        if (Libc.SetSocketOption(handle, Libc.SocketLevel, ForcedReceiveBuffer, ReceiveBufferSize) != 0)
        {
            // The kernel grants as much of it as it allows.
            _ = Libc.SetSocketOption(
                handle, Libc.SocketLevel, Libc.SocketReceiveBuffer, ReceiveBufferSize);
        }

        // The kernel doubles the size for its own needs, and returns the doubled size.
        return Libc.GetSocketOption(handle, Libc.SocketLevel, Libc.SocketReceiveBuffer) / 2
            ?? ReceiveBufferSize;
    }
}

using System;
using System.Collections.Generic;
using System.IO;
using System.Net;
using System.Net.Sockets;
using Serf.Hosts;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;

namespace Serf.Net.Addresses;

/// <summary>Asks the system about the addresses and routes of this host.</summary>
internal static class LocalAddresses
{
    public static OwnAddress Choose()
    {
        List<Link> links = LinkTable.List();
        return OwnAddress.Choose(
            LinkTable.Addresses(),
            DefaultRouteInterface(),
            name => LinkTable.IsHostOnly(links, name));
    }

    /// <summary>The interface of the default route, that of IPv4 first. Empty if there is none.</summary>
    public static string DefaultRouteInterface() =>
        Interfaces.DefaultRouteInterface(Lines("/proc/net/route")) is { Length: > 0 } name
            ? name
            : Interfaces.DefaultRouteInterfaceOfIPv6(Lines("/proc/net/ipv6_route"));

    /// <summary>
    /// Whether the host has this address now. Nothing is sent: the system chooses the local end of a
    /// connected datagram socket, and it equals the remote end only if that is an address of this host.
    /// </summary>
    public static bool IsHere(in NodeAddress address)
    {
        const ushort AnyPort = 9;
        IPEndPoint target = SocketText.EndPoint(address.WithPort(AnyPort));
        try
        {
            using Socket socket = new(target.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(target);
            return SocketText.Address(socket.LocalEndPoint).HasSameIp(address);
        }
        catch (SocketException exception)
        {
            // Other errors say nothing about the address.
            return exception.SocketErrorCode is not (SocketError.NetworkUnreachable
                or SocketError.HostUnreachable or SocketError.NetworkDown or SocketError.AddressNotAvailable);
        }
    }

    /// <summary>Whether a socket can be bound to the address. Errors that do not concern the address are left
    /// to the caller that opens the port.</summary>
    public static bool IsBindable(in NodeAddress address)
    {
        try
        {
            GossipSockets.Bind(address.WithPort(0)).Dispose();
            return true;
        }
        catch (SocketException exception)
        {
            return exception.SocketErrorCode != SocketError.AddressNotAvailable;
        }
    }

    private static string[] Lines(string path)
    {
        try
        {
            return File.ReadAllLines(path);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}

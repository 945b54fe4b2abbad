using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Net;
using System.Net.Sockets;
using Serf.Net.Sockets;
using Serf.Primitives;

namespace Serf.Net.Addresses;

/// <summary>From which networks an address of this host can be reached; the better kinds come last.</summary>
internal enum OwnAddressKind : byte
{
    /// <summary>There is no address.</summary>
    None,

    /// <summary>Only containers and virtual machines of this host reach it.</summary>
    HostOnly,

    Public,

    Private,
}

/// <summary>
/// The address that a node announces if none is configured; see docs/operations.md#default-address.
/// </summary>
/// <param name="Interface">The address, with port 0, and the interface that has it.</param>
internal readonly record struct OwnAddress(OwnAddressKind Kind, InterfaceAddress Interface)
{
    public static OwnAddress Choose()
    {
        List<Link> links = LinkTable.List();
        return Choose(
            LinkTable.Addresses(),
            Interfaces.DefaultRouteInterface(),
            name => LinkTable.IsHostOnly(links, name));
    }

    /// <param name="defaultInterface">The interface of the default route, or empty.</param>
    /// <param name="isHostOnly">Returns whether the interface with this name connects only to containers and
    /// virtual machines of this host.</param>
    public static OwnAddress Choose(
        List<InterfaceAddress> addresses, string defaultInterface, Func<string, bool> isHostOnly)
    {
        List<InterfaceAddress> outside = addresses.FindAll(
            address => address.Name == defaultInterface || !isHostOnly(address.Name));
        return Interfaces.TryFind(outside, defaultInterface, out InterfaceAddress found)
            ? new(Interfaces.IsPrivate(found) ? OwnAddressKind.Private : OwnAddressKind.Public, found)
            : Interfaces.TryFind(addresses, defaultInterface, out found) && Interfaces.IsPrivate(found)
            ? new(OwnAddressKind.HostOnly, found)
            : default;
    }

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

    /// <summary>Why no node can be reached at a configured address.</summary>
    /// <param name="addresses">The addresses of this host.</param>
    /// <returns>Null if the address can belong to a node.</returns>
    public static string? Error(in NodeAddress address, IReadOnlyList<InterfaceAddress> addresses)
    {
        if (address.IsUnspecified)
        {
            return "it is a wildcard address, which other nodes cannot connect to";
        }

        Span<byte> ip = stackalloc byte[16];
        address.Canonical().WriteIp(ip);
        if (address.IsIPv4 ? ip[0] is >= 224 and < 240 : ip[0] == 0xFF)
        {
            return "it is a multicast address";
        }

        foreach (InterfaceAddress own in addresses)
        {
            if (IsBroadcast(own, address))
            {
                return $"it is the broadcast address of interface {own.Name}";
            }
        }

        return address.HasSameIp(NodeAddress.FromIPv4(uint.MaxValue, 0))
            ? "it is a broadcast address"
            : null;
    }

    /// <summary>Whether the address is the last one of an IPv4 network of four or more.</summary>
    public static bool MayBeBroadcast(in NodeAddress address) => address.IsIPv4 && Number(address) % 4 == 3;

    private static bool IsBroadcast(in InterfaceAddress own, in NodeAddress address)
    {
        // Networks of one or two hosts have no broadcast address.
        const int PrefixLengthMax = 30;
        return own.Address.IsIPv4 && address.IsIPv4 && own.PrefixLength is > 0 and <= PrefixLengthMax
            && Number(address) == (Number(own.Address) | (uint.MaxValue >> own.PrefixLength));
    }

    private static uint Number(in NodeAddress address)
    {
        Span<byte> ip = stackalloc byte[16];
        address.Canonical().WriteIp(ip);
        return BinaryPrimitives.ReadUInt32BigEndian(ip);
    }
}

using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Hosts;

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

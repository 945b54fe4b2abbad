using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Text;
using Serf.Hosts;
using Serf.Primitives;

namespace Serf.Net.Addresses;

/// <summary>One network interface and the bridge that it is a port of.</summary>
/// <param name="Index">The number that the kernel assigns to the interface.</param>
/// <param name="Kind">Such as <c>bridge</c> or <c>veth</c>; empty for hardware.</param>
/// <param name="Bridge">Index of the bridge, or 0.</param>
internal readonly record struct Link(int Index, string Name, string Kind, int Bridge)
{
    /// <summary>As in <c>netdevice(7)</c>.</summary>
    public uint Flags { get; init; }
}

/// <summary>
/// Lists the network interfaces of this host and their addresses through rtnetlink. The directories under
/// /sys are no substitute: they show the network namespace in which /sys was mounted.
/// </summary>
internal static class LinkTable
{
    private const int LinkHeaderSize = 16;
    private const int AddressHeaderSize = 8;
    private const ushort TypeGetLink = 18;
    private const ushort TypeGetAddress = 22;
    private const int AttributeName = 3;
    private const int AttributeBridge = 10;
    private const int AttributeInfo = 18;
    private const int AttributeInfoKind = 1;
    private const int AttributeAddress = 1;
    private const int AttributeLocal = 2;
    private const int AttributeLabel = 3;
    private const uint FlagUp = 1;
    private const uint FlagLoopback = 8;
    private const uint FlagRunning = 0x40;

    // An IPv6 address has these if it is temporary, a duplicate or deprecated.
    private const int TemporaryFlags = 0x01 | 0x08 | 0x20;

    // The kernel still checks whether another host has the address.
    private const int TentativeFlag = 0x40;

    /// <summary>All interfaces, or none if the kernel refuses to list them.</summary>
    public static List<Link> List()
    {
        _ = Netlink.Dump(TypeGetLink, out List<byte[]> answers);
        return answers.ConvertAll(ReadLink);
    }

    /// <summary>
    /// All addresses in system order, after an entry without an address for each interface. Leaves out those
    /// for which the kernel still checks whether another host has them.
    /// </summary>
    /// <exception cref="SerfException"><c>failed to get interface addresses: REASON</c></exception>
    public static List<InterfaceAddress> Addresses()
    {
        List<Link> links = List();
        List<InterfaceAddress> found = links.ConvertAll(
            static link => AddressOn(link, link.Name, default, 0));
        int error = Netlink.Dump(TypeGetAddress, out List<byte[]> answers);
        foreach (byte[] answer in answers)
        {
            Link link = links.Find(link => link.Index == MemoryMarshal.Read<int>(answer.AsSpan(4)));
            if (ReadAddress(answer, link) is { } address)
            {
                found.Add(address);
            }
        }

        return error == 0 ? found : throw new SerfException(
            "failed to get interface addresses: route ip+net: " + Marshal.GetPInvokeErrorMessage(error));
    }

    /// <summary>
    /// Whether the interface connects only to containers and virtual machines of this host. That is true for
    /// a bridge whose ports are all virtual, and for an interface whose name is used only for bridges of this
    /// kind.
    /// </summary>
    public static bool IsHostOnly(List<Link> links, string name)
    {
        Link bridge = links.Find(link => link.Name == name && link.Kind == "bridge");
        return bridge.Index == 0
            ? Interfaces.IsOfContainers(name)
            : links.TrueForAll(
                port => port.Bridge != bridge.Index || port.Kind is "veth" or "tun" or "dummy");
    }

    // struct ifinfomsg: family and type, index, flags, changes.
    internal static Link ReadLink(byte[] message)
    {
        ReadOnlySpan<byte> attributes = message.AsSpan(LinkHeaderSize);
        ReadOnlySpan<byte> bridge = NetlinkMessages.Find(attributes, AttributeBridge);
        return new Link(
            MemoryMarshal.Read<int>(message.AsSpan(4)),
            Text(NetlinkMessages.Find(attributes, AttributeName)),
            Text(NetlinkMessages.Find(NetlinkMessages.Find(attributes, AttributeInfo), AttributeInfoKind)),
            bridge.Length == sizeof(int) ? MemoryMarshal.Read<int>(bridge) : 0)
        {
            Flags = MemoryMarshal.Read<uint>(message.AsSpan(8)),
        };
    }

    // struct ifaddrmsg: family, length of the prefix, flags, scope, and the index of the interface.
    internal static InterfaceAddress? ReadAddress(byte[] message, in Link link)
    {
        ReadOnlySpan<byte> attributes = message.AsSpan(AddressHeaderSize);
        ReadOnlySpan<byte> ip = NetlinkMessages.Find(attributes, AttributeLocal);
        ip = ip.IsEmpty ? NetlinkMessages.Find(attributes, AttributeAddress) : ip;
        string label = Text(NetlinkMessages.Find(attributes, AttributeLabel));
        bool isTentative = ip.Length == 16 && (message[2] & TentativeFlag) != 0;
        return isTentative || !NodeAddress.TryFromBytes(ip, 0, out NodeAddress address) ? null
            : AddressOn(link, label.Length > 0 ? label : link.Name, address, message[1]) with
            {
                // With IPv4 the same flags mean something else.
                IsTemporary = ip.Length == 16 && (message[2] & TemporaryFlags) != 0,
            };
    }

    private static InterfaceAddress AddressOn(
        in Link link, string name, in NodeAddress address, int prefixLength) =>
        new(name, address, prefixLength, (link.Flags & FlagUp) != 0)
        {
            IsIdle = (link.Flags & FlagRunning) == 0, IsLoopback = (link.Flags & FlagLoopback) != 0,
        };

    private static string Text(ReadOnlySpan<byte> value) => Encoding.UTF8.GetString(value.TrimEnd((byte)0));
}

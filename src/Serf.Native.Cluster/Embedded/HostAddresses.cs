using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Serf.Hosts;
using Serf.Native.Front;
using Serf.Primitives;

namespace Serf.Native.Embedded;

/// <summary>Asks the system for names and interfaces. Calls may block.</summary>
internal static class HostAddresses
{
    public const ushort DefaultPort = 7946;

    /// <summary>Reads <c>host[:port]</c>, without looking it up. An empty host is 0.0.0.0.</summary>
    /// <exception cref="ArgumentException">The text is no address.</exception>
    public static (string Host, ushort Port) Parse(string? text, ushort defaultPort, string option)
    {
        CallArguments.RefuseToken(text, option);
        string? error = JoinAddress.Split(text ?? "", defaultPort, out string host, out ushort port);
        host = host.Length == 0 ? "0.0.0.0" : host;
        return error is null && (JoinAddress.IsName(host) || JoinAddress.TryReadAddress(host, port, out _))
            ? (host, port)
            : throw new ArgumentException($"{option} must be host or host:port, and is '{text}'.");
    }

    /// <summary>Looks up a configured address of this node. IPv4 is preferred.</summary>
    public static NodeAddress Find((string Host, ushort Port) address) =>
        LookUp(address.Host, address.Port, out List<NodeAddress> all, out _) is { } error
            ? throw new ClusterException(ClusterError.AddressUnavailable, error)
            : all[Math.Max(all.FindIndex(static one => one.IsIPv4), 0)];

    /// <inheritdoc cref="HostLookUp"/>
    public static string? LookUp(string host, ushort port, out List<NodeAddress> addresses, out bool isUnknown)
    {
        (addresses, isUnknown) = ([], false);
        if (JoinAddress.TryReadAddress(host, port, out NodeAddress literal))
        {
            addresses.Add(literal);
            return null;
        }

        try
        {
            IPAddress[] found = JoinAddress.IsName(host) ? Dns.GetHostAddresses(host) : [];
            addresses.AddRange(found.Select(ip => NodeAddress.FromIp(ip, port).Canonical()).Distinct());
            isUnknown = addresses.Count == 0;
            return isUnknown ? $"lookup {host}: no such host" : null;
        }
        catch (Exception exception) when (exception is SocketException or ArgumentException)
        {
            isUnknown =
                exception is SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.NoData };
            return $"lookup {host}: {exception.Message}";
        }
    }

    /// <summary>The address of a node that is bound to every interface, as the agent chooses it.</summary>
    public static NodeAddress ChooseOwn(ushort port)
    {
        List<InterfaceAddress> addresses = [];
        string defaultInterface = "";
        foreach (NetworkInterface link in NetworkInterface.GetAllNetworkInterfaces())
        {
            IPInterfaceProperties properties = link.GetIPProperties();
            bool isUp = link.OperationalStatus is OperationalStatus.Up or OperationalStatus.Unknown;
            if (isUp && defaultInterface.Length == 0 && properties.GatewayAddresses.Any(
                static gateway => !NodeAddress.FromIp(gateway.Address, 0).IsUnspecified))
            {
                defaultInterface = link.Name;
            }

            addresses.AddRange(properties.UnicastAddresses.Select(
                own => new InterfaceAddress(link.Name, NodeAddress.FromIp(own.Address, 0), own.PrefixLength, isUp)));
        }

        // Docker names the bridges of its further networks br-ID.
        OwnAddress best = OwnAddress.Choose(
            addresses,
            defaultInterface,
            static name => Interfaces.IsOfContainers(name) || name.StartsWith("br-", StringComparison.Ordinal));
        return best.Kind != OwnAddressKind.None
            ? best.Interface.Address.WithPort(port).Mapped()
            : throw new ClusterException(
                ClusterError.AddressUnavailable, "This host has no address for other members. Set Bind or Advertise.");
    }
}

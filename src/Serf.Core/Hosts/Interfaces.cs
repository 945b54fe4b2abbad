using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>
/// Chooses among the addresses of this host; see docs/operations.md#default-address.
/// </summary>
internal static class Interfaces
{
    // Other hosts cannot reach these addresses, or the address alone does not name the host.
    private static readonly Network[] _unreachable = Parse(
        "0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/4", "255.255.255.255/32", "::1/128",
        "::/128", "fe80::/10", "ff00::/8");

    // The special-purpose blocks of RFC 6890 that routers forward, and the parts of them that they do not.
    private static readonly Network[] _forwardable = Parse(
        "10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.88.99.0/24", "192.168.0.0/16", "198.18.0.0/15",
        "64:ff9b::/96", "100::/64", "2001::/16", "2002::/16", "fc00::/7");
    private static readonly Network[] _unforwardable = Parse("2001:db8::/32", "2001:10::/28");

    // Nobody reaches these from the public network. The other forwardable blocks also contain public servers.
    private static readonly Network[] _private = Parse(
        "10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.168.0.0/16", "198.18.0.0/15", "100::/64",
        "fc00::/7");

    // Bridges of Docker, libvirt, LXC, LXD, Podman and the network plug-ins of Kubernetes.
    private static readonly string[] _containerPrefixes =
        ["docker", "virbr", "lxcbr", "lxdbr", "podman", "cni"];

    /// <summary>Whether an interface has the name of a bridge for containers or virtual machines.</summary>
    public static bool IsOfContainers(string name) =>
        Array.Exists(_containerPrefixes, prefix => name.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Whether an address of this kind can be reached from other hosts.</summary>
    public static bool IsReachable(in NodeAddress address) =>
        !address.IsNone && !IsWithin(_unreachable, address, address.IsIPv4 ? 32 : 128);

    /// <summary>Whether an address of this kind can be reached from the public network.</summary>
    public static bool IsPublic(in NodeAddress address) =>
        IsReachable(address) && !IsWithin(_private, address, address.IsIPv4 ? 32 : 128);

    /// <summary>Whether routers forward the network of the address, though not to the public one.</summary>
    public static bool IsPrivate(in InterfaceAddress own) =>
        !IsWithin(_unforwardable, own.Address, own.PrefixLength)
        && IsWithin(_forwardable, own.Address, own.PrefixLength);

    /// <param name="lines">/proc/net/route: name, destination, gateway, flags, 3 numbers, mask.</param>
    public static string DefaultRouteInterface(string[] lines) => Array.Find(
        Array.ConvertAll(lines, line => line.Split('\t', StringSplitOptions.TrimEntries)),
        fields => fields.Length > 7 && fields[1] == "00000000" && fields[7] == "00000000")?[0] ?? "";

    /// <param name="lines">/proc/net/ipv6_route: destination and its prefix length, source and its prefix
    /// length, gateway, four numbers, name.</param>
    public static string DefaultRouteInterfaceOfIPv6(string[] lines) => Array.Find(
        Array.ConvertAll(lines, line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)),
        fields => fields.Length > 9 && fields[1] == "00" && fields[0].Trim('0').Length == 0
            && fields[9] != "lo")?[9] ?? ""; // The loopback interface stands for "no route".

    /// <summary>Finds the best address that other hosts may reach: a private one, if there is any.</summary>
    /// <param name="addresses">All addresses of this host.</param>
    /// <param name="defaultInterface">The interface of the default route, or empty.</param>
    public static bool TryFind(
        List<InterfaceAddress> addresses, string defaultInterface, out InterfaceAddress best)
    {
        best = default;
        int bestRank = int.MaxValue;
        foreach (InterfaceAddress candidate in addresses)
        {
            int rank = Rank(candidate, defaultInterface);
            if (rank < bestRank && candidate.IsUp && IsReachable(candidate.Address))
            {
                (best, bestRank) = (candidate, rank);
            }
        }

        return !best.Address.IsNone;
    }

    // The lowest rank is the best. The first difference in this order decides.
    private static int Rank(in InterfaceAddress candidate, string defaultInterface) =>
        (IsPrivate(candidate) ? 0 : 1 << 12)
        | (candidate.Name == defaultInterface ? 0 : 1 << 11)
        | (candidate.IsIdle ? 1 << 10 : 0)
        | (candidate.Address.IsIPv4 ? 0 : 1 << 9)
        | (candidate.IsTemporary ? 1 << 8 : 0)
        | candidate.PrefixLength;

    // The whole network of the address must be inside.
    private static bool IsWithin(Network[] networks, in NodeAddress address, int prefixLength)
    {
        foreach (Network network in networks)
        {
            int bitCount = network.PrefixLength + (network.Address.IsIPv4 ? 96 : 0);
            if (prefixLength >= network.PrefixLength && address.HasSamePrefix(network.Address, bitCount))
            {
                return true;
            }
        }

        return false;
    }

    private static Network[] Parse(params string[] networks) => Array.ConvertAll(networks, static network =>
    {
        int slash = network.IndexOf('/', StringComparison.Ordinal);
        Invariant.Holds(NodeAddress.TryParseIp(network.AsSpan(0, slash), 0, out NodeAddress address));
        return new Network(address, int.Parse(network.AsSpan(slash + 1), CultureInfo.InvariantCulture));
    });

    private readonly record struct Network(NodeAddress Address, int PrefixLength);
}

using System;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Network;

/// <summary>Eight hosts: six on a bridge, one behind a router, and a container behind NAT with published ports.</summary>
public sealed class NetworkTopology : IDisposable
{
    public const int Count = 8;

    /// <summary>The hosts with lower numbers are on the bridge.</summary>
    public const int Routed = 6;
    public const int Translated = 7;

    /// <summary>The interface of the router that leads to the host behind it.</summary>
    public const string Inner = "inner";

    private const string Link = NetworkHost.Link;

    private readonly Bridge _bridge = new(Count);
    private readonly NetworkHost _routed = new();
    private readonly NetworkHost _container = new();
    private int _containerNumber = 2;

    public NetworkTopology()
    {
        Attach(Router, _routed, "10.77.1.1", $"{Address(Routed)}/24");
        Attach(Nat, _container, "10.77.2.1", $"{ContainerAddress}/32");
        Nat.Run("nft", $$"""
            table ip nat { chain published { type nat hook prerouting priority -100; }
                chain leaving { type nat hook postrouting priority 100; oifname {{Link}} masquerade; }; }
            """);
        Publish();
        for (int node = 0; node < Count; node++)
        {
            // Otherwise the events use up the limit, and a rejected probe is as silent as a dropped one.
            _bridge.Hosts[node].Run("sh", "-c", "echo 0 >/proc/sys/net/ipv4/icmp_ratemask");
            if (node != Routed)
            {
                AddRoutes(node);
            }
        }
    }

    public NetworkHost Router => _bridge.Hosts[Routed];

    private NetworkHost Nat => _bridge.Hosts[Translated];

    private string ContainerAddress => $"10.77.2.{_containerNumber}";

    public static string Name(int node) => $"n{node + 1}";

    /// <summary>The address at which the others reach a host.</summary>
    public static string Address(int node) => node == Routed ? "10.77.1.7" : Bridge.Address(node);

    public NetworkHost Host(int node) => node switch
    {
        Routed => _routed,
        Translated => _container,
        _ => _bridge.Hosts[node],
    };

    /// <summary>Adds the routes that a host on the bridge loses with its link or its address.</summary>
    public void AddRoutes(int node) => _bridge.Hosts[node].Ip(
        $"route replace 10.77.0.0/24 dev {Link}", $"route replace 10.77.1.0/24 via {Bridge.Address(Routed)}");

    /// <summary>
    /// Packets for the host then wait for ten seconds instead of the usual three, so that they pile up even if a busy
    /// machine sends few events.
    /// </summary>
    public void ExpireArpEntries(int node)
    {
        foreach (NetworkHost host in _bridge.Hosts)
        {
            host.Ip($"ntable change name arp_cache dev {Link} mcast_probes 10", $"neighbour flush to {Bridge.Address(node)}");
        }
    }

    /// <summary>Gives the container another address. The NAT keeps its entries, which lead to the old one.</summary>
    public void MoveContainer()
    {
        string old = ContainerAddress;
        _containerNumber = 2 + ((_containerNumber - 1) % 250);
        _container.Ip($"addr add {ContainerAddress}/32 dev {Link}");
        Publish();
        _container.Ip($"addr del {old}/32 dev {Link}");
    }

    public void FlushNat() => Nat.Run("conntrack", "-F");

    /// <summary>Forgets the path MTUs that the hosts have learned.</summary>
    public void FlushRouteCaches()
    {
        foreach (NetworkHost host in _bridge.Hosts)
        {
            host.Ip("route flush cache");
        }
    }

    public void Dispose()
    {
        _container.Dispose();
        _routed.Dispose();
        _bridge.Dispose();
    }

    private static void Attach(NetworkHost gateway, NetworkHost host, string gatewayAddress, string address)
    {
        gateway.Ip(
            $"link add {Inner} type veth peer name {Link} netns {host.Id}",
            $"addr add {gatewayAddress}/24 dev {Inner}",
            $"link set {Inner} up");
        gateway.Run("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward");
        host.Ip(
            $"addr add {address} dev {Link}",
            $"link set {Link} up",
            $"route add default via {gatewayAddress} dev {Link} onlink");
    }

    private void Publish() => Nat.Run("nft", $$"""
        flush chain ip nat published
        add rule ip nat published iifname {{Link}} meta l4proto { tcp, udp } dnat to {{ContainerAddress}}
        """);
}

using System;
using System.Collections.Generic;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Network;

/// <summary>What a fault leaves of the connection between its host and the others.</summary>
public enum Reach
{
    /// <summary>UDP or TCP still works.</summary>
    Reachable,

    /// <summary>Neither works, but nothing says that the agent has ended.</summary>
    Cut,

    /// <summary>The host itself refuses both, as it does when the agent has been killed.</summary>
    Refusing,
}

/// <summary>A kind of fault. Its actions get the network and the number of the host.</summary>
public sealed record NetworkFault(
    string Name, Reach Reach, Action<NetworkTopology, int> Begin, Action<NetworkTopology, int> End)
{
    private const string Link = NetworkHost.Link;

    /// <summary>In the order of the short form, which keeps the two cuts of the routed host far apart.</summary>
    public static IReadOnlyList<NetworkFault> All { get; } =
    [
        Router("router-reset", "meta l4proto tcp reject with tcp reset; reject"),
        .. Links(),
        .. Firewalls(),
        .. Gateways(),
        Router("router-reject", "reject"),
    ];

    /// <summary>The only host that can have this fault; null for any host on the bridge.</summary>
    public int? Host { get; init; }

    /// <summary>How long the fault lasts in the short form.</summary>
    public double Seconds { get; init; } = 3;

    /// <summary>A healthy node sends enough events to fill its send buffer with packets for the faulty host.</summary>
    public bool HasBurst { get; init; }

    private static IEnumerable<NetworkFault> Links()
    {
        yield return Ip("link", Reach.Cut, _ => $"link set {Link} down", _ => $"link set {Link} up");
        yield return Ip(
            "address", Reach.Cut, _ => $"addr flush dev {Link}", node => $"addr add {Bridge.Address(node)}/24 dev {Link}");
        yield return new(
            "route", Reach.Cut, (net, node) => net.Host(node).Ip($"route flush dev {Link}"), (net, node) => net.AddRoutes(node));
        yield return new("unplugged", Reach.Cut, Unplug, (_, node) => Bridge.Plug(node)) { Seconds = 7, HasBurst = true };

        // Larger packets for this host are lost, and their senders get no error.
        yield return Ip("mtu", Reach.Reachable, _ => $"link set {Link} mtu 296", _ => $"link set {Link} mtu 1500");

        static void Unplug(NetworkTopology net, int node)
        {
            Bridge.Unplug(node);
            net.ExpireArpEntries(node);
        }
    }

    private static IEnumerable<NetworkFault> Firewalls()
    {
        foreach ((string way, string hook, string match) in new[] { ("in", "input", "iifname"), ("out", "output", "oifname") })
        {
            string udp = $"{match} {Link} meta l4proto udp";
            string tcp = $"{match} {Link} meta l4proto tcp";
            Reach rejected = way == "in" ? Reach.Refusing : Reach.Cut;
            foreach (string verdict in new[] { "reject", "drop" })
            {
                // A rejected UDP port leads to a false alarm only now and then.
                yield return Rules($"{verdict}-{way}-udp", Reach.Reachable, hook, $"{udp} {verdict}")
                    with { Seconds = (verdict, way) is ("reject", "in") ? 15 : 3 };
                yield return Rules($"{verdict}-{way}-tcp", Reach.Reachable, hook, $"{tcp} {verdict}");
                yield return Rules(
                    $"{verdict}-{way}", verdict == "drop" ? Reach.Cut : rejected, hook, $"{udp} {verdict}; {tcp} {verdict}");
            }

            yield return Rules($"reset-{way}-tcp", Reach.Reachable, hook, $"{tcp} reject with tcp reset");
            yield return Rules($"reset-{way}", rejected, hook, $"{udp} reject; {tcp} reject with tcp reset")
                with { Seconds = way == "in" ? 6 : 3 };
        }
    }

    private static IEnumerable<NetworkFault> Gateways()
    {
        yield return new("router-mtu", Reach.Reachable, (net, _) => Narrow(net), (net, _) => Widen(net))
        {
            Host = NetworkTopology.Routed,
        };
        yield return new("nat", Reach.Reachable, (net, _) => net.MoveContainer(), (net, _) => net.FlushNat())
        {
            Host = NetworkTopology.Translated,
            Seconds = 8,
        };

        // The router answers larger packets with "fragmentation needed".
        static void Narrow(NetworkTopology net) => net.Router.Ip($"route add 10.77.1.7 dev {NetworkTopology.Inner} mtu lock 576");

        static void Widen(NetworkTopology net)
        {
            net.Router.Ip("route del 10.77.1.7");
            net.FlushRouteCaches();
        }
    }

    private static NetworkFault Router(string name, string rules) =>
        new(name, Reach.Cut, (net, _) => Filter(net.Router, "forward", rules), (net, _) => Open(net.Router))
        {
            Host = NetworkTopology.Routed,
        };

    private static NetworkFault Ip(string name, Reach reach, Func<int, string> begin, Func<int, string> end) =>
        new(name, reach, (net, node) => net.Host(node).Ip(begin(node)), (net, node) =>
        {
            net.Host(node).Ip(end(node));
            net.AddRoutes(node);
        });

    private static NetworkFault Rules(string name, Reach reach, string hook, string rules) =>
        new(name, reach, (net, node) => Filter(net.Host(node), hook, rules), (net, node) => Open(net.Host(node)));

    private static void Filter(NetworkHost host, string hook, string rules) =>
        host.Run("nft", $"table ip fault {{ chain rules {{ type filter hook {hook} priority 0; {rules}; }}; }}");

    private static void Open(NetworkHost host) => host.Run("nft", "delete table ip fault");
}

/// <summary>A fault that has happened.</summary>
/// <param name="Start">Just before the fault began.</param>
/// <param name="End">Just after it ended.</param>
/// <param name="Recovered">When the clusters were whole again, or the test stopped waiting for that.</param>
public sealed record Outage(NetworkFault Fault, int Host, double Start, double End, double Recovered)
{
    public override string ToString() =>
        FormattableString.Invariant($"`{Fault.Name}` on {NetworkTopology.Name(Host)} from {Start:0.0} s to {End:0.0} s");
}

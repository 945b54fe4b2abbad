using System;
using System.Collections.Generic;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Hosts;
using Serf.Net.Addresses;
using Serf.Primitives;

namespace Serf.Setup.Node;

/// <summary>The address at which the other nodes will reach a node that is being set up.</summary>
internal static class SetupAddress
{
    public const ushort DefaultPort = 7946;

    public static AgentNetwork NetworkOf(AgentOptions options) =>
        AgentNetwork.Resolve(options, new AddressWait(TimeSpan.Zero, static _ => { }));

    public static NodeAddress Of(AgentOptions options)
    {
        AgentNetwork network = NetworkOf(options);
        return network.Advertised(network.Bind).Canonical();
    }

    /// <summary>
    /// A host with several interfaces uses the one on the route to the cluster. Its name outlasts a DHCP lease.
    /// </summary>
    /// <param name="route">The address of this host on that route.</param>
    /// <returns>Empty if the settings or the agent's own choice stand.</returns>
    public static string InterfaceFor(AgentOptions options, NodeAddress route)
    {
        AgentNetwork network = NetworkOf(options);
        if (!network.Advertise.IsNone || !network.Bind.IsUnspecified || !network.Bind.IsIPv4)
        {
            return "";
        }

        List<InterfaceAddress> addresses = LinkTable.Addresses();
        return addresses.Find(own => own.Address.HasSameIp(route)).Name is { } name
            && name != LocalAddresses.Choose().Interface.Name
            && AgentNetwork.TryFindOn(name, addresses, out NodeAddress found) && found.IsIPv4 == route.IsIPv4
                ? name
                : "";
    }

    /// <returns>Null, or why other hosts will not reach the node.</returns>
    public static string? WarningOf(AgentOptions options)
    {
        NodeAddress own = Of(options);
        NodeAddress bind = NetworkOf(options).Bind;
        return AgentNetwork.IsLoopback(own)
            ? $"{own.IpText()} is a loopback address, which other hosts cannot reach. To correct that, repeat this "
                + "command with another -advertise, -bind or -iface"
            : !bind.IsUnspecified && !bind.HasSameIp(own) && LocalAddresses.IsHere(own)
            ? $"the node advertises {own.IpText()}, but listens only on {bind.IpText()}. To listen on all addresses, "
                + "repeat this command with -bind= -iface="
            : null;
    }
}

using System;
using System.Collections.Generic;
using System.Net;
using Serf.Agent.Configuration;
using Serf.Hosts;
using Serf.Net.Addresses;
using Serf.Net.Connections;
using Serf.Primitives;

namespace Serf.Agent.Addressing;

/// <summary>The address that the agent binds, and the one that other nodes use.</summary>
/// <param name="Bind">Port 0 asks the system for one.</param>
/// <param name="Advertise">As configured; none to advertise the bound address.</param>
/// <param name="Notice">An output line about the interface chosen, or null.</param>
internal sealed record AgentNetwork(NodeAddress Bind, NodeAddress Advertise, string? Notice)
{
    private static readonly StartStep _final =
        new("failed to get final advertise address: ", Settings.Advertise);

    // The advertise address has a port but no host. The original refuses it only after it has opened its
    // ports.
    private bool _lacksHost;

    /// <summary>
    /// The interface that the bind address was taken from; empty if the address is configured.
    /// </summary>
    public string Interface { get; private init; } = "";

    /// <summary>Whether other hosts cannot reach the advertised address.</summary>
    public bool IsLocalOnly => IsLoopback(Advertise) && !IsLoopback(Bind);

    public string LocalOnlyWarning =>
        $"The advertised address {Advertise.IpText()} is reachable only from this host";

    /// <summary>
    /// Whether the host determines the advertised address, which then follows the host's address.
    /// </summary>
    public bool FollowsHost => Advertise.IsNone && (Bind.IsUnspecified || Interface.Length > 0);

    /// <param name="wait">Waits for an address that the host does not have yet.</param>
    /// <exception cref="SerfException">An address is wrong, or the host does not have it.</exception>
    public static AgentNetwork Resolve(AgentOptions options, AddressWait wait)
    {
        NodeAddress bind = Parse(options, Settings.Bind);
        if (!bind.IsUnspecified)
        {
            ThrowIfUnreachable(bind, Settings.Bind);
        }

        string name = options.Get(Settings.Interface);
        string? notice = null;
        bool isImplied = name.Length > 0 && bind.IsIPv4 && bind.IsUnspecified;
        if (name.Length > 0)
        {
            bind = OnInterface(name, bind, wait, out notice);
        }
        else if (!bind.IsUnspecified)
        {
            wait.ForBind(bind);
        }

        string text = options.Get(Settings.Advertise);
        NodeAddress advertise = text.Length == 0 ? default : Parse(options, Settings.Advertise);
        bool lacksHost = text.StartsWith(':');
        if (!advertise.IsNone && !lacksHost)
        {
            ThrowIfUnreachable(advertise, Settings.Advertise);
        }

        if (advertise.IsNone && bind.IsUnspecified)
        {
            wait.ForAny();
        }

        return new AgentNetwork(bind, advertise, notice)
        {
            _lacksHost = lacksHost, Interface = isImplied ? name : "",
        };
    }

    /// <param name="bound">The bind address with the port that is actually bound.</param>
    /// <returns>The address for peers, in the form in which the original sends it.</returns>
    /// <exception cref="SerfException">
    /// The node is bound to every interface, and none has a reachable address; or only a port is configured.
    /// </exception>
    public NodeAddress Advertised(in NodeAddress bound)
    {
        if (_lacksHost)
        {
            throw Settings.Advertise.Reject(_final.Words + "failed to parse advertise address \"<nil>\"");
        }

        if (!Advertise.IsNone)
        {
            // A port that the system chose replaces any other, as in the original.
            return Bind.Port == 0 || Advertise.Port == 0 ? Advertise.WithPort(bound.Port) : Advertise;
        }

        ushort port = bound.Port;
        return bound.IsUnspecified
            ? _final.Run(() => AddressOf(LocalAddresses.Choose(), port))
            : bound;
    }

    /// <summary>Whether the operator has chosen the node's address, or its interface.</summary>
    public static bool IsNamedIn(AgentConfig config) => config.Has(Settings.Advertise) || config.Has(Settings.Interface)
        || BindAddress.Parse(config.Get(Settings.Bind), out NodeAddress bind) is not null || !bind.IsUnspecified;

    /// <summary>Whether anybody can reach the address and read the gossip.</summary>
    public static bool IsExposed(in NodeAddress advertised, bool hasKey) =>
        !hasKey && Interfaces.IsPublic(advertised);

    /// <summary>The advertised address of a node that is bound to every interface.</summary>
    internal static NodeAddress AddressOf(in OwnAddress own, ushort port) => own.Kind != OwnAddressKind.None
        ? own.Interface.Address.WithPort(port).Mapped()
        : throw new SerfException("no private IP address found, and explicit IP not provided");

    /// <summary>Chooses an address of an interface. Permanent addresses are preferred.</summary>
    internal static bool TryFindOn(
        string name, List<InterfaceAddress> addresses, out NodeAddress found)
    {
        List<InterfaceAddress> fit = addresses.FindAll(candidate =>
            candidate.Name == name && !candidate.Address.IsNone && !IsLinkLocal(candidate.Address));
        int lasting = fit.FindIndex(static candidate => !candidate.IsTemporary);
        InterfaceAddress best = fit.Count == 0 ? default : fit[Math.Max(0, lasting)];
        found = best.Address.IsNone ? default : best.Address.Canonical();
        return !found.IsNone;
    }

    private static NodeAddress Parse(AgentOptions options, TextSetting setting) =>
        BindAddress.Parse(options.Get(setting), out NodeAddress address) is { } reason
            ? throw Reject(setting, reason)
            : address;

    private static void ThrowIfUnreachable(in NodeAddress address, TextSetting setting)
    {
        // Asking the kernel for the addresses delays the start.
        List<InterfaceAddress> own = OwnAddress.MayBeBroadcast(address) ? LinkTable.Addresses() : [];
        if (OwnAddress.Error(address, own) is { } reason)
        {
            throw Reject(setting, $"{address.IpText()}: {reason}");
        }
    }

    private static SerfException Reject(TextSetting setting, string reason) =>
        setting.Reject($"Invalid {setting.Key} address: {reason}");

    private static NodeAddress OnInterface(
        string name, NodeAddress bind, AddressWait wait, out string? notice)
    {
        notice = null;
        bool isFree = bind.IsIPv4 && bind.IsUnspecified;
        bool IsThere(List<InterfaceAddress> addresses) => isFree
            ? TryFindOn(name, addresses, out _)
            : addresses.Exists(own => own.Name == name && own.Address.HasSameIp(bind));
        wait.ForInterface(name, IsThere);
        List<InterfaceAddress> known = LinkTable.Addresses();
        if (!IsThere(known))
        {
            throw Settings.Interface.Reject(!known.Exists(own => own.Name == name && !own.Address.IsNone)
                ? $"Interface '{name}' has no addresses"
                : isFree ? $"Failed to find usable address for interface '{name}'"
                : $"Interface '{name}' has no '{bind.IpText()}' address");
        }

        if (isFree && TryFindOn(name, known, out NodeAddress found))
        {
            notice = $"Using interface '{name}' address '{found.IpText()}'";
            return found.WithPort(bind.Port);
        }

        return bind;
    }

    /// <summary>Whether other hosts cannot reach the address.</summary>
    public static bool IsLoopback(in NodeAddress address) =>
        !address.IsNone && IPAddress.IsLoopback(SocketText.EndPoint(address).Address);

    private static bool IsLinkLocal(in NodeAddress address)
    {
        Span<byte> ip = stackalloc byte[16];
        address.Canonical().WriteIp(ip);
        return address.IsIPv4 ? ip[0] == 169 && ip[1] == 254 : ip[0] == 0xFE && (ip[1] & 0xC0) == 0x80;
    }
}

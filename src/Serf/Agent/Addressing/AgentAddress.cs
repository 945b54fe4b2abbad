using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Host;
using Serf.Hosts;
using Serf.Net.Addresses;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Addressing;

/// <summary>Keeps the advertised address up to date, unless it is configured. On the node's thread.</summary>
/// <param name="moved">Called when the agent advertises another address.</param>
internal sealed class AgentAddress(
    AgentNetwork network,
    NodeEffects effects,
    SerfNode node,
    ILog log,
    bool isEncrypted,
    Action<NodeAddress> moved)
    : AddressWatch.IHost
{
    /// <summary>Starts watching for changes.</summary>
    public void Watch(NodeLoop loop, in NodeAddress advertised)
    {
        if (network.FollowsHost)
        {
            bool isHostOnly = network.Bind.IsUnspecified
                && LocalAddresses.Choose().Kind == OwnAddressKind.HostOnly;
            loop.Add(new AddressWatch(this, advertised, network.Interface, isHostOnly));
        }
    }

    /// <summary>Warns of an address that is exposed, or that other hosts cannot reach.</summary>
    public void Warn(in NodeAddress advertised)
    {
        if (AgentNetwork.IsExposed(advertised, isEncrypted))
        {
            log.Write(LogLevel.Warn, "memberlist: Binding to public address without encryption!");
        }

        if (network.IsLocalOnly)
        {
            log.Write(LogLevel.Warn, "agent: " + network.LocalOnlyWarning);
        }
    }

    bool AddressWatch.IHost.IsHere(in NodeAddress address) => LocalAddresses.IsHere(address);

    List<InterfaceAddress> AddressWatch.IHost.List()
    {
        try
        {
            // An agent that would not start at an address does not move there either.
            return LinkTable.Addresses().FindAll(
                own => network.Interface.Length > 0 || !AgentNetwork.IsExposed(own.Address, isEncrypted));
        }
        catch (SerfException)
        {
            // The watch retries soon.
            return [];
        }
    }

    string AddressWatch.IHost.DefaultRouteInterface() => LocalAddresses.DefaultRouteInterface();

    void AddressWatch.IHost.AddressGone(in NodeAddress old) =>
        log.Write(
            LogLevel.Warn,
            $"agent: This host has lost the address {old.IpText()} and has no other address to advertise");

    bool AddressWatch.IHost.TryChangeAddress(in NodeAddress old, in NodeAddress next, Instant now)
    {
        GossipSockets? sockets = null;
        if (!network.Bind.IsUnspecified)
        {
            // A socket that is bound to the old address receives nothing on the new address.
            try
            {
                sockets = GossipSockets.Open(next.Canonical());
            }
            catch (SerfException exception)
            {
                log.Write(
                    LogLevel.Warn,
                    $"agent: The new address {next.IpText()} cannot be used yet: {exception.Message}");
                return false;
            }
        }

        if (!node.ChangeAddress(next, now))
        {
            sockets?.Dispose();
            return false;
        }

        if (sockets is not null)
        {
            effects.Rebind(sockets);
        }

        log.Write(
            LogLevel.Warn,
            $"agent: This host has lost the address {old.IpText()}. Now advertising {next.IpText()}");
        Warn(next);
        moved(next);
        return true;
    }
}

/// <summary>
/// Checks whether the host still has the advertised address, and replaces it with another one. On the node
/// thread.
/// </summary>
/// <remarks>
/// An address often disappears for a moment, for example while a lease is renewed. A new address of the same
/// interface replaces it soon. An address of another interface has to wait, and that interface must have the
/// default route: other interfaces reach only containers, or nothing.
/// </remarks>
/// <param name="advertised">The address that other members know.</param>
/// <param name="onlyInterface">The only interface to consider; empty for every interface.</param>
/// <param name="isHostOnly">
/// Whether other hosts cannot reach the address. It is then replaced even while the host has it.
/// </param>
internal sealed class AddressWatch(
    AddressWatch.IHost host, NodeAddress advertised, string onlyInterface, bool isHostOnly)
    : ILoopTimer
{
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _sameInterfaceDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _otherInterfaceDelay = TimeSpan.FromSeconds(10);

    private NodeAddress _advertised = advertised;
    private string _interface =
        host.List().Find(own => own.Address.HasSameIp(advertised)).Name ?? onlyInterface;

    private Instant _goneSince = Instant.Never;
    private bool _isReported;
    private bool _isHostOnly = isHostOnly;

    /// <summary>The addresses of the host, and the node that follows them.</summary>
    internal interface IHost
    {
        /// <summary>Whether the host has the address.</summary>
        bool IsHere(in NodeAddress address);

        /// <summary>The addresses of the host that the node may use.</summary>
        List<InterfaceAddress> List();

        /// <summary>Name of the interface of the default route; empty for none.</summary>
        string DefaultRouteInterface();

        /// <summary>Reports that the address is gone, and that there is no replacement yet.</summary>
        void AddressGone(in NodeAddress old);

        /// <returns>False if the node cannot use the address now. It is then offered again.</returns>
        bool TryChangeAddress(in NodeAddress old, in NodeAddress next, Instant now);
    }

    public Instant NextDeadline { get; private set; }

    public void Advance(Instant now)
    {
        if (NextDeadline > now)
        {
            return;
        }

        NextDeadline = now + _period;
        if (!_isHostOnly && host.IsHere(_advertised))
        {
            _goneSince = Instant.Never;
            _isReported = false;
            return;
        }

        if (_goneSince == Instant.Never)
        {
            _goneSince = now;
        }

        TimeSpan gone = now - _goneSince;
        bool isLost = !TryFollow(now, gone) && gone >= _otherInterfaceDelay;
        if (isLost && !_isReported && !_isHostOnly)
        {
            _isReported = true;
            host.AddressGone(_advertised);
        }
    }

    private bool TryFollow(Instant now, TimeSpan gone)
    {
        if (gone < _sameInterfaceDelay)
        {
            return false;
        }

        List<InterfaceAddress> addresses = host.List();
        bool isFound = TryFind(addresses, _interface, isSameFamily: true, out InterfaceAddress next);
        if (!isFound && gone >= _otherInterfaceDelay)
        {
            string name = onlyInterface.Length > 0 ? onlyInterface : host.DefaultRouteInterface();
            isFound = TryFind(addresses, name, isSameFamily: false, out next);
        }

        if (!isFound)
        {
            return false;
        }

        NodeAddress address = next.Address.WithPort(_advertised.Port);
        address = _advertised.IpSize == 16 ? address.Mapped() : address.Canonical();
        if (!host.TryChangeAddress(_advertised, address, now))
        {
            return false;
        }

        _advertised = address;
        _interface = next.Name;
        _isHostOnly = false;
        _goneSince = Instant.Never;
        _isReported = false;
        return true;
    }

    private bool TryFind(
        List<InterfaceAddress> addresses, string name, bool isSameFamily, out InterfaceAddress next)
    {
        List<InterfaceAddress> fit = addresses.FindAll(
            own => own.Name == name && !own.Address.HasSameIp(_advertised)
                && (!isSameFamily || own.Address.IsIPv4 == _advertised.IsIPv4));
        return Interfaces.TryFind(fit, name, out next);
    }
}

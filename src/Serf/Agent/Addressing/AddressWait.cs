using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Threading;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Linux.Runtime;
using Serf.Net.Addresses;
using Serf.Primitives;

namespace Serf.Agent.Addressing;

/// <summary>
/// Waits at startup for an address that the host does not have yet, for example while it boots. After the
/// timeout, startup fails as it would without the wait. Nothing is open yet, so signals simply end the
/// process.
/// </summary>
/// <param name="limit">Longest wait. Zero only reports what a start would wait for.</param>
/// <param name="report">Receives one line for each missing address.</param>
/// <param name="manager">The service manager, which is asked for more time; null for none.</param>
internal sealed class AddressWait(TimeSpan limit, Action<string> report, ServiceNotifier? manager = null)
{
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(200);

    // Longest wait for an address that other hosts can reach. After that, an address that only local
    // containers can reach is accepted: a host without a network will never have a better one.
    private static readonly TimeSpan _hostOnlyTimeout = TimeSpan.FromSeconds(10);

    private string _reported = "";

    /// <summary>The timeout at startup.</summary>
    public static TimeSpan LongestLimit { get; } = TimeSpan.FromSeconds(60);

    /// <summary>Whether an address or interface was missing on the first check.</summary>
    public bool WasMissing => _reported.Length > 0;

    /// <summary>Waits for an address at which other hosts can reach this one.</summary>
    public void ForAny()
    {
        const string Missing = "this host does not have a reachable address yet";
        Until(_hostOnlyTimeout, Missing, () => LocalAddresses.Choose().Kind > OwnAddressKind.HostOnly);
        Until(limit, Missing, () => LocalAddresses.Choose().Kind != OwnAddressKind.None);
    }

    /// <summary>
    /// Waits for the bind address. Does not wait if the host has another address that others can reach: the
    /// configured one is then wrong, not late.
    /// </summary>
    public void ForBind(NodeAddress address)
    {
        if (!LocalAddresses.IsBindable(address) && LocalAddresses.Choose().Kind <= OwnAddressKind.HostOnly)
        {
            string missing = $"this host does not have the address {address.IpText()} yet";
            Until(limit, missing, () => LocalAddresses.IsBindable(address));
        }
    }

    /// <summary>Waits for an interface, such as that of a tunnel.</summary>
    /// <returns>Whether it exists.</returns>
    public bool ForExistence(string name)
    {
        Until(limit, $"interface '{name}' does not exist yet", () => Libc.HasInterface(name));
        return Libc.HasInterface(name);
    }

    /// <summary>Waits for an address of an interface.</summary>
    /// <param name="isThere">Whether the addresses of the host include the right one.</param>
    public void ForInterface(string name, Predicate<List<InterfaceAddress>> isThere)
    {
        // The loopback interface never receives an address from the network, so waiting is pointless.
        if (!LinkTable.Addresses().Exists(address => address.Name == name && address.IsLoopback))
        {
            string missing = $"interface '{name}' does not have the required address yet";
            Until(limit, missing, () => isThere(LinkTable.Addresses()));
        }
    }

    private void Until(TimeSpan longest, string missing, Func<bool> isThere)
    {
        if (isThere())
        {
            return;
        }

        if (missing != _reported)
        {
            _reported = missing;
            report("Waiting for the network: " + missing);
        }

        long start = Stopwatch.GetTimestamp();
        longest = longest < limit ? longest : limit;
        TimeSpan nextCall = TimeSpan.Zero;
        while (Stopwatch.GetElapsedTime(start) < longest && !isThere())
        {
            if (Stopwatch.GetElapsedTime(start) >= nextCall)
            {
                manager?.ExtendTimeout();
                nextCall += ServiceNotifier.ExtensionPeriod;
            }

            Thread.Sleep(Delay);
        }
    }
}

using System.Collections.Generic;
using Serf.Hosts;
using Serf.Net.Dns;
using Serf.Primitives;

namespace Serf.Net.Addresses;

/// <summary>
/// Reads the configured bind, advertise and RPC addresses; see
/// docs/operations.md#addresses.
/// </summary>
internal static class BindAddress
{
    private const string DefaultPort = ":7946";

    /// <summary>Reads <c>host[:port]</c>. An empty host is 0.0.0.0. A name is looked up, which may take long.
    /// </summary>
    /// <returns>Null, or the text that the original prints after <c>Invalid bind address: </c>.</returns>
    public static string? Parse(string text, out NodeAddress address) => ParseWithPort(
        HostPort.Split(text, out _, out _) == HostPort.MissingPort ? text + DefaultPort : text,
        out address);

    /// <summary>Reads <c>host:port</c> in the same way.</summary>
    /// <returns>Null, or the text that the original prints after <c>listen tcp: </c>.</returns>
    public static string? ParseWithPort(string text, out NodeAddress address)
    {
        address = default;
        string? error = HostPort.Read(text, out string host, out ushort port);
        if (error is null && host.Length == 0)
        {
            address = NodeAddress.FromIPv4(0, port);
        }
        else if (error is null)
        {
            error = Resolver.LookUp(host, port, out List<NodeAddress> addresses);
            foreach (NodeAddress candidate in addresses)
            {
                address = address.IsNone || (candidate.IsIPv4 && !address.IsIPv4) ? candidate : address;
            }
        }

        return error;
    }
}

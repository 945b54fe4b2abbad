using System;
using System.Collections.Generic;
using System.Globalization;

namespace Serf.Blackbox.Harness;

/// <summary>Hosts in one subnet, connected by a bridge.</summary>
/// <remarks>The network of the test itself holds the bridge, so it must be a namespace of its own: build/isolated.sh.
/// </remarks>
public sealed class Bridge : IDisposable
{
    private readonly List<NetworkHost> _hosts = [];

    public Bridge(int count)
    {
        try
        {
            Ip("link add hub type bridge", "addr add 10.77.0.254/24 dev hub", "link set hub up");
            for (int node = 0; node < count; node++)
            {
                NetworkHost host = new();
                _hosts.Add(host);
                Ip($"link add hub{node} type veth peer name {NetworkHost.Link} address {Hardware(node)} netns {host.Id}");
                Plug(node);
                host.Ip($"addr add {Address(node)}/24 dev {NetworkHost.Link}", $"link set {NetworkHost.Link} up");
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public IReadOnlyList<NetworkHost> Hosts => _hosts;

    public static string Address(int node) => $"10.77.0.{node + 1}";

    public static string Hardware(int node) =>
        string.Create(CultureInfo.InvariantCulture, $"02:00:00:00:00:{node + 1:x2}");

    public static void Plug(int node) => Ip($"link set hub{node} master hub up");

    /// <summary>The link of the host stays up, but leads nowhere.</summary>
    public static void Unplug(int node) => Ip($"link set hub{node} nomaster");

    public void Dispose() => _hosts.ForEach(host => host.Dispose());

    private static void Ip(params string[] commands) =>
        NetworkHost.RunOutside("sh", "-ec", $"ip {string.Join("; ip ", commands)}");
}

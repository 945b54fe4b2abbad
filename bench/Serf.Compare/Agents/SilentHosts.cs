using System;
using System.Collections.Generic;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Serf.Compare.Agents;

/// <summary>
/// Drops all packets with the addresses of some nodes, in this program's own network namespace, so that nobody answers for
/// them. Their agents must be killed as well: the connections that they open come from 127.0.0.1, and pass the filter.
/// </summary>
internal sealed class SilentHosts : IDisposable
{
    // On loopback, the kernel answers within the call that sends.
    private static readonly TimeSpan _patience = TimeSpan.FromMilliseconds(50);

    private readonly int _first;

    /// <param name="first">The number of the first silent node; all after it are silent, too.</param>
    public SilentHosts(int first)
    {
        if (!Conditions.IsIsolated)
        {
            throw new InvalidOperationException("needs a network namespace: build/isolated.sh makes one");
        }

        _first = first;
        Traffic.Run("qdisc add dev lo clsact");
        string last = first.ToString(CultureInfo.InvariantCulture);
        string[] program =
        [
            // Compares the last bytes of the source and the target address. Node 0 has address 1.
            "48 0 0 4293918735", $"37 2 0 {last}", "48 0 0 4293918739", $"37 0 1 {last}", "6 0 0 2", "6 0 0 4294967295",
        ];
        string code = $"{program.Length},{string.Join(',', program)}";
        Traffic.Run("filter replace dev lo ingress protocol ip pref 1 handle 1 bpf bytecode", code, "direct-action");
    }

    /// <summary>Throws unless the hosts of the first nodes answer, and no others.</summary>
    public void Verify(IEnumerable<Node> nodes)
    {
        foreach (Node node in nodes)
        {
            bool answers = Answers(Node.IpOf(node.Number));
            if (answers != (node.Number < _first))
            {
                throw new InvalidOperationException($"The host of {node.Name} {(answers ? "still answers" : "is silent, too")}.");
            }
        }
    }

    public void Dispose() => Traffic.Run("qdisc del dev lo clsact");

    /// <summary>A host that is up refuses a datagram for a closed port. RPC uses only TCP.</summary>
    private static bool Answers(IPAddress host)
    {
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        socket.Connect(host, Node.RpcPort);
        _ = socket.Send(new byte[1]);
        return socket.Poll(_patience, SelectMode.SelectError);
    }
}

using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;
using Serf.Compare.Agents;

namespace Serf.Compare.Links;

/// <summary>Hosts on one bridge, whose links <c>tc tbf</c> limits in both directions. The first host sends.</summary>
internal sealed class LimitedNetwork : IDisposable
{
    public const string Subnet = "10.78.0";

    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly List<LinkedHost> _hosts = [];

    public LimitedNetwork(int hostCount, int megabits)
    {
        if (Environment.GetEnvironmentVariable("SERF_COMPARE_ISOLATED") != "1")
        {
            throw new InvalidOperationException("Limited links need a network namespace of their own.");
        }

        string limit = $"root tbf rate {megabits}mbit burst 32kb latency 50ms";
        Run("sh", "-ec", "ip link add hub type bridge; ip link set hub up");
        try
        {
            _hosts.AddRange(Enumerable.Range(0, hostCount).Select(number => new LinkedHost(number)));
            foreach (LinkedHost host in _hosts)
            {
                // The links of an earlier network disappear only after a while, so the name is a new one.
                string port = $"hub{host.Id}";
                Await("a namespace exists", () => host.Exists);
                Run("sh", "-ec", $"""
                    ip link add {port} type veth peer name {LinkedHost.Link} netns {host.Id}
                    ip link set {port} master hub up
                    tc qdisc add dev {port} {limit}
                    """);
                Run([.. host.Inside, "sh", "-ec", $"""
                    ip link set lo up
                    ip addr add {host.Address}/24 dev {LinkedHost.Link}
                    ip link set {LinkedHost.Link} up
                    tc qdisc add dev {LinkedHost.Link} {limit}
                    """]);
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public IReadOnlyList<LinkedHost> Hosts => _hosts;

    public LinkedHost Sender => _hosts[0];

    public IReadOnlyList<LinkedHost> Receivers => _hosts[1..];

    public static void Await(string what, Func<bool> holds)
    {
        for (long start = Stopwatch.GetTimestamp(); !holds(); Thread.Sleep(10))
        {
            if (Stopwatch.GetElapsedTime(start) > Limit)
            {
                throw new TimeoutException($"Waited in vain until {what}.");
            }
        }
    }

    /// <summary>Runs a command that must succeed.</summary>
    public static CommandResult Run(params string[] words)
    {
        CommandResult result = Command.Run(Limit, words);
        return result.ExitCode == 0
            ? result
            : throw new InvalidOperationException($"{string.Join(' ', words)}: {result.Output.Trim()}");
    }

    /// <summary>Sends bytes to one receiver over a plain TCP connection.</summary>
    /// <returns>The seconds that this takes.</returns>
    public double CopyOnce(byte[] bytes)
    {
        using Socket listener = Receivers[0].NewSocket();
        using Socket sending = Sender.NewSocket();
        listener.Bind(new IPEndPoint(IPAddress.Parse(Receivers[0].Address), 0));
        listener.Listen();
        long start = Stopwatch.GetTimestamp();
        sending.Connect(listener.LocalEndPoint!);
        using NetworkStream receiving = new(listener.Accept(), ownsSocket: true);
        Task sent = Task.Run(() => sending.Send(bytes));
        receiving.ReadTimeout = (int)Limit.TotalMilliseconds;
        receiving.ReadExactly(new byte[bytes.Length]);
        sent.Wait();
        return Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    public void Dispose()
    {
        _hosts.ForEach(host => host.Dispose());
        _ = Command.Run(Limit, "ip", "link", "del", "hub");
    }
}

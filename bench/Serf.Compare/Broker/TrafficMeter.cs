using System;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Compare.Links;

namespace Serf.Compare.Broker;

/// <summary>
/// Counts the UDP datagrams and TCP segments on the loopback of this program's own network namespace, and their bytes
/// with IP headers. What the agents send while idle is subtracted. Clients use Unix sockets, and do not count.
/// </summary>
internal sealed class TrafficMeter : IDisposable
{
    private const int IdleSeconds = 3;

    private readonly string _mtu;
    private double _idlePackets;
    private double _idleBytes;

    /// <summary>Gives loopback the packet size of Ethernet, until the meter is disposed.</summary>
    public TrafficMeter()
    {
        if (!Conditions.IsIsolated)
        {
            throw new InvalidOperationException("Packets are counted only in a network namespace of this program.");
        }

        string[] link = LimitedNetwork.Run("ip", "link", "show", "lo").Output.Split(' ');
        _mtu = link[Array.IndexOf(link, "mtu") + 1];
        _ = LimitedNetwork.Run("ip", "link", "set", "lo", "mtu", "1500");
    }

    /// <summary>Takes the quietest of some seconds as idle, so that too much is never subtracted.</summary>
    public void Calibrate()
    {
        (_idlePackets, _idleBytes) = (0, 0);
        (double Packets, double Bytes)[] seconds =
            [.. Enumerable.Range(0, IdleSeconds).Select(_ => During(() => Thread.Sleep(1000)))];
        (_idlePackets, _idleBytes) = (seconds.Min(second => second.Packets), seconds.Min(second => second.Bytes));
    }

    public (double Packets, double Bytes) During(Action action)
    {
        (long packets, long bytes, long start) = (Packets(), Bytes(), Stopwatch.GetTimestamp());
        action();
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        return (Packets() - packets - (_idlePackets * seconds), Bytes() - bytes - (_idleBytes * seconds));
    }

    public void Dispose() => LimitedNetwork.Run("ip", "link", "set", "lo", "mtu", _mtu);

    private static long Packets() => Counter("Udp:", "OutDatagrams") + Counter("Tcp:", "OutSegs");

    private static long Bytes() => long.Parse(Lines("dev", "lo:")[0][0], CultureInfo.InvariantCulture);

    private static long Counter(string protocol, string name)
    {
        string[][] namesAndValues = Lines("snmp", protocol);
        return long.Parse(namesAndValues[1][Array.IndexOf(namesAndValues[0], name)], CultureInfo.InvariantCulture);
    }

    /// <summary>The fields of the lines that begin with a label.</summary>
    private static string[][] Lines(string file, string label) =>
    [
        .. File.ReadLines($"/proc/net/{file}").Select(line => line.TrimStart())
            .Where(line => line.StartsWith(label, StringComparison.Ordinal))
            .Select(line => line[label.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries)),
    ];
}

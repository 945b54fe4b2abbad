using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using Serf.Compare.Agents;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Measures;

/// <summary>
/// The processor time that five agents together take for each event at a given rate. Unlike the highest rate, it hardly
/// depends on what else the machine does.
/// </summary>
internal sealed class EventCost : Measure
{
    private const int NodeCount = 5;
    private const int PerSecond = 30_000;
    private const int Count = 4 * PerSecond;

    private static readonly Figure _agents = new("CPU of 5 agents for each event, at 30,000/s", "us");
    private static readonly Figure _client = new("the same: CPU of the measuring client", "us") { IsContext = true };
    private static readonly Figure _datagrams = new("the same: datagrams for each event", "");

    public override string Name => "cost";

    public override IReadOnlyList<Figure> Figures => [_agents, _client, _datagrams];

    public override void Run(Binary binary, Round round)
    {
        using AgentCluster cluster = AgentCluster.Of(binary, NodeCount).Settled(2);
        using EventLoad load = new(cluster.Nodes);

        // The first second warms up the agents and the client.
        Offer(load, PerSecond);
        double agents = cluster.ProcessorMicroseconds;
        TimeSpan client = Environment.CpuUsage.TotalTime;
        long datagrams = SentDatagrams();
        Offer(load, Count);
        round.Add(_agents, (cluster.ProcessorMicroseconds - agents) / Count);
        round.Add(_client, (Environment.CpuUsage.TotalTime - client).TotalMicroseconds / Count);
        round.Add(_datagrams, (double)(SentDatagrams() - datagrams) / Count);
        round.RemarkLosses(load, Count);
    }

    private static void Offer(EventLoad load, int count)
    {
        load.Begin(count);
        load.Offer(PerSecond, TimeSpan.FromSeconds(60));
        load.Await(count * NodeCount, TimeSpan.FromSeconds(2));

        // The agents repeat events for a while.
        load.Linger(TimeSpan.FromSeconds(1));
    }

    /// <summary>The datagrams that the network namespace has sent.</summary>
    private static long SentDatagrams()
    {
        string[][] lines = [.. File.ReadLines("/proc/net/snmp")
            .Where(line => line.StartsWith("Udp:", StringComparison.Ordinal)).Select(line => line.Split(' '))];
        return long.Parse(lines[1][Array.IndexOf(lines[0], "OutDatagrams")], CultureInfo.InvariantCulture);
    }
}

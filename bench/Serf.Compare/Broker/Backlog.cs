using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Links;
using Serf.Compare.Measures;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>The peak resident memory of a node without a handler while jobs pile up, and after a crash.</summary>
internal sealed class Backlog : Measure
{
    private const int JobCount = 150_000;
    private const string Queue = "mail";

    /// <summary>The time for the syncs and exchanges that follow the last job, whose memory counts.</summary>
    private static readonly TimeSpan _aftermath = TimeSpan.FromSeconds(3);

    private static readonly Figure _sender = BrokerFigures.Detail("peak memory beside 150,000 jobs, sender", "MiB");

    public override string Name => "broker-backlog";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [BrokerFigures.BacklogPeak, BrokerFigures.RestartPeak, _sender];

    public override void Run(Binary binary, Round round)
    {
        using ProductionSetup setup = new();
        using AgentCluster cluster = setup.Init(binary, count: 2).Settled(1);
        (Node sender, Node receiver) = (cluster.Nodes[0], cluster.Nodes[1]);
        Fill(sender, setup.PathOf("lines"));
        AwaitJobs(receiver);
        round.Add(BrokerFigures.BacklogPeak, PeakOf(receiver));
        round.Add(_sender, PeakOf(sender));

        using Node restarted = receiver.KillAndRestart($"-join={sender.Gossip}");
        AwaitJobs(restarted);
        round.Add(BrokerFigures.RestartPeak, PeakOf(restarted));
    }

    private static void Fill(Node sender, string lines)
    {
        File.WriteAllLines(lines, Enumerable.Range(0, JobCount).Select(number => Parcel.Text(mark: 0, number)));
        _ = LimitedNetwork.Run(sender.Binary.Path, "queue", $"-rpc-addr={sender.Rpc}", "-create", Queue);
        _ = LimitedNetwork.Run(ShellEvents.CommandFor(lines, sender, Queue));
    }

    private static void AwaitJobs(Node node)
    {
        using RpcClient client = node.Open();
        LimitedNetwork.Await($"{node.Name} has all jobs", () => client.OpenJobs() == JobCount);
        Thread.Sleep(_aftermath);
    }

    private static double PeakOf(Node node)
    {
        long peak = Memory.PeakOf(node.Process.Id);
        return peak > 0 ? peak / Memory.Mebibyte : throw new InvalidOperationException($"{node.Name} has ended.");
    }
}

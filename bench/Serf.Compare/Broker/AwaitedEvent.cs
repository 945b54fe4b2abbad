using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Links;
using Serf.Compare.Measures;
using Serf.Compare.Posix;
using Serf.Compare.Report;

namespace Serf.Compare.Broker;

/// <summary>
/// What coalescing adds to <c>serf event -wait</c> on three nodes: in a quiet cluster, and amid two events a second of
/// another name. Each command has a name of its own, so that none follows another in a burst.
/// </summary>
internal sealed class AwaitedEvent : Measure
{
    private const int NodeCount = 3;
    private const int PairCount = 5;

    private static readonly Figure _plain = BrokerFigures.Detail("`event -wait -coalesce=false`", "ms");
    private static readonly Figure _quiet = BrokerFigures.Detail("`event -wait`", "ms");
    private static readonly Figure _busy = BrokerFigures.Detail("`event -wait`, amid events of another name", "ms");

    public override string Name => "broker-wait";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [BrokerFigures.Wait, BrokerFigures.BusyWait, _plain, _quiet, _busy];

    public override void Run(Binary binary, Round round)
    {
        using ProductionSetup setup = new();
        string[] names = [.. Enumerable.Range(0, 4 * PairCount).Select(number => $"deploy{number}")];
        string filter = string.Join(',', names.Select(name => $"user:{name}"));
        string ledger = setup.PathOf("ledger");
        using AgentCluster cluster = setup.Init(
            binary, NodeCount, number => [$"-event-handler={filter}=echo {number} $SERF_USER_EVENT >>{ledger}"]).Settled(1);
        string[] command = [binary.Path, "event", $"-rpc-addr={cluster.Nodes[0].Rpc}"];
        (double plain, double quiet) = MediansOf(command, names[..(2 * PairCount)]);
        using ChildProcess others = ChildProcess.Start(
            ["sh", "-ec", """while "$@" other; do sleep 0.5; done""", "sh", .. command], "/dev/null");
        (double busyPlain, double busy) = MediansOf(command, names[(2 * PairCount)..]);
        if (others.Look())
        {
            throw new InvalidOperationException("The events of another name have ended early.");
        }

        string[] runs = File.ReadAllLines(ledger);
        if (runs.Length != names.Length * NodeCount || runs.Distinct().Count() != runs.Length)
        {
            throw new InvalidOperationException(
                $"{runs.Length} handlers have run, {runs.Distinct().Count()} different ones, of {names.Length * NodeCount}.");
        }

        round.Add(_plain, plain);
        round.Add(_quiet, quiet);
        round.Add(_busy, busy);
        round.Add(BrokerFigures.Wait, quiet / plain);
        round.Add(BrokerFigures.BusyWait, busy / busyPlain);
    }

    /// <returns>The milliseconds of the two forms of the command, which take turns.</returns>
    private static (double Plain, double Coalesced) MediansOf(string[] command, string[] names)
    {
        Samples plain = new();
        Samples coalesced = new();
        foreach (string[] pair in names.Chunk(2))
        {
            plain.Add(Time([.. command, "-wait", "-coalesce=false", pair[0], "v1"]));
            coalesced.Add(Time([.. command, "-wait", pair[1], "v1"]));
        }

        return (plain.Median, coalesced.Median);
    }

    private static double Time(string[] words)
    {
        Thread.Sleep(100);
        return LimitedNetwork.Run(words).Taken.TotalMilliseconds;
    }
}

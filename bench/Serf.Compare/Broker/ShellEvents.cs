using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Posix;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>Lines that a shell sends as events to three nodes: with one command for each, and through a pipe.</summary>
internal sealed class ShellEvents : Measure
{
    // The arguments of both scripts are the program, its agent, and the file with the lines.
    public const string Pipe = """cat "$2" | "$0" event -rpc-addr="$1" -stdin line""";

    private const string Loop =
        """while read -r line; do "$0" event -rpc-addr="$1" -coalesce=false line "$line"; done <"$2" """;

    private const int NodeCount = 3;
    private const int LoopCount = 200;
    private const int PipeCount = 20_000;

    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(1);
    private static readonly Figure _loop = BrokerFigures.Detail("events of a loop over `serf event`", "1/s");
    private static readonly Figure _pipe = BrokerFigures.Detail("events of `serf event -stdin`", "1/s");

    public override string Name => "broker-shell";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [BrokerFigures.Shell, _loop, _pipe];

    public override void Run(Binary binary, Round round)
    {
        using ProductionSetup setup = new();
        using AgentCluster cluster = setup.Init(binary, NodeCount, _ => GossipRates.Lifted(binary)).Settled(NodeCount - 1);
        using EventLoad load = new(cluster.Nodes);
        double loop = RateOf(Loop, LoopCount, cluster.Nodes[0], load, setup);
        round.Add(_loop, loop);
        if (!binary.SendsLines)
        {
            round.Remark("this program has no `serf event -stdin`");
            return;
        }

        double pipe = RateOf(Pipe, PipeCount, cluster.Nodes[0], load, setup);
        round.Add(_pipe, pipe);
        round.Add(BrokerFigures.Shell, pipe / loop);
    }

    /// <summary>The command that sends each line of a file as an event of that name.</summary>
    public static string[] CommandFor(string lines, Node sender, string name, params string[] flags) =>
    [
        "sh", "-c", """exec "$@" <"$0" >/dev/null""", lines,
        sender.Binary.Path, "event", $"-rpc-addr={sender.Rpc}", .. flags, "-stdin", name,
    ];

    /// <summary>Runs a script with that many lines, until it has ended and all nodes have all events.</summary>
    public static Burst Send(string script, int count, int lineSize, Node sender, EventLoad load, ProductionSetup setup)
    {
        (string lines, string output) = (setup.PathOf("lines"), setup.PathOf("output"));
        load.Begin(count);
        File.WriteAllLines(lines, Enumerable.Range(0, count).Select(number => Parcel.Text(load.Mark, number, lineSize)));
        long start = Stopwatch.GetTimestamp();
        using ChildProcess shell = ChildProcess.Start(["sh", "-ec", script, sender.Binary.Path, sender.Rpc, lines], output);
        while (!(shell.Look() && (load.IsComplete || shell.ExitCode != 0)) && Stopwatch.GetElapsedTime(start) < _limit)
        {
            load.Linger(TimeSpan.FromMilliseconds(1));
        }

        TimeSpan taken = Stopwatch.GetElapsedTime(start);
        if (!shell.HasEnded || shell.ExitCode != 0)
        {
            throw new InvalidOperationException($"{script} has not succeeded: {File.ReadLines(output).LastOrDefault()}");
        }

        load.RequireOnce();
        Loads.Finish(load);
        return new Burst(count, taken, []);
    }

    private static double RateOf(string script, int trialCount, Node sender, EventLoad load, ProductionSetup setup) =>
        Burst.LongEnough(trialCount, count => Send(script, count, Parcel.Size, sender, load, setup)).PerSecond;
}

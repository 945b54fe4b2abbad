using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Broker;
using Serf.Compare.Links;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Measures;

/// <summary>
/// The CPU time of an agent and its children for a run of a short script, beside HashiCorp Serf, the earlier release
/// and the loop of <c>floor.c</c>. They take short turns, so that a change in the machine's speed affects all alike.
/// </summary>
internal sealed class RunCost(EarlierRelease release) : Measure
{
    private const int TurnCount = 6;
    private const int RunsPerTurn = 150;
    private const int RunCount = TurnCount * RunsPerTurn;

    private static readonly SetupFigures[] _setups = [new("plain"), new("`init`"), new("`-root`")];
    private static readonly Figure _peer = new("CPU time of a run, the second program", "ms") { IsContext = true };
    private static readonly Figure _floor = new("CPU time of a run, floor: `vfork` and `exec` in C", "ms") { IsContext = true };

    public override string Name => "runs";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures =>
    [
        .. _setups.Select(setup => setup.ToOriginal), .. _setups.Select(setup => setup.ToFloor),
        .. _setups.Select(setup => setup.Cost), _peer, _floor, BrokerFigures.ScriptCost,
    ];

    public override void Run(Binary binary, Round round)
    {
        using ProductionSetup files = new();
        (string script, string ledger, string floor) = (files.PathOf("handler.sh"), files.PathOf("ledger"), files.PathOf("floor"));
        File.WriteAllText(script, $"#!/bin/sh\nread -r payload; echo >>'{ledger}'\n");
        _ = LimitedNetwork.Run("chmod", "+x", script);
        _ = LimitedNetwork.Run("gcc", "-O2", "-o", floor, Path.Combine(AppContext.BaseDirectory, "Measures", "floor.c"));

        // Of all that -root changes, only the umask concerns the start of a handler.
        string[] handler = [$"-event-handler=user={script}"];
        using Node plain = new(binary, 0, handler);
        using Node init = new(binary, 1, HomeOf(binary, 1), handler);
        using Node root = new(binary, 2, HomeOf(binary, 2, "SERF_HANDLER_UMASK=022"), handler);
        using Node peer = new(round.Peer, 3, handler);
        using Node? released = release.Find(round) is { } earlier ? new(earlier, 4, HomeOf(earlier, 4), handler) : null;
        Node[] nodes = released is null ? [plain, init, root, peer] : [plain, init, root, peer, released];
        Array.ForEach(nodes, node => RunTurn(node, ledger));

        Dictionary<Node, double> before = nodes.ToDictionary(node => node, MillisecondsOf);
        double floorMilliseconds = 0;
        for (int turn = 0; turn < TurnCount; turn++)
        {
            Array.ForEach(nodes, node => RunTurn(node, ledger));
            string microseconds = LimitedNetwork.Run(floor, $"{RunsPerTurn}", script).Output;
            floorMilliseconds += double.Parse(microseconds, CultureInfo.InvariantCulture) / 1000;
        }

        Report(round, [CostOf(plain), CostOf(init), CostOf(root), CostOf(peer)], floorMilliseconds / RunCount);
        if (released is not null)
        {
            round.Add(BrokerFigures.ScriptCost, CostOf(init) / CostOf(released));
        }

        double CostOf(Node node) => (MillisecondsOf(node) - before[node]) / RunCount;

        NodeHome HomeOf(Binary program, int number, params string[] variables) =>
            new(program, files.PathOf($"{number}"), number, (Node.IpOf(number), Node.IpOf(number)))
            {
                Variables = variables,
            };
    }

    /// <param name="costs">Those of the setups, and then that of the second program.</param>
    private static void Report(Round round, double[] costs, double floor)
    {
        round.Add(_peer, costs[^1]);
        round.Add(_floor, floor);
        foreach ((SetupFigures setup, double cost) in _setups.Zip(costs))
        {
            round.Add(setup.Cost, cost);
            round.Add(setup.ToFloor, cost / floor);
            if (!round.Peer.IsNative)
            {
                round.Add(setup.ToOriginal, cost / costs[^1]);
            }
        }
    }

    private static void RunTurn(Node node, string ledger)
    {
        File.WriteAllText(ledger, "");
        using EventLoad load = EventLoad.WithoutStreams(node);
        load.Begin(RunsPerTurn);
        _ = load.Offer(perSecond: 1e6, LimitedNetwork.Limit);
        LimitedNetwork.Await("each event has had one run", () => new FileInfo(ledger).Length == RunsPerTurn);
    }

    private static double MillisecondsOf(Node node) =>
        (node.Process.ProcessorTime + new HandlerWatch(node.Process).ProcessorTime).TotalMilliseconds;

    private sealed class SetupFigures(string name)
    {
        public Figure Cost { get; } = new($"CPU time of a run, {name}", "ms");

        public Figure ToOriginal { get; } = new($"CPU time of a run, {name} / HashiCorp Serf's", "", new Goal(GoalKind.AtMost, 0.65));

        public Figure ToFloor { get; } = new($"CPU time of a run, {name} / floor", "", new Goal(GoalKind.AtMost, 1.2));
    }
}

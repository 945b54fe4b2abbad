using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Broker;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>The figures of <see cref="IdleAgent"/> and <see cref="Deaths"/> that the README gives for the usual setup.</summary>
internal sealed class ProductionAgents(EarlierRelease release) : Measure
{
    private const int NodeCount = 10;

    private static readonly Figure _resident = new($"resident memory: idle agent{ProductionSetup.Words}", "MiB");

    private static readonly Figure _private = new($"private memory: idle agent{ProductionSetup.Words}", "MiB");
    private static readonly Figure _killed =
        new($"killed agent seen failed by all of 10{ProductionSetup.Words}", "s", new Goal(GoalKind.AtMost, 2));

    private static readonly Figure _silent = new($"silent host seen failed by all of 10{ProductionSetup.Words}", "s");

    public override string Name => "production-agents";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [_resident, _private, _killed, _silent, BrokerFigures.IdleMemory];

    public override void Run(Binary binary, Round round)
    {
        Memory memory = MeasureIdle(binary);
        round.Add(_resident, memory.Resident / Memory.Mebibyte);
        round.Add(_private, memory.Private / Memory.Mebibyte);
        if (release.Find(round) is { } earlier)
        {
            round.Add(BrokerFigures.IdleMemory, (double)memory.Resident / MeasureIdle(earlier).Resident);
        }

        round.Add(_killed, MeasureDeath(binary, Deaths.Kill));
        for (int number = 0; number < Deaths.SilentCount; number++)
        {
            round.Add(_silent, MeasureDeath(binary, Deaths.Silence));
        }
    }

    private static double MeasureDeath(Binary binary, Func<AgentCluster, int, double> end)
    {
        using ProductionSetup setup = new();
        using AgentCluster cluster = setup.Init(binary, NodeCount).Settled();
        return end(cluster, NodeCount - 1);
    }

    private static Memory MeasureIdle(Binary binary)
    {
        using ProductionSetup setup = new();
        using AgentCluster alone = setup.Init(binary, count: 1);
        Thread.Sleep(TimeSpan.FromSeconds(5));
        return Memory.Of(alone.Nodes[0].Process.Id);
    }
}

using System.Collections.Generic;
using Serf.Compare.Agents;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>The time until three survivors see the deaths of 17 agents, and of 17 hosts. HashiCorp Serf needs minutes.</summary>
internal sealed class MassFailure : Measure
{
    private const int NodeCount = 20;
    private const int SurvivorCount = 3;

    private static readonly Figure _killed = new("17 of 20 agents killed: all seen failed", "s", new Goal(GoalKind.AtMost, 3));
    private static readonly Figure _silent = new("17 of 20 hosts silent: all seen failed", "s", new Goal(GoalKind.AtMost, 15));

    public override string Name => "failure-mass";

    public override IReadOnlyList<Figure> Figures => [_killed, _silent];

    public override void Run(Binary binary, Round round)
    {
        using (AgentCluster cluster = AgentCluster.Of(binary, NodeCount).Settled())
        {
            round.Add(_killed, Deaths.Kill(cluster, SurvivorCount));
        }

        using (AgentCluster cluster = AgentCluster.Of(binary, NodeCount).Settled())
        {
            round.Add(_silent, Deaths.Silence(cluster, SurvivorCount));
        }
    }
}

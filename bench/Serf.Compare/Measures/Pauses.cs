using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Posix;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>Some of ten nodes are stopped for three seconds, which must not count as a failure.</summary>
internal sealed class Pauses : Measure
{
    private const int NodeCount = 10;

    private static readonly int[] _stopped = [3, 6, 8];
    private static readonly Figure _alarms = Figure.NoMore("false alarms: 3 nodes stopped for 3 s each", "");

    public override string Name => "failure";

    public override IReadOnlyList<Figure> Figures => [_alarms];

    public override void Run(Binary binary, Round round)
    {
        using AgentCluster cluster = AgentCluster.Of(binary, NodeCount, Alarms.Flag).Settled();
        foreach (ChildProcess process in _stopped.Select(number => cluster.Nodes[number].Process))
        {
            process.Send(Libc.SignalStop);
            Thread.Sleep(TimeSpan.FromSeconds(3));
            process.Send(Libc.SignalContinue);
            Thread.Sleep(TimeSpan.FromSeconds(5));
        }

        int alarms = Alarms.CountIn(cluster);
        round.Add(_alarms, alarms);

        // The log must show a real failure, or the count of false ones means nothing.
        cluster.AwaitAll("all alive again", TimeSpan.FromSeconds(60), members => members.Failed == 0);
        cluster.Nodes[^1].Process.Send(Libc.SignalKill);
        cluster.AwaitAll("the failure", TimeSpan.FromSeconds(60), members => members.Failed == 1, except: NodeCount - 1);

        // The last lines may be written a little late.
        Thread.Sleep(500);
        int told = Alarms.CountIn(cluster) - alarms;
        if (told != NodeCount - 1)
        {
            round.Remark($"the agents' logs tell {told} times of the killed node, not {NodeCount - 1}");
        }
    }
}

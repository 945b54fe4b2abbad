using System;
using System.Collections.Generic;
using System.Diagnostics;
using Serf.Compare.Agents;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Measures;

/// <summary>The median time from the start of a program to its first answer.</summary>
internal sealed class Start : Measure
{
    private const int Count = 25;

    private static readonly Figure _agent = new("exec to first RPC answer", "ms");
    private static readonly Figure _version = Figure.AtMost("`serf version`", "ms", 0.5);

    // The quickest start is nearly free of other load on the machine.
    private static readonly Figure _agentLeast = new("exec to first RPC answer: quickest of 25", "ms");
    private static readonly Figure _versionLeast = new("`serf version`: quickest of 25", "ms");

    public override string Name => "start";

    public override IReadOnlyList<Figure> Figures => [_agent, _agentLeast, _version, _versionLeast];

    public override void Run(Binary binary, Round round)
    {
        Samples agent = new();
        Samples version = new();
        for (int count = 0; count <= Count; count++)
        {
            using Node node = new(binary, 0);
            using RpcClient client = new(node.Connect(pauseMicroseconds: 20));
            TimeSpan answered = Stopwatch.GetElapsedTime(node.StartedAt);
            TimeSpan told = Command.Run(TimeSpan.FromSeconds(10), binary.Path, "version").Taken;

            // The first start only warms the caches.
            if (count > 0)
            {
                agent.Add(answered.TotalMilliseconds);
                version.Add(told.TotalMilliseconds);
            }
        }

        round.Add(_agent, agent.Median);
        round.Add(_agentLeast, agent.Least);
        round.Add(_version, version.Median);
        round.Add(_versionLeast, version.Least);
    }
}

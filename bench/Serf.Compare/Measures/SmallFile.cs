using System.Collections.Generic;
using System.IO;
using System.Security.Cryptography;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Links;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>Times <c>event -wait</c> on eight nodes with limited links, in turn with a new small file and without.</summary>
internal sealed class SmallFile : Measure
{
    private const int TrialCount = 21;

    private static readonly Figure _plain = new("`event -wait` on 8 nodes, median", "ms");
    private static readonly Figure _added = new("what a file of 10 kB adds", "ms", new(GoalKind.AtMost, 50));

    public override string Name => "files-small";

    public override IReadOnlyList<Figure> Figures => [_plain, _added];

    public override void Run(Binary binary, Round round)
    {
        if (!binary.SendsFiles)
        {
            return;
        }

        using ProductionSetup setup = new();
        using LimitedNetwork network = new(hostCount: 8, megabits: 40);
        using LinkedAgents agents = new(binary, network, setup.PathOf(""));
        (Samples plain, Samples withFile) = (new(), new());
        for (int trial = 0; trial < TrialCount; trial++)
        {
            File.WriteAllBytes(setup.PathOf("small"), RandomNumberGenerator.GetBytes(10_000));
            plain.Add(1000 * agents.Deploy(path: null));
            Thread.Sleep(100);
            withFile.Add(1000 * agents.Deploy(setup.PathOf("small")));
            Thread.Sleep(100);
        }

        round.Add(_plain, plain.Median);
        round.Add(_added, withFile.Median - plain.Median);
    }
}

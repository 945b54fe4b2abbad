using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Report;

namespace Serf.Compare.Broker;

/// <summary>
/// A burst of jobs for workers that take one at a time, beside the earlier release. The goal is for CPU time, because
/// the rate of many agents on one machine measures its cores.
/// </summary>
/// <param name="toRelease">The figure for the ratio of the CPU times.</param>
internal sealed class JobSpeed(int nodeCount, Figure toRelease, EarlierRelease release) : Measure
{
    private readonly BurstFigures _agents = BurstFigures.OfAgents($"jobs, {nodeCount} nodes");
    private readonly BurstFigures _released = BurstFigures.OfRelease($"jobs, {nodeCount} nodes");

    public override string Name => $"broker-speed-jobs-{nodeCount}";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [toRelease, .. _agents.All, .. _released.All];

    public override void Run(Binary binary, Round round)
    {
        Burst ours = JobBursts.OfAgents(binary, nodeCount);
        _ = _agents.Add(round, ours);
        if (release.Find(round) is { } earlier)
        {
            Burst released = JobBursts.OfAgents(earlier, nodeCount);
            _ = _released.Add(round, released);
            round.Add(toRelease, ours.Costs.Sum() / released.Costs.Sum());
        }
    }
}

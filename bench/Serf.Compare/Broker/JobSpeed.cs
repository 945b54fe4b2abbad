using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Queue;
using Serf.Compare.Report;

namespace Serf.Compare.Broker;

/// <summary>
/// A burst of jobs from one sender to a worker on each other node, beside release 1.20 and JetStream.
/// </summary>
/// <param name="nodeCount">5 or 30.</param>
/// <param name="releasePath">The program of release 1.20, which may be missing.</param>
internal sealed class JobSpeed(int nodeCount, string releasePath) : Measure
{
    // As many as a worker of JetStream pulls at once.
    private const string Prefetch = ",prefetch:32";

    private static readonly BurstFigures _prefetched = BurstFigures.OfAgents("jobs with `prefetch`, 5 nodes");

    private readonly BurstFigures _plain = BurstFigures.OfAgents($"jobs, {nodeCount} nodes");
    private readonly BurstFigures _released = BurstFigures.OfRelease($"jobs, {nodeCount} nodes");
    private readonly BurstFigures _jetStream = BurstFigures.OfJetStream($"jobs, {nodeCount} nodes");
    private readonly EarlierRelease _release = new(releasePath);

    public override string Name => $"broker-speed-jobs-{nodeCount}";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures =>
        [ToRelease, .. _plain.All, .. IsSmall ? _prefetched.All : [], .. _released.All, .. _jetStream.All];

    private bool IsSmall => nodeCount == 5;

    // The small cluster gets more than its stores hold.
    private int TrialCount => IsSmall ? 100_000 : 3000;

    private Figure ToRelease => IsSmall ? BrokerFigures.JobCost : BrokerFigures.JobRate;

    public override void Run(Binary binary, Round round)
    {
        Burst ours = MeasureAgents(binary, options: "");
        _ = _plain.Add(round, ours);
        MeasureRelease(ours, round);
        if (IsSmall)
        {
            MeasurePrefetch(binary, round);
        }

        MeasureJetStream(round);
    }

    private void MeasurePrefetch(Binary binary, Round round)
    {
        CommandResult check = Command.Run(
            TimeSpan.FromSeconds(10), binary.Path, "agent", "-check", "-bind=127.0.0.1",
            $"-event-store={Path.Combine(Node.OutputFolder, "unused")}", $"-event-worker=one:{AgentItems.Queue}{Prefetch}=cat");
        if (check.ExitCode != 0)
        {
            round.Remark($"this program refuses `prefetch`: {check.Output.Trim().ReplaceLineEndings(" ")}");
            return;
        }

        _ = _prefetched.Add(round, MeasureAgents(binary, Prefetch));
    }

    private void MeasureRelease(Burst ours, Round round)
    {
        if (_release.Find(round) is not { } release)
        {
            return;
        }

        Burst released = MeasureAgents(release, options: "");
        _ = _released.Add(round, released);
        round.Add(ToRelease, IsSmall ? ours.Costs.Sum() / released.Costs.Sum() : ours.PerSecond / released.PerSecond);
    }

    private void MeasureJetStream(Round round)
    {
        if (!JetStreamCluster.IsInstalled)
        {
            round.Remark(JetStreamCluster.Missing);
            return;
        }

        using JetStreamCluster cluster = new();
        using JetStreamJobs jobs = new(cluster, nodeCount - 1);
        _ = _jetStream.Add(round, Loads.Sustained(jobs, TrialCount, cluster.ServersOf("job")));
    }

    private Burst MeasureAgents(Binary binary, string options)
    {
        using ProductionSetup setup = new();
        string pipe = setup.PathOf("starts");
        string[] store = IsSmall ? [setup.SmallStoreFlag()] : [];
        Func<int, string[]> worker = AgentItems.Install(pipe, options: options);

        // A member gets the full rate only when it has answered a ping.
        using AgentCluster cluster = setup.Init(binary, nodeCount, number => [.. store, .. worker(number)])
            .Settled(seconds: IsSmall ? 4 : 10);
        using AgentItems jobs = new(cluster.Nodes[0], pipe, scrambles: true);
        return Loads.Sustained(jobs, TrialCount, cluster.Processes);
    }
}

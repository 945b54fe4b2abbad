using System;
using System.Collections.Generic;
using System.IO;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Queue;
using Serf.Compare.Report;

namespace Serf.Compare.Broker;

/// <summary>
/// A burst of jobs from one sender to four workers, with and without <c>prefetch</c>, beside release 1.19 and JetStream.
/// </summary>
/// <param name="releasePath">The program of release 1.19, which may be missing.</param>
internal sealed class JobSpeed(string releasePath) : Measure
{
    private const int WorkerCount = 4;
    private const int TrialCount = 3000;
    private const string Subject = "jobs, 5 nodes";

    // As many as a worker of JetStream pulls at once.
    private const string Prefetch = ",prefetch:32";

    private static readonly Figure _toJetStream = BrokerFigures.Ratio("jobs a second with `prefetch`, 5 nodes / JetStream's");
    private static readonly BurstFigures _plain = BurstFigures.OfAgents(Subject);
    private static readonly BurstFigures _prefetched = BurstFigures.OfAgents("jobs with `prefetch`, 5 nodes");
    private static readonly BurstFigures _released = BurstFigures.OfRelease(Subject);
    private static readonly BurstFigures _jetStream = BurstFigures.OfJetStream(Subject);

    private Binary? _release;

    public override string Name => "broker-speed-jobs";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures
    {
        get
        {
            Figure[] ofRelease = File.Exists(releasePath) ? [BrokerFigures.PrefetchRate, .. _released.All] : [];
            return [_toJetStream, .. _plain.All, .. _prefetched.All, .. ofRelease, .. _jetStream.All];
        }
    }

    public override void Run(Binary binary, Round round)
    {
        _ = _plain.Add(round, MeasureAgents(binary, options: ""));
        double? rate = MeasurePrefetch(binary, round);
        AddRatio(round, BrokerFigures.PrefetchRate, rate / MeasureRelease(round));
        AddRatio(round, _toJetStream, rate / MeasureJetStream(round));
    }

    private static void AddRatio(Round round, Figure figure, double? ratio)
    {
        if (ratio is { } value)
        {
            round.Add(figure, value);
        }
    }

    private static double? MeasurePrefetch(Binary binary, Round round)
    {
        CommandResult check = Command.Run(
            TimeSpan.FromSeconds(10), binary.Path, "agent", "-check", "-bind=127.0.0.1",
            $"-event-store={Path.Combine(Node.OutputFolder, "unused")}", $"-event-worker=one:{AgentItems.Queue}{Prefetch}=cat");
        if (check.ExitCode != 0)
        {
            round.Remark($"this program refuses `prefetch`: {check.Output.Trim().ReplaceLineEndings(" ")}");
            return null;
        }

        return _prefetched.Add(round, MeasureAgents(binary, Prefetch));
    }

    private double? MeasureRelease(Round round)
    {
        if (!File.Exists(releasePath))
        {
            round.Remark($"release 1.19 is left out: {releasePath} is missing; `make {Options.DefaultRelease}` builds it");
            return null;
        }

        _release ??= new Binary("release", releasePath);
        return _released.Add(round, MeasureAgents(_release, options: ""));
    }

    private static double? MeasureJetStream(Round round)
    {
        if (!JetStreamCluster.IsInstalled)
        {
            round.Remark(JetStreamCluster.Missing);
            return null;
        }

        using JetStreamCluster cluster = new();
        using JetStreamJobs jobs = new(cluster, WorkerCount);
        return _jetStream.Add(round, Loads.Sustained(jobs, TrialCount, cluster.ServersOf("job")));
    }

    private static Burst MeasureAgents(Binary binary, string options)
    {
        using ProductionSetup setup = new();
        string pipe = setup.PathOf("starts");

        // A member gets the full rate only when it has answered a ping.
        using AgentCluster cluster = setup.Init(binary, WorkerCount + 1, AgentItems.Install(pipe, options: options))
            .Settled(WorkerCount);
        using AgentItems jobs = new(cluster.Nodes[0], pipe, scrambles: true);
        return Loads.Sustained(jobs, TrialCount, cluster.Processes);
    }
}

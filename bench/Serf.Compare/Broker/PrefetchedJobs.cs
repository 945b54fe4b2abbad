using System.Collections.Generic;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Report;

namespace Serf.Compare.Broker;

/// <summary>A burst of jobs beside JetStream, with equal numbers of copies, workers and prefetched jobs.</summary>
internal sealed class PrefetchedJobs : Measure
{
    private const int NodeCount = JetStreamCluster.ServerCount;
    private const string Subject = "jobs with a prefetch of 32, 3 nodes";

    private static readonly BurstFigures _agents = BurstFigures.OfAgents(Subject);
    private static readonly BurstFigures _jetStream = BurstFigures.OfJetStream(Subject);

    public override string Name => $"broker-speed-jobs-{NodeCount}";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [BrokerFigures.JobRate, .. _agents.All, .. _jetStream.All];

    public override void Run(Binary binary, Round round)
    {
        double rate = _agents.Add(round, JobBursts.OfAgents(binary, NodeCount, Loads.PrefetchOption));
        if (!JetStreamCluster.IsInstalled)
        {
            round.Remark(JetStreamCluster.Missing);
            return;
        }

        round.Add(BrokerFigures.JobRate, rate / _jetStream.Add(round, JobBursts.OfJetStream()));
    }
}

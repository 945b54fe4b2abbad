using System;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Primitives;

namespace Serf.Deploys.Turns;

/// <summary>Collects the members' claims for a part of this node.</summary>
internal sealed class TurnRound(NodeContext context, TurnSurvey survey, Action<Instant> onEnded) : IResultSink
{
    public static TimeSpan Timeout => TimeSpan.FromSeconds(2);

    public bool Wants(ByteString node) => survey.Asks(node.ToString());

    public void Reported(ByteString node, EventReport report) => survey.Take(node.ToString(), report.Results);

    public void Ended() => context.Later(now =>
    {
        survey.EndRound(now);
        onEnded(now);
    });
}

using System;
using Serf.Primitives.Diagnostics;

namespace Serf.Swim.FailureDetection;

/// <summary>How far this node distrusts itself (<c>docs/protocol/membership.md#health-score</c>). The score
/// stretches the time that a probe may take.</summary>
internal sealed class LocalHealth(int maxMultiplier, IMetrics metrics)
{
    // At least one, or probes would have no time at all.
    private readonly int _scoreMax = Math.Max(1, maxMultiplier) - 1;

    /// <summary>0 is best.</summary>
    public int Score { get; private set; }

    public void Apply(int change)
    {
        int score = (int)Math.Clamp((long)Score + change, 0, _scoreMax);
        if (score != Score)
        {
            Score = score;
            metrics.Add(Metric.HealthScore, score);
        }
    }

    public TimeSpan Scale(TimeSpan time) => time * (Score + 1);
}

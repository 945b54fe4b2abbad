using System;
using System.Collections.Generic;
using Serf.Cluster.Health;
using Serf.Http.Metrics;
using static Serf.Http.Metrics.MetricsText;

namespace Serf.Once.Http;

/// <summary>The metrics of <c>serf once</c>.</summary>
internal sealed class OnceMetrics(MetricsText text)
{
    /// <param name="stats">The agent's statistics, by section and key.</param>
    public void WriteVoters(Dictionary<string, string> stats)
    {
        text.Begin("serf_once_blocked", Gauge, "1 if so many voters are missing that serf once finds no majority.");
        text.Add("serf_once_blocked", stats.ContainsKey("once.missing_voters") ? 1 : 0);
    }

    public void WriteJobs(OwnAlarms alarms)
    {
        AlarmGauge failure = new("serf_once_last_failure_timestamp_seconds", "End of the last run, if it has failed.");
        AlarmGauge success = new("serf_once_last_success_timestamp_seconds", "End of the last successful run.");
        AlarmGauge first = new("serf_once_first_seen_timestamp_seconds", "When this node first heard of the job.");
        AlarmGauge period = new("serf_once_period_seconds", "The job's -every, or a day for -daily.");
        foreach (OnceEnd end in alarms.OnceEnds)
        {
            (end.Failure.Length > 0 ? failure : success).Set(end.Name, end.At / 1000.0);
        }

        foreach (OnceJob job in alarms.OnceJobs)
        {
            first.Set(job.Name, job.FirstSeenAt / 1000.0);
            if (job.SucceededAt > 0)
            {
                success.Set(job.Name, job.SucceededAt / 1000.0);
            }

            if (job.Period > TimeSpan.Zero)
            {
                period.Set(job.Name, job.Period.TotalSeconds);
            }
        }

        failure.Write(text);
        success.Write(text);
        first.Write(text);
        period.Write(text);
    }
}

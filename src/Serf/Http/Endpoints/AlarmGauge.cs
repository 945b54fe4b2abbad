using System;
using System.Collections.Generic;
using Serf.Cluster.Health;
using Serf.Once;
using Serf.Primitives.Text;

namespace Serf.Http.Endpoints;

/// <summary>A metric about rollouts or jobs of <c>serf once</c>, with one series for each name.</summary>
internal sealed class AlarmGauge(string metric, string help)
{
    public string Metric => metric;

    public string Help => help;

    /// <summary>By the label <c>name</c>. The tables from which they come are bounded.</summary>
    public SortedDictionary<string, double> Values { get; } = new(StringComparer.Ordinal);

    public static List<AlarmGauge> Of(OwnAlarms alarms) => [.. OfRollouts(alarms), .. OfJobs(alarms)];

    private static List<AlarmGauge> OfRollouts(OwnAlarms alarms)
    {
        AlarmGauge aborted = Flags(
            "serf_rollout_aborted", "1 if the last rollout has failed; 0 if this node's own run explains that.",
            alarms.Aborted);
        alarms.Explained.ForEach(name => aborted.Set(name, 0));
        return
        [
            Flags("serf_kept_missing", "1 if this node lacks the kept version.", alarms.Lacking),
            Flags("serf_rollout_failed", "1 if this node's last batch has failed.", alarms.Failed),
            Flags("serf_rollout_missed", "1 if the last rollout has not reached this node.", alarms.Missed),
            Flags("serf_rollout_running", "1 if this node knows that the rollout goes on.", alarms.Running),
            aborted,
        ];
    }

    private static List<AlarmGauge> OfJobs(OwnAlarms alarms)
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

        return [failure, success, first, period];
    }

    private static AlarmGauge Flags(string metric, string help, List<string> names)
    {
        AlarmGauge gauge = new(metric, help);
        names.ForEach(name => gauge.Set(name, 1));
        return gauge;
    }

    // Names that look alike share one series.
    private void Set(string name, double value)
    {
        string label = VisibleText.Of(name);
        Values[label] = Math.Max(Values.GetValueOrDefault(label), value);
    }
}

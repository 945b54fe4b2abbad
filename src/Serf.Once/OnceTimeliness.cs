using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Primitives.Text;

namespace Serf.Once;

/// <summary>
/// Which jobs of <c>serf once</c> are overdue, as far as one node knows. A node that was down has missed runs, so a
/// recent success on any node overrules it.
/// </summary>
internal static class OnceTimeliness
{
    private const double PeriodCountMax = 1.5;

    // A later success is from a wrong clock, and would hide the delay until then.
    private const long ClockMarginMilliseconds = 60_000;

    /// <summary>Stands for the name of a job, because the names of all would not fit into a summary.</summary>
    public static ulong HashOf(string name) => EventOrigin.HashOf(ByteText.ToBytes(name));

    /// <returns>The hashes of the jobs that have succeeded recently enough.</returns>
    public static List<ulong> Timely(List<OnceJob> jobs, long now)
    {
        List<ulong> hashes = [];
        foreach (OnceJob job in jobs)
        {
            if (HasSucceeded(job, now) && !IsOverdue(job, now))
            {
                hashes.Add(HashOf(job.Name));
            }
        }

        return hashes;
    }

    public static List<NodeFault> Overdue(List<OnceJob> jobs, long now)
    {
        List<NodeFault> faults = [];
        foreach (OnceJob job in jobs.FindAll(one => IsOverdue(one, now)))
        {
            string period = GoDuration.ToText(job.Period);
            string age = GoDuration.ToText(TimeSpan.FromSeconds(AgeOf(job, now) / 1000));
            faults.Add(new(Alarm.OnceOverdue, job.Name, $"no success for {age}, with a period of {period}"));
        }

        return faults;
    }

    private static bool HasSucceeded(OnceJob job, long now) =>
        job.SucceededAt > 0 && job.SucceededAt < now + ClockMarginMilliseconds;

    private static long AgeOf(OnceJob job, long now) =>
        now - (HasSucceeded(job, now) ? job.SucceededAt : job.FirstSeenAt);

    private static bool IsOverdue(OnceJob job, long now) =>
        job.Period > TimeSpan.Zero && AgeOf(job, now) > PeriodCountMax * job.Period.TotalMilliseconds;
}
